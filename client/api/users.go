package api

import (
	"time"

	"paxos/paxos"
)

// Login describes an authenticated user and their token. Client.Login returns it.
type Login struct {
	// Enabled reports whether authentication is enabled. If not, the other fields are empty.
	Enabled bool   `json:"enabled"`
	User    string `json:"user,omitempty"`
	// Generation changes when the user's password does.
	Generation paxos.Number `json:"generation,omitzero"`
	// Root reports whether the user may do everything.
	Root    bool      `json:"root,omitempty"`
	Token   string    `json:"token,omitempty"` // for WithToken, or a header Authorization: Bearer TOKEN
	Expires time.Time `json:"expires,omitzero"`
	// KeyID names the gossip key that has signed the token. The token ends when that key is removed.
	KeyID paxos.Number `json:"key_id,omitzero"`
	// OldPassword reports whether the password has been replaced, and is accepted only for a while.
	OldPassword bool `json:"old_password,omitempty"`
}

// Logout is the result of Client.Logout.
type Logout struct {
	// All reports whether all tokens of the user have ended, because this one could not be ended by itself.
	All bool `json:"all"`
}

// Auth says whether authentication is enabled, and who the caller is. Client.Auth returns it.
type Auth struct {
	Enabled  bool         `json:"enabled"`
	Revision paxos.Number `json:"revision"` // counts changes of users and roles
	User     string       `json:"user,omitempty"`
	Roles    []string     `json:"roles,omitempty"`
}

// User is a user of the store.
type User struct {
	Name  string   `json:"name"`
	Roles []string `json:"roles"`
}

// Users lists user names.
type Users struct {
	Users []string `json:"users"`
}

// Permission gives a role access to a key or, with End or Prefix, to a range.
type Permission struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"` // as in KV
	// End is the exclusive end of the range; "\x00" means no upper bound.
	End       string `json:"end,omitempty"`
	EndBase64 Bytes  `json:"end_base64,omitempty"`
	Prefix    bool   `json:"prefix,omitempty"` // all keys that begin with Key
	Access    string `json:"access"`           // "read", "write" or "readwrite"
}

// Role is a named set of permissions.
type Role struct {
	Name        string       `json:"name"`
	Permissions []Permission `json:"permissions"`
}

// Roles lists role names.
type Roles struct {
	Roles []string `json:"roles"`
}

// UsersChanged is the result of a change to users or roles.
type UsersChanged struct {
	Command
}
