package kv_test

import (
	"slices"
	"strings"

	"paxos/internal/kv"
)

// naiveUsers is a simple model of users and permissions. It checks rights key by key.
type naiveUsers struct {
	enabled bool
	users   map[string][]string // the roles of each user
	roles   map[string][]kv.Permission
	leased  []string // the keys of lease 1, before the next command
}

func newNaiveUsers() *naiveUsers {
	return &naiveUsers{users: map[string][]string{}, roles: map[string][]kv.Permission{}}
}

func (n *naiveUsers) isRoot(user string) bool {
	return !n.enabled || slices.Contains(n.users[user], kv.Root)
}

// probeKeys returns a key in each interval between the bounds of the generator's spans.
func probeKeys() (list []string) {
	for _, border := range append([]string{"\x00", "b", "c", "d", "zz"}, modelKeys...) {
		list = append(list, border, border+"\x00")
	}
	return list
}

func (n *naiveUsers) may(user string, access kv.Access, span kv.Span) bool {
	if n.isRoot(user) {
		return true
	}
	for _, key := range append(probeKeys(), span.Key) {
		for _, item := range []kv.Access{kv.MayRead, kv.MayWrite} {
			if access&item != 0 && (key == span.Key || spanContains(span, key)) && !n.mayKey(user, item, key) {
				return false
			}
		}
	}
	return true
}

func (n *naiveUsers) mayKey(user string, access kv.Access, key string) bool {
	return slices.ContainsFunc(n.users[user], func(role string) bool {
		return slices.ContainsFunc(n.roles[role], func(p kv.Permission) bool {
			return p.Access&access != 0 && spanContains(p.Span, key)
		})
	})
}

// authorize reports whether a user has the rights for all branches of a transaction. It also returns the transaction as
// it is executed for that user.
func (n *naiveUsers) authorize(user string, t kv.Txn) (kv.Txn, bool) {
	ok := true
	for _, c := range t.If {
		ok = ok && n.may(user, kv.MayRead, c.Span)
	}
	for _, ops := range []*[]kv.Op{&t.Then, &t.Else} {
		*ops = slices.Clone(*ops)
		for i := range *ops {
			var allowed bool
			(*ops)[i], allowed = n.authorizeOp(user, *ops, i)
			ok = ok && allowed
		}
	}
	return t, ok
}

func (n *naiveUsers) authorizeOp(user string, ops []kv.Op, i int) (kv.Op, bool) {
	access := kv.MayReadWrite
	switch o := ops[i]; {
	case o.Put != nil:
		if !o.Put.Prev && !o.Put.KeepLease && !o.Put.KeepValue {
			access = kv.MayWrite
		}
		unwritable := func(key string) bool { return !n.may(user, kv.MayWrite, kv.Span{Key: key}) }
		if o.Put.Lease == 1 && slices.ContainsFunc(n.leased, unwritable) {
			return o, false
		}
		return o, n.may(user, access, kv.Span{Key: o.Put.Key})
	case o.Delete != nil:
		if !o.Delete.Prev {
			access = kv.MayWrite
		}
		return o, n.may(user, access, o.Delete.Span)
	case o.Range != nil:
		readsBack := i > 0 && ops[i-1].Put != nil &&
			*o.Range == kv.Range{Span: kv.Span{Key: ops[i-1].Put.Key}, KeysOnly: true}
		if allowed := n.may(user, kv.MayRead, o.Range.Span); allowed || !readsBack {
			return o, allowed
		}
		return kv.Op{Range: &kv.Range{Span: o.Range.Span, CountOnly: true}}, true
	case o.Increment != nil:
		return o, n.may(user, access, kv.Span{Key: o.Increment.Key})
	case o.Append != nil:
		return o, n.may(user, access, kv.Span{Key: o.Append.Key})
	}
	t, allowed := n.authorize(user, *ops[i].Txn)
	return kv.Op{Txn: &t}, allowed
}

// change applies a command, and reports whether it succeeded.
func (n *naiveUsers) change(command any) bool {
	without := func(list []string, item string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return s == item })
	}
	switch c := command.(type) {
	case kv.AddUser:
		if _, exists := n.users[c.Name]; exists {
			return false
		}
		n.users[c.Name] = nil
	case kv.DeleteUser:
		if _, exists := n.users[c.Name]; !exists || n.enabled && c.Name == kv.Root {
			return false
		}
		delete(n.users, c.Name)
	case kv.GrantRole:
		_, user := n.users[c.User]
		if _, role := n.roles[c.Role]; !user || !role && c.Role != kv.Root {
			return false
		}
		n.users[c.User] = append(without(n.users[c.User], c.Role), c.Role)
	case kv.RevokeRole:
		if !slices.Contains(n.users[c.User], c.Role) || n.enabled && c.User == kv.Root && c.Role == kv.Root {
			return false
		}
		n.users[c.User] = without(n.users[c.User], c.Role)
	case kv.DeleteRole:
		if _, exists := n.roles[c.Name]; !exists {
			return false
		}
		delete(n.roles, c.Name)
		for name := range n.users {
			n.users[name] = without(n.users[name], c.Name)
		}
	case kv.AddRole:
		if _, exists := n.roles[c.Name]; exists {
			return false
		}
		n.roles[c.Name] = nil
	case kv.GrantPermission:
		return n.setPermission(c.Role, c.Span, &c.Permission)
	case kv.RevokePermission:
		return n.setPermission(c.Role, c.Span, nil)
	case kv.EnableUsers:
		if !slices.Contains(n.users[kv.Root], kv.Root) {
			return false
		}
		n.enabled = true
	case kv.DisableUsers:
		n.enabled = false
	}
	return true
}

// setPermission replaces a role's permission for a span, or removes it if next is nil.
func (n *naiveUsers) setPermission(role string, span kv.Span, next *kv.Permission) bool {
	list, exists := n.roles[role]
	left := slices.DeleteFunc(slices.Clone(list), func(p kv.Permission) bool { return p.Span == span })
	if !exists || next == nil && len(left) == len(list) {
		return false
	}
	if next != nil {
		left = append(left, *next)
	}
	n.roles[role] = left
	return true
}

// userChange draws a command that changes users. EnableUsers is frequent, so that rights are mostly enforced.
func (g *generator) userChange() any {
	user, role := g.pick(kv.Root, "ann", "bob"), g.pick("r1", "r1", "r2", kv.Root)
	switch g.random.Below(14) {
	case 0, 1:
		return kv.AddUser{Name: user}
	case 2:
		return kv.DeleteUser{Name: user}
	case 3, 4:
		return kv.GrantRole{User: user, Role: role}
	case 5:
		return kv.RevokeRole{User: user, Role: role}
	case 6:
		return kv.AddRole{Name: g.pick("r1", "r2")}
	case 7:
		return kv.DeleteRole{Name: g.pick("r1", "r2")}
	case 8, 9, 10:
		span := g.span()
		if g.oneIn(3) {
			span = kv.Prefix("")
		}
		if span.End != "" && span.End != "\x00" && span.End <= span.Key {
			span.End = ""
		}
		return kv.GrantPermission{Role: g.pick("r1", "r2"),
			Permission: kv.Permission{Span: span, Access: kv.Access(1 + g.random.Below(3))}}
	case 11:
		return kv.RevokePermission{Role: g.pick("r1", "r2"), Span: g.span()}
	case 12:
		if g.oneIn(4) {
			return kv.DisableUsers{}
		}
	}
	return kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}
}
