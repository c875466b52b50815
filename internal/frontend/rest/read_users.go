package rest

import (
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

func (s *stateReader) users(c *gin.Context) (*kv.Users, kv.UserView, error) {
	view, _, err := s.state(c)
	if err != nil {
		return nil, view, err
	}
	users, fail := view.Users()
	if fail != nil {
		return nil, view, store.FailureError(fail)
	}
	return users, view, nil
}

// getAuth answers GET /auth.
func (s *stateReader) getAuth(c *gin.Context) error {
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	status := view.Status()
	return storeio.Reply(c, http.StatusOK, api.Auth{Enabled: status.Enabled, Revision: paxos.Number(status.Revision),
		User: status.User, Roles: status.Roles})
}

// getUsers answers GET /auth/users.
func (s *stateReader) getUsers(c *gin.Context) error {
	users, _, err := s.users(c)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Users{Users: users.Names()})
}

// getUser answers GET /auth/users/NAME. Every user may ask about themselves.
func (s *stateReader) getUser(c *gin.Context) error {
	name, err := storeio.UserName(c, "name")
	if err != nil {
		return err
	}
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	roles, found, fail := view.RolesOf(name)
	switch {
	case fail != nil:
		return store.FailureError(fail)
	case !found:
		return store.FailureError(&kv.Failure{Code: kv.FailNoUser, Detail: fmt.Sprintf("there is no user %q", name)})
	}
	return storeio.Reply(c, http.StatusOK, api.User{Name: name, Roles: append([]string{}, roles...)})
}

// getRoles answers GET /auth/roles.
func (s *stateReader) getRoles(c *gin.Context) error {
	users, _, err := s.users(c)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Roles{Roles: users.Roles()})
}

// getRole answers GET /auth/roles/NAME. Every user may ask about their own roles.
func (s *stateReader) getRole(c *gin.Context) error {
	name, err := storeio.UserName(c, "name")
	if err != nil {
		return err
	}
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	list, found, fail := view.PermissionsOf(name)
	switch {
	case fail != nil:
		return store.FailureError(fail)
	case !found:
		return store.FailureError(&kv.Failure{Code: kv.FailNoRole, Detail: fmt.Sprintf("there is no role %q", name)})
	}
	role := api.Role{Name: name, Permissions: []api.Permission{}}
	for _, p := range list {
		role.Permissions = append(role.Permissions, storeio.PermissionJSON(p))
	}
	return storeio.Reply(c, http.StatusOK, role)
}

// root is middleware that admits only root, if the store needs users. It must follow Identify.
func (s *stateReader) root(c *gin.Context) {
	users, err := s.reader.Users(c.Request.Context())
	if err == nil {
		err = s.checkRoot(c, users)
	}
	if err != nil {
		httpio.Fail(c, err)
	}
}

// checkRoot returns an error unless the caller is root among these users. A handler that exports a state must check
// again with that state's users: a learner that was blank a moment ago may have all keys now.
func (s *stateReader) checkRoot(c *gin.Context, users *kv.Users) error {
	return s.reader.CheckRoot(users, storeio.CallerOf(c).Identity)
}
