package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// putHeaderFields appends the users' fields of a snapshot's header, for a cluster of this version.
func (u *Users) putHeaderFields(b []byte, version paxos.Number) []byte {
	b = codec.PutBytes(codec.PutUint(codec.PutBool(b, u.enabled), u.revision), u.tokenKey)
	b = codec.PutUint(codec.PutUint(b, trees.MapOf(u.roles).Len()), trees.MapOf(u.users).Len())
	if version < paxos.CredentialsVersion {
		return b
	}
	b = codec.PutUint(codec.PutUint(b, trees.MapOf(u.revoked).Len()), trees.MapOf(u.deleted).Len())
	return codec.PutUint(b, u.forgottenDeletion)
}

// write writes a record for each role, each user, each revoked certificate and each deleted user.
func (u *Users) write(w *rsm.RecordWriter, version paxos.Number) {
	trees.MapOf(u.roles).Scan(func(name string, r *role) bool {
		return w.Write(codec.PutList(codec.PutBytes(w.Buffer(), name), r.permissions, putPermission))
	})
	trees.MapOf(u.users).Scan(func(name string, account *user) bool {
		b := codec.PutUint(codec.PutBytes(codec.PutBytes(w.Buffer(), name), account.hash), account.generation)
		if b = codec.PutList(b, account.roles, codec.PutBytes[string]); version >= paxos.CredentialsVersion {
			b = u.putCredentials(b, name, account)
		}
		return w.Write(b)
	})
	for _, times := range []trees.Map[string, UnixMillis]{u.revoked, u.deleted} {
		trees.MapOf(times).Scan(func(name string, at UnixMillis) bool {
			return w.Write(codec.PutUint(codec.PutBytes(w.Buffer(), name), at))
		})
	}
}

// putCredentials appends the end of a user's record.
func (u *Users) putCredentials(b []byte, name string, account *user) []byte {
	b = codec.PutList(codec.PutUint(b, account.certificatesAfter), account.endedTokens, putTokenID)
	old, isKept := trees.MapOf(u.oldPasswords).Get(name)
	if b = codec.PutBool(b, isKept); !isKept {
		return b
	}
	return codec.PutUint(codec.PutUint(codec.PutBytes(b, old.hash), old.generation), old.due)
}

func (v *loader) readCredentials(r *codec.Reader, name string, account *user) {
	account.certificatesAfter = UnixMillis(r.Uint("time of deletion"))
	account.endedTokens = codec.ReadList(r, 9, "ended tokens", readTokenID)
	if !slices.IsSortedFunc(account.endedTokens, TokenID.compare) || slices.Contains(account.endedTokens, TokenID{}) {
		r.Fail("ended tokens are not in order")
	}
	if !r.Bool("has an old password") {
		return
	}
	old := oldPassword{r.String("old hash"), r.Uint("old generation"), paxos.LogTime(r.Uint("due time"))}
	if old.generation >= account.generation {
		r.Fail("an old password that is not older")
	}
	trees.MapOf(v.users.oldPasswords).Set(name, old)
}

// readTime reads the record of a revoked certificate or of a deleted user.
func readTime(r *codec.Reader, times trees.Map[string, UnixMillis]) {
	name, at := r.String("name"), UnixMillis(r.Uint("time"))
	if last, _, ok := trees.MapOf(times).Max(); ok && last >= name {
		r.Fail("ended credentials are not in order")
	}
	trees.MapOf(times).Set(name, at)
}

func (v *loader) readUsersHeader(r *codec.Reader, version paxos.Number) {
	u := v.users
	u.enabled, u.revision, u.tokenKey = r.Bool("users enabled"), r.Uint("revision of users"), r.String("token key")
	v.roleRecords, v.userRecords = r.Int("count of roles"), r.Int("count of users")
	if version >= paxos.CredentialsVersion {
		v.revokedRecords, v.deletedRecords = r.Int("count of revoked certificates"), r.Int("count of deleted users")
		u.forgottenDeletion = UnixMillis(r.Uint("time of deletion"))
	}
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
	if v.Version() >= paxos.CredentialsVersion {
		v.readCredentials(r, name, account)
	}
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
