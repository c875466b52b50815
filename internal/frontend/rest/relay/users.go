package relay

import (
	"github.com/gin-gonic/gin"

	"paxos/internal/store/storeio"
)

// GetAuth passes on GET /auth.
func (r *Relay) GetAuth(c *gin.Context) error { return r.passRead(c) }

// GetUsers passes on GET /auth/users.
func (r *Relay) GetUsers(c *gin.Context) error { return r.passRead(c) }

// GetRoles passes on GET /auth/roles.
func (r *Relay) GetRoles(c *gin.Context) error { return r.passRead(c) }

// GetUser passes on GET /auth/users/NAME.
func (r *Relay) GetUser(c *gin.Context) error { return r.passNamed(c) }

// GetRole passes on GET /auth/roles/NAME.
func (r *Relay) GetRole(c *gin.Context) error { return r.passNamed(c) }

func (r *Relay) passNamed(c *gin.Context) error {
	if _, err := storeio.UserName(c, "name"); err != nil {
		return err
	}
	return r.passRead(c)
}
