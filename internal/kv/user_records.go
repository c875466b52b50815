package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
)

// putHeaderFields appends the users' fields of a snapshot's header.
func (u *Users) putHeaderFields(b []byte) []byte {
	b = codec.PutBytes(codec.PutUint(codec.PutBool(b, u.enabled), u.revision), u.tokenKey)
	return codec.PutUint(codec.PutUint(b, trees.MapOf(u.roles).Len()), trees.MapOf(u.users).Len())
}

// write writes a record for each role, and one for each user.
func (u *Users) write(w *rsm.RecordWriter) {
	trees.MapOf(u.roles).Scan(func(name string, r *role) bool {
		return w.Write(codec.PutList(codec.PutBytes(w.Buffer(), name), r.permissions, putPermission))
	})
	trees.MapOf(u.users).Scan(func(name string, account *user) bool {
		b := codec.PutUint(codec.PutBytes(codec.PutBytes(w.Buffer(), name), account.hash), account.generation)
		return w.Write(codec.PutList(b, account.roles, codec.PutBytes[string]))
	})
}

func (v *loader) readUsersHeader(r *codec.Reader) {
	u := v.users
	u.enabled, u.revision, u.tokenKey = r.Bool("users enabled"), r.Uint("revision of users"), r.String("token key")
	v.roleRecords, v.userRecords = r.Int("count of roles"), r.Int("count of users")
	if u.enabled != (len(u.tokenKey) == TokenKeyBytes) || !u.enabled && u.tokenKey != "" {
		r.Fail("token key length")
	}
}

func (v *loader) readRole(r *codec.Reader) {
	name, roles := r.String("name"), v.users.roles
	list := codec.ReadList(r, 3, "permissions", readPermission)
	if last, _, ok := trees.MapOf(roles).Max(); ok && last >= name {
		r.Fail("roles are not in order")
	}
	if !slices.IsSortedFunc(list, func(a, b Permission) int { return bySpan(a, b.Span) }) || hasDuplicateSpan(list) {
		r.Fail("permissions are not in order")
	}
	if !r.Failed() {
		trees.MapOf(roles).Set(name, &role{list, rightsOf(list)})
	}
}

func hasDuplicateSpan(sorted []Permission) bool {
	for i := 1; i < len(sorted); i++ {
		if sorted[i].Span == sorted[i-1].Span {
			return true
		}
	}
	return false
}

func (v *loader) readUser(r *codec.Reader) {
	name, users := r.String("name"), v.users.users
	account := &user{hash: r.String("hash"), generation: r.Uint("generation")}
	account.roles = codec.ReadList(r, 1, "roles", func(r *codec.Reader) string { return r.String("role") })
	if last, _, ok := trees.MapOf(users).Max(); ok && last >= name || account.generation > v.users.revision {
		r.Fail("users are not in order")
	}
	for i, role := range account.roles {
		if _, found := trees.MapOf(v.users.roles).Get(role); i > 0 && account.roles[i-1] >= role ||
			!found && role != Root {
			r.Fail("a user's roles are unknown or not in order")
		}
	}
	if !r.Failed() {
		trees.MapOf(users).Set(name, account)
	}
}
