package relay

import (
	"paxos/internal/rest/httpio"
	"paxos/internal/router"
)

// GetAuth passes on GET /auth.
func (r *Relay) GetAuth(c *router.Context) error { return r.passRead(c) }

// GetUsers passes on GET /auth/users.
func (r *Relay) GetUsers(c *router.Context) error { return r.passRead(c) }

// GetRoles passes on GET /auth/roles.
func (r *Relay) GetRoles(c *router.Context) error { return r.passRead(c) }

// GetUser passes on GET /auth/users/NAME.
func (r *Relay) GetUser(c *router.Context) error { return r.passNamed(c) }

// GetRole passes on GET /auth/roles/NAME.
func (r *Relay) GetRole(c *router.Context) error { return r.passNamed(c) }

func (r *Relay) passNamed(c *router.Context) error {
	if _, err := httpio.UserName(c, "name"); err != nil {
		return err
	}
	return r.passRead(c)
}
