package kv

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/internal/base/trees"
)

// Root names both the user and the role that may do everything. The role needs no permissions.
const Root = "root"

// Access is what a role may do with keys.
type Access uint8

// The kinds of access are bits. The numbers are stored in logs on disk: never reuse one.
const (
	MayRead Access = 1 << iota
	MayWrite
	MayReadWrite = MayRead | MayWrite
)

// String returns etcd's name for the access.
func (a Access) String() string {
	switch a {
	case MayRead:
		return "read"
	case MayWrite:
		return "write"
	case MayReadWrite:
		return "readwrite"
	}
	return fmt.Sprintf("access %d", uint8(a))
}

// Permission lets a role access the keys of a span.
type Permission struct {
	Span
	Access Access
}

// Identity names the user who sends a command or reads. The zero value is anonymous.
type Identity struct {
	User string
	// Generation is a number that the user's account had at the time of the login. It changes with the password and the
	// key that signs tokens, and when the user is deleted and added again. That ends older logins. 0 matches any
	// generation.
	Generation uint64
	Credential Credential
}

// Compare orders identities, so that equal ones can be grouped.
func (a *Identity) Compare(b *Identity) int {
	return cmp.Or(strings.Compare(a.User, b.User), cmp.Compare(a.Generation, b.Generation),
		a.Credential.Token.compare(b.Credential.Token),
		bytes.Compare(a.Credential.Certificate[:], b.Credential.Certificate[:]))
}

// Users holds the users and roles of a state. It is immutable.
type Users struct {
	enabled  bool
	revision uint64 // counts changes
	tokenKey string
	users    trees.Map[string, *user]
	roles    trees.Map[string, *role]

	// See credentials.go for these fields.
	oldPasswords      trees.Map[string, oldPassword] // by the name of an existing user
	revoked           trees.Map[string, UnixMillis]  // when a Fingerprint was revoked
	deleted           trees.Map[string, UnixMillis]  // when a user was deleted, until the name is used again
	forgottenDeletion UnixMillis                     // the latest time that deleted had no room for
}

type user struct {
	hash       string // of the password; "" if there is none
	generation uint64
	roles      []string // sorted

	endedTokens       []TokenID  // sorted, and never zero
	certificatesAfter UnixMillis // see Users.CertificatesAfter
}

func (u *user) isRoot() bool {
	_, found := slices.BinarySearch(u.roles, Root)
	return found
}

type role struct {
	permissions []Permission // sorted by span, each span once
	rights      rights       // the permissions, merged
}

func newUsers() *Users {
	return &Users{
		users:        trees.NewMap[string, *user](0),
		roles:        trees.NewMap[string, *role](0),
		oldPasswords: trees.NewMap[string, oldPassword](0),
		revoked:      trees.NewMap[string, UnixMillis](0),
		deleted:      trees.NewMap[string, UnixMillis](0),
	}
}

// Bounds of users and roles.
const (
	MaxUsers       = 100_000
	MaxRoles       = 10_000
	MaxPermissions = 1_000 // of a role
	MaxUserRoles   = 32
	MaxUserBytes   = 256 // of a user's or a role's name
)

// CheckUserName returns an error if name is not valid for a user or a role.
func CheckUserName(name string) error {
	if name == "" || len(name) > MaxUserBytes || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, func(r rune) bool {
			return r < ' ' || r == 0x7f || r == ':' || r == '/'
		}) {
		return fmt.Errorf("a user's or a role's name is UTF-8 of 1 to %d bytes without \":\", \"/\" and control "+
			"characters",
			MaxUserBytes)
	}
	return nil
}

// Enabled reports whether every command and read needs a user who may do it.
func (u *Users) Enabled() bool { return u.enabled }

// Revision counts the changes of users, of roles and of Enabled.
func (u *Users) Revision() uint64 { return u.revision }

// TokenKey returns the key that signs the tokens of logins.
func (u *Users) TokenKey() string { return u.tokenKey }

// Login returns a user's identity and password hash. The hash is "" if the user has no password.
func (u *Users) Login(name string) (id Identity, hash string, found bool) {
	entry, found := trees.MapOf(u.users).Get(name)
	if !found {
		return Identity{}, "", false
	}
	return Identity{User: name, Generation: entry.generation}, entry.hash, true
}

// Names returns the names of all users, in order.
func (u *Users) Names() []string { return keysOf(u.users) }

// Roles returns the names of all roles, in order. Root is included only if it was added.
func (u *Users) Roles() []string { return keysOf(u.roles) }

// keysOf returns the sorted keys of m. It does not write to m, which may be shared.
func keysOf[T any](m trees.Map[string, T]) []string {
	names := make([]string, 0, trees.MapOf(m).Len())
	trees.MapOf(m).Scan(func(name string, _ T) bool {
		names = append(names, name)
		return true
	})
	return names
}

// RolesOf returns the roles of a user.
func (u *Users) RolesOf(name string) (roles []string, found bool) {
	entry, found := trees.MapOf(u.users).Get(name)
	if !found {
		return nil, false
	}
	return slices.Clone(entry.roles), true
}

// PermissionsOf returns the permissions of a role.
func (u *Users) PermissionsOf(name string) (list []Permission, found bool) {
	entry, found := trees.MapOf(u.roles).Get(name)
	if !found {
		return nil, false
	}
	return slices.Clone(entry.permissions), true
}

// caller is the user of the current command or read, with that user's rights.
type caller struct {
	name  string
	roles []rights // nil: everything is allowed
	flat  bool     // the request came through the etcd or Consul front end; see hasAccess
	// ownersEnforced says that a lease with an Owner annotation may be used only by that user. It is true from the
	// cluster version paxos.OwnersVersion on.
	ownersEnforced bool
}

// identify returns the rights of an identity. It fails if users are enabled and identity is not a valid login.
func (u *Users) identify(identity Identity) (caller, *Failure) {
	if !u.enabled {
		return caller{name: identity.User}, nil
	}
	if identity.User == "" {
		return caller{}, failure(FailUnauthenticated, "a user is needed")
	}
	entry, found := trees.MapOf(u.users).Get(identity.User)
	if !found || !u.hasGeneration(entry, identity) {
		return caller{}, failure(FailUnauthenticated,
			"user %q has to log in again: the password was changed, or the user deleted",
			identity.User)
	}
	if fail := u.checkCredential(entry, identity); fail != nil {
		return caller{}, fail
	}
	if entry.isRoot() {
		return caller{name: identity.User}, nil
	}
	c := caller{name: identity.User, roles: make([]rights, 0, len(entry.roles))}
	for _, name := range entry.roles {
		if r, found := trees.MapOf(u.roles).Get(name); found {
			c.roles = append(c.roles, r.rights)
		}
	}
	return c, nil
}

// Check returns nil if identity is a valid login or users are disabled, and otherwise the failure.
func (u *Users) Check(identity Identity) *Failure {
	_, fail := u.identify(identity)
	return fail
}

// IsRoot reports whether identity may do everything.
func (u *Users) IsRoot(identity Identity) bool {
	c, fail := u.identify(identity)
	return fail == nil && c.roles == nil
}

// RootNeeded returns the failure for a caller who is not Root: FailUnauthenticated without a valid login, and otherwise
// FailDenied.
func (u *Users) RootNeeded(identity Identity) *Failure {
	if _, fail := u.identify(identity); fail != nil {
		return fail
	}
	return NotRoot(identity.User)
}

// NotRoot returns the failure of a user who asks for what only Root may do.
func NotRoot(user string) *Failure {
	return failure(FailDenied, "user %q does not have the role %q", user, Root)
}
