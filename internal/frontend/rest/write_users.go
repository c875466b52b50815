package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// changeUsers submits a change of users, and answers the request.
func (s *storeWriter) changeUsers(c *gin.Context, command any) error {
	call, err := s.parseUnconditional(c, "")
	if err != nil {
		return err
	}
	result, err := s.submitChange(c, call, command)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.UsersChanged{Command: s.commandInfo(result.Command)})
}

func (s *storeWriter) submitChange(c *gin.Context, call store.Call, command any) (store.CommandResult, error) {
	prepared, err := s.Node.PrepareChange(command)
	if err != nil {
		return store.CommandResult{}, err
	}
	result, err := s.store.Do(c.Request.Context(), call, prepared)
	if err == nil {
		s.Logins.ForgetChanged(command)
	}
	return result, err
}

// enableUsers answers POST /auth/enable.
func (s *storeWriter) enableUsers(c *gin.Context) error { return s.changeUsers(c, store.EnableUsers()) }

// disableUsers answers POST /auth/disable.
func (s *storeWriter) disableUsers(c *gin.Context) error { return s.changeUsers(c, kv.DisableUsers{}) }

// nameHandler returns the handler of a command whose only argument is the name in the path.
func (s *storeWriter) nameHandler(command func(name string) any) httpio.Handler {
	return func(c *gin.Context) error {
		name, err := storeio.UserName(c, "name")
		if err != nil {
			return err
		}
		return s.changeUsers(c, command(name))
	}
}

// deleteUser answers DELETE /auth/users/NAME.
func (s *storeWriter) deleteUser(c *gin.Context) error {
	return s.nameHandler(func(name string) any { return kv.DeleteUser{Name: name} })(c)
}

// putRole answers PUT /auth/roles/NAME.
func (s *storeWriter) putRole(c *gin.Context) error {
	return s.nameHandler(func(name string) any { return kv.AddRole{Name: name} })(c)
}

// deleteRole answers DELETE /auth/roles/NAME.
func (s *storeWriter) deleteRole(c *gin.Context) error {
	return s.nameHandler(func(name string) any { return kv.DeleteRole{Name: name} })(c)
}

// changeRoleOfUser submits a command about the user and the role in the path.
func (s *storeWriter) changeRoleOfUser(c *gin.Context, command func(user, role string) any) error {
	user, err := storeio.UserName(c, "name")
	if err != nil {
		return err
	}
	role, err := storeio.UserName(c, "role")
	if err != nil {
		return err
	}
	return s.changeUsers(c, command(user, role))
}

// grantRole answers PUT /auth/users/NAME/roles/ROLE.
func (s *storeWriter) grantRole(c *gin.Context) error {
	return s.changeRoleOfUser(c, func(user, role string) any { return kv.GrantRole{User: user, Role: role} })
}

// revokeRole answers DELETE /auth/users/NAME/roles/ROLE.
func (s *storeWriter) revokeRole(c *gin.Context) error {
	return s.changeRoleOfUser(c, func(user, role string) any { return kv.RevokeRole{User: user, Role: role} })
}

const permissionHint = `for example {"key": "config/", "prefix": true, "access": "read"}`

// grantPermission answers PUT /auth/roles/NAME/permissions.
func (s *storeWriter) grantPermission(c *gin.Context) error {
	name, err := storeio.UserName(c, "name")
	if err != nil {
		return err
	}
	var request api.Permission
	// A permission has two keys, and in JSON one byte may take six.
	limit := httpio.SmallRequestBytes + int64(12*s.Node.Settings.MaxKeyBytes)
	if err := httpio.ReadJSON(c, limit, &request, permissionHint); err != nil {
		return err
	}
	permission, err := storeio.ReadPermission(request)
	if err != nil {
		return httpio.BadRequest(err, permissionHint)
	}
	return s.changeUsers(c, kv.GrantPermission{Role: name, Permission: permission})
}

// revokePermission answers DELETE /auth/roles/NAME/permissions.
func (s *storeWriter) revokePermission(c *gin.Context) error {
	name, err := storeio.UserName(c, "name")
	if err != nil {
		return err
	}
	prefix, err := httpio.Flag(c, "prefix")
	var span kv.Span
	if err == nil {
		span, err = storeio.ReadSpan(c.DefaultQuery("key", ""), c.DefaultQuery("end", ""), prefix)
	}
	if err != nil {
		return httpio.BadRequest(err, "for example ?key=config/&prefix")
	}
	return s.changeUsers(c, kv.RevokePermission{Role: name, Span: span})
}
