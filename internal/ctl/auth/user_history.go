package auth

import (
	"context"
	"errors"
	"slices"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// checkHistory fails if a prefix has no keys, but earlier values that the user cannot read yet. A removed tenant leaves
// such a prefix, and the right to read it includes its history. A prefix with keys is shared on purpose.
func checkHistory(ctx context.Context, p *cli.Cluster, user string, prefixes []string) error {
	for _, prefix := range prefixes {
		abandoned, err := hasOnlyHistory(ctx, p, prefix)
		if err != nil {
			return err
		} else if !abandoned {
			continue
		}
		readable, err := mayRead(ctx, p, user, prefix)
		if err != nil {
			return err
		} else if !readable {
			return exit.Errorf(exit.Conflict, "nothing was changed; choose another prefix, discard the history of all "+
				"keys with paxosctl compact --keep 1, or allow it with --with-history",
				"%s has no keys, but user %s could read its deleted values from the history",
				human.Cell(prefix), human.Cell(user))
		}
	}
	return nil
}

// hasOnlyHistory reports whether a prefix has no keys, and a deleted value that can still be read.
func hasOnlyHistory(ctx context.Context, p *cli.Cluster, prefix string) (bool, error) {
	keys, err := p.Count(ctx, client.Prefix(prefix))
	if err != nil || keys.Count > 0 {
		return false, err
	}
	// A deletion at the compacted revision is still listed, but the value that it deleted is gone.
	last, err := p.LastChanges(ctx, client.Prefix(prefix), 1)
	return len(last.Changes) > 0 && last.Changes[0].Revision > last.Compacted, err
}

// mayRead reports whether a user exists, and has a role that may read a prefix. Repeating user add --replace, as each
// upgrade of the chart does, then reveals nothing.
func mayRead(ctx context.Context, p *cli.Cluster, name, prefix string) (bool, error) {
	user, err := readUser(ctx, p, name)
	if errors.Is(err, client.ErrNotFound) {
		return false, nil
	}
	covers := func(right client.Permission) bool {
		return right.Prefix && right.Access != "write" && strings.HasPrefix(prefix, right.Key)
	}
	grants := func(role client.Role) bool { return slices.ContainsFunc(role.Permissions, covers) }
	return slices.ContainsFunc(user.Roles, grants), err
}
