package client

import (
	"time"

	"paxos/paxos"
)

// Login says who a caller is, and for how long.
type Login struct {
	// Enabled tells whether the store needs users; if not, the rest is empty.
	Enabled bool   `json:"enabled"`
	User    string `json:"user,omitempty"`
	// Generation changes when the user's password does.
	Generation paxos.Number `json:"generation,omitzero"`
	// Root tells whether they may do everything.
	Root    bool      `json:"root,omitempty"`
	Token   string    `json:"token,omitempty"` // for WithToken, or a header Authorization: Bearer TOKEN
	Expires time.Time `json:"expires,omitzero"`
}

// Auth is whether a store needs users, and who asks.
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

// Users lists their names.
type Users struct {
	Users []string `json:"users"`
}

// Permission lets a role access a key or, with End or Prefix, several.
type Permission struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"` // as in KV
	// End is the first key that is not meant any more; "\x00" is the end of all keys.
	End       string `json:"end,omitempty"`
	EndBase64 Bytes  `json:"end_base64,omitempty"`
	Prefix    bool   `json:"prefix,omitempty"` // all keys that begin with Key
	Access    string `json:"access"`           // "read", "write" or "readwrite"
}

// Role is what some users may do.
type Role struct {
	Name        string       `json:"name"`
	Permissions []Permission `json:"permissions"`
}

// Roles lists their names.
type Roles struct {
	Roles []string `json:"roles"`
}

// UsersChanged answers a change of users and roles.
type UsersChanged struct {
	Command
}
