package kv

import (
	"cmp"
	"slices"

	"paxos/internal/base/trees"
	"paxos/paxos"
)

// changeUsers applies a command to a copy of the users, and keeps the copy if the command succeeds.
func (v *View) changeUsers(c userCommand) *Failure {
	if v.Version() == paxos.FirstVersion { // its snapshots cannot hold users
		return failure(FailVersion, "users need a cluster of version %d, and this one has version %d",
			paxos.FirstVersion+1,
			v.Version())
	}
	if fail := CheckVersion(c, v.Version()); fail != nil {
		return fail
	}
	next := *v.users
	next.users, next.roles, next.oldPasswords = copyOf(next.users), copyOf(next.roles), copyOf(next.oldPasswords)
	next.revoked, next.deleted = copyOf(next.revoked), copyOf(next.deleted)
	next.revision++
	if fail := c.change(usersDraft{&next, v.Time()}); fail != nil {
		return fail
	}
	v.users = &next
	return nil
}

// usersDraft is a copy of the users, which a command may modify.
type usersDraft struct {
	*Users
	now paxos.LogTime
}

// copyOf copies a map that other goroutines may be reading.
func copyOf[V any](m trees.Map[string, V]) trees.Map[string, V] {
	return trees.CopyMap(trees.MapHead(m))
}

func (c EnableUsers) change(u usersDraft) *Failure {
	if u.enabled {
		return nil
	}
	if entry, found := trees.MapOf(u.users).Get(Root); !found || !entry.isRoot() {
		return failure(FailRootNeeded, "there is no user %q with the role %q, and nobody else could change users", Root,
			Root)
	}
	u.enabled, u.tokenKey = true, c.TokenKey
	for _, name := range u.Names() { // nodes cache logins; a new generation ends those under the old token key
		entry, _ := trees.MapOf(u.users).Get(name)
		u.endLogins(name, *entry)
	}
	return nil
}

func (c DisableUsers) change(u usersDraft) *Failure {
	u.enabled, u.tokenKey = false, ""
	return nil
}

func noUser(name string) *Failure { return failure(FailNoUser, "there is no user %q", name) }
func noRole(name string) *Failure { return failure(FailNoRole, "there is no role %q", name) }

func (c AddUser) change(u usersDraft) *Failure {
	if _, found := trees.MapOf(u.users).Get(c.Name); found {
		return failure(FailUserExists, "there is a user %q already", c.Name)
	}
	if trees.MapOf(u.users).Len() >= MaxUsers {
		return failure(FailUsers, "there are %d users, and no more are possible", MaxUsers)
	}
	u.endLogins(c.Name, user{hash: c.Hash, certificatesAfter: u.takeDeletion(c.Name)})
	return nil
}

func (c DeleteUser) change(u usersDraft) *Failure {
	if u.enabled && c.Name == Root {
		return rootRequired()
	}
	entry, found := trees.MapOf(u.users).Delete(c.Name)
	if !found {
		return noUser(c.Name)
	}
	trees.MapOf(u.oldPasswords).Delete(c.Name)
	if at := max(c.Now, entry.certificatesAfter); at != 0 {
		u.noteDeletion(c.Name, at)
	}
	return nil
}

func rootRequired() *Failure {
	return failure(FailRootNeeded, "the user %q keeps the role %q while users are enabled", Root, Root)
}

func (c ChangePassword) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.users).Get(c.Name)
	if !found {
		return noUser(c.Name)
	}
	if c.Proof != 0 && c.Proof != entry.generation {
		return failure(FailDenied, "user %q has given the old password, and only the current one can set another",
			c.Name)
	}
	next := *entry
	next.hash = c.Hash
	_, hadTwo := trees.MapOf(u.oldPasswords).Delete(c.Name)
	switch {
	case c.KeepOld == 0:
		u.endLogins(c.Name, next)
	case hadTwo: // a repeated command would otherwise end the password that programs still use
		return failure(FailTwoPasswords, "user %q still has two passwords", c.Name)
	default:
		trees.MapOf(u.oldPasswords).Set(c.Name, oldPassword{entry.hash, entry.generation, u.now + c.KeepOld})
		next.generation = u.revision
		trees.MapOf(u.users).Set(c.Name, &next)
	}
	return nil
}

