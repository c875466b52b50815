// Package users enables authentication in the cluster of a test or a benchmark, and adds a user who is not root. It
// makes no certificates: internal/cluster/local and test/support/authority do.
package users

import (
	"context"
	"errors"

	"paxos/client"
)

// The user, and the one role that the user has.
const (
	Name     = "ann"
	Password = "the-password-of-ann"
	Role     = "workers"
)

// Enable adds root and the user, who may read and write the keys with these prefixes. It then enables authentication.
func Enable(ctx context.Context, c *client.Client, prefixes ...string) error {
	_, err := c.AddUser(ctx, "root", "root's "+Password)
	if errors.Is(err, client.ErrConflict) { // a cluster that starts with users enabled already has root
		_, err = c.SetPassword(ctx, "root", "root's "+Password)
	}
	check := func(_ client.UsersChanged, failed error) { err = errors.Join(err, failed) }
	check(c.GrantRole(ctx, "root", "root"))
	check(c.AddUser(ctx, Name, Password))
	check(c.AddRole(ctx, Role))
	check(c.GrantRole(ctx, Name, Role))
	for _, prefix := range prefixes {
		check(c.GrantPermission(ctx, Role, Below(prefix)))
	}
	check(c.EnableAuth(ctx))
	return err
}

// Below returns the permission to read and write all keys with a prefix.
func Below(prefix string) client.Permission {
	return client.Permission{Key: prefix, Prefix: true, Access: "readwrite"}
}