func (c GrantRole) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.users).Get(c.User)
	if !found {
		return noUser(c.User)
	}
	if _, found := trees.MapOf(u.roles).Get(c.Role); !found && c.Role != Root {
		return noRole(c.Role)
	}
	at, has := slices.BinarySearch(entry.roles, c.Role)
	switch {
	case has:
		return nil
	case len(entry.roles) >= MaxUserRoles:
		return failure(FailUsers, "user %q has %d roles, and no more are possible", c.User, MaxUserRoles)
	}
	u.setRoles(c.User, entry, slices.Insert(slices.Clone(entry.roles), at, c.Role))
	return nil
}

func (c RevokeRole) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.users).Get(c.User)
	if !found {
		return noUser(c.User)
	}
	if u.enabled && c.User == Root && c.Role == Root {
		return rootRequired()
	}
	at, has := slices.BinarySearch(entry.roles, c.Role)
	if !has {
		return failure(FailNotGranted, "user %q does not have the role %q", c.User, c.Role)
	}
	u.setRoles(c.User, entry, slices.Delete(slices.Clone(entry.roles), at, at+1))
	return nil
}

func (u *Users) setRoles(name string, entry *user, roles []string) {
	next := *entry
	next.roles = roles
	trees.MapOf(u.users).Set(name, &next)
}

func (c AddRole) change(u usersDraft) *Failure {
	if _, found := trees.MapOf(u.roles).Get(c.Name); found {
		return failure(FailRoleExists, "there is a role %q already", c.Name)
	}
	if trees.MapOf(u.roles).Len() >= MaxRoles {
		return failure(FailUsers, "there are %d roles, and no more are possible", MaxRoles)
	}
	trees.MapOf(u.roles).Set(c.Name, &role{})
	return nil
}

func (c DeleteRole) change(u usersDraft) *Failure {
	if u.enabled && c.Name == Root {
		return rootRequired()
	}
	if _, found := trees.MapOf(u.roles).Delete(c.Name); !found {
		return noRole(c.Name)
	}
	var holders []string
	trees.MapOf(u.users).Scan(func(name string, entry *user) bool {
		if slices.Contains(entry.roles, c.Name) {
			holders = append(holders, name)
		}
		return true
	})
	for _, name := range holders {
		entry, _ := trees.MapOf(u.users).Get(name)
		u.setRoles(name, entry, slices.DeleteFunc(slices.Clone(entry.roles),
			func(r string) bool { return r == c.Name }))
	}
	return nil
}

func bySpan(a Permission, b Span) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.End, b.End))
}

func (c GrantPermission) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.roles).Get(c.Role)
	if !found {
		return noRole(c.Role)
	}
	list := slices.Clone(entry.permissions)
	at, has := slices.BinarySearchFunc(list, c.Span, bySpan)
	switch {
	case has:
		list[at] = c.Permission
	case len(list) >= MaxPermissions:
		return failure(FailUsers, "role %q has %d permissions, and no more are possible", c.Role, MaxPermissions)
	default:
		list = slices.Insert(list, at, c.Permission)
	}
	u.setPermissions(c.Role, list)
	return nil
}

func (c RevokePermission) change(u usersDraft) *Failure {
	entry, found := trees.MapOf(u.roles).Get(c.Role)
	if !found {
		return noRole(c.Role)
	}
	at, has := slices.BinarySearchFunc(entry.permissions, c.Span, bySpan)
	if !has {
		return failure(FailNotGranted, "role %q has no permission for exactly this key or range", c.Role)
	}
	u.setPermissions(c.Role, slices.Delete(slices.Clone(entry.permissions), at, at+1))
	return nil
}

func (u *Users) setPermissions(name string, list []Permission) {
	trees.MapOf(u.roles).Set(name, &role{list, rightsOf(list)})
}
