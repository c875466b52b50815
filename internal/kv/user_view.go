package kv

import (
	"slices"

	"paxos/paxos"
)

// UserView is a View with one user's rights. Its methods fail with FailDenied for data that the user may not read.
type UserView struct {
	view     *View
	caller   caller
	deferred *Loads // collects disk reads for later; see Deferring
}

// As returns the view of a user. It fails if users are enabled and identity is not a valid login.
func (v *View) As(identity Identity) (UserView, *Failure) {
	c, fail := v.users.identify(identity)
	c.ownersEnforced = v.Version() >= paxos.OwnersVersion
	return UserView{view: v, caller: c}, fail
}

// Unrestricted returns the underlying View if the user may read everything, and fails otherwise. The caller's roles are
// nil exactly if it has the role Root, or users are disabled.
func (u UserView) Unrestricted() (*View, *Failure) {
	if u.caller.roles != nil {
		return nil, failure(FailDenied, "user %q does not have the role %q, which may read everything", u.caller.name,
			Root)
	}
	return u.view, nil
}

// Tenant returns the user's name if the store has a quota and the user lacks the role Root, and otherwise "".
func (u UserView) Tenant() string {
	if u.caller.roles == nil || !u.view.HasQuotas() {
		return ""
	}
	return u.caller.name
}

// Users returns the users and roles, if the user may change them.
func (u UserView) Users() (*Users, *Failure) {
	if _, fail := u.Unrestricted(); fail != nil {
		return nil, fail
	}
	return u.view.users, nil
}

// May returns nil if the user may access a span, and otherwise the failure.
func (u UserView) May(access Access, s Span) *Failure { return u.caller.checkAccess(access, s) }

// Applied returns the first slot that is not applied yet.
func (u UserView) Applied() paxos.Slot { return u.view.Applied() }

// Time returns the log time.
func (u UserView) Time() paxos.LogTime { return u.view.Time() }

// Revision returns the store's current revision.
func (u UserView) Revision() Revision { return u.view.Revision() }

// Compacted returns the revision below which the history is gone, or 0 if nothing is compacted.
func (u UserView) Compacted() Revision { return u.view.Compacted() }

// RevisionBefore returns the revision that lies n revisions before the current one, without counting those that were
// skipped. If the history is shorter, it returns the oldest revision that can be read.
func (u UserView) RevisionBefore(n uint64) Revision { return u.view.revisionBefore(n) }

// WatchableFrom returns the first revision from which a span can be watched.
func (u UserView) WatchableFrom(s Span) Revision { return u.view.WatchableFrom(s) }

// Sizes estimates how much the whole state holds.
func (u UserView) Sizes() Sizes { return u.view.Sizes() }

// UsersRevision counts the changes of users and rights.
func (u UserView) UsersRevision() uint64 { return u.view.users.revision }

// Get returns a key, and whether it exists. It fails if the user may not read the key.
func (u UserView) Get(key string) (KeyValue, bool, *Failure) {
	found, fail := u.Find(key)
	return found.Load(), found.Exists(), fail
}

// Range reads a range of keys like View.Range. It fails unless the user may read the whole span.
func (u UserView) Range(r Range) (RangeResult, *Failure) {
	if fail := u.caller.checkAccess(MayRead, r.Span); fail != nil {
		return RangeResult{}, fail
	}
	return u.view.readRange(r, u.deferred)
}

// Events is like View.Events.
func (u UserView) Events(from Revision, s Span, limit, bytes int, prev bool) ([]Event, Revision, *Failure) {
	return u.SpanEvents(from, s, EventPage{Limit: limit, Bytes: bytes, Prev: prev})
}

// Lease is like View.Lease. It omits all keys unless the user may read every one of them.
func (u UserView) Lease(id LeaseID) (info LeaseInfo, ok bool) {
	info, ok = u.view.Lease(id)
	if u.MayReadLease(id) != nil {
		info.Keys = nil
	}
	return info, ok
}

// MayReadLease returns nil if the user may read all keys of a lease, and otherwise the failure.
func (u UserView) MayReadLease(id LeaseID) *Failure {
	denied := func(key string) bool { return !u.caller.hasAccess(MayRead, Span{Key: key}) }
	if u.caller.roles != nil && slices.ContainsFunc(u.view.attachedTo(id), denied) {
		return failure(FailDenied, "user %q may not read all keys of lease %v", u.caller.name, id)
	}
	return nil
}

// Leases returns the ids of all leases. It needs no right.
func (u UserView) Leases() []LeaseID { return u.view.Leases() }

// Queue returns all places (contenders) in the queue of a lock or an election, the holder first. It fails unless the
// user may read the queue's keys.
func (u UserView) Queue(q Queue, name string) ([]Place, *Failure) {
	if fail := u.caller.checkAccess(MayRead, q.Span(name)); fail != nil {
		return nil, fail
	}
	return placesOf(name, u.view.queueKeys(q, name), u.deferred), nil
}

// Place is like Queue, but returns only the holder, followed by the place with the given token if that is another one.
func (u UserView) Place(q Queue, name string, token Revision) ([]Place, *Failure) {
	if fail := u.caller.checkAccess(MayRead, q.Span(name)); fail != nil {
		return nil, fail
	}
	return u.view.readPlace(q, name, token, u.deferred), nil
}

// Outcome returns the outcome of the command with an idempotency key. Only Root and the command's own user may read a
// result.
func (u UserView) Outcome(key string) (o paxos.Outcome, known bool, fail *Failure) {
	o, known = u.view.Outcome(u.view.recordedKey(u.caller, key))
	return u.checkOutcome(o, known)
}

// OutcomeOf is like Outcome, but finds the command by its name.
func (u UserView) OutcomeOf(name paxos.CommandName) (o paxos.Outcome, known bool, fail *Failure) {
	o, known = u.view.OutcomeOf(name)
	return u.checkOutcome(o, known)
}

// checkOutcome fails if the user may not read an outcome. Otherwise it returns the outcome without the owner's name,
// and without the keys that the user may no longer read.
func (u UserView) checkOutcome(o paxos.Outcome, known bool) (paxos.Outcome, bool, *Failure) {
	if fail := u.caller.mayReadOutcome(o); fail != nil {
		return paxos.Outcome{}, false, fail
	}
	_, o.Result = SplitOwner(u.caller.filterOutcome(o).Result)
	return o, known, nil
}

// UsersStatus is the state of authentication that every user may read.
type UsersStatus struct {
	Enabled  bool
	Revision uint64
	User     string   // the caller
	Roles    []string // the caller's roles
}

// Status returns whether users are enabled, and the caller's name and roles.
func (u UserView) Status() UsersStatus {
	s := UsersStatus{Enabled: u.view.users.enabled, Revision: u.view.users.revision}
	if s.Enabled {
		s.User = u.caller.name
		s.Roles, _ = u.view.users.RolesOf(s.User)
	}
	return s
}

// RolesOf returns the roles of a user. Only Root may ask about other users.
func (u UserView) RolesOf(name string) (roles []string, found bool, fail *Failure) {
	if _, fail := u.Unrestricted(); fail != nil && name != u.caller.name {
		return nil, false, fail
	}
	roles, found = u.view.users.RolesOf(name)
	return roles, found, nil
}

// PermissionsOf returns the permissions of a role. The user must have that role, or the role Root.
func (u UserView) PermissionsOf(role string) (list []Permission, found bool, fail *Failure) {
	own, _ := u.view.users.RolesOf(u.caller.name)
	if _, fail := u.Unrestricted(); fail != nil && !slices.Contains(own, role) {
		return nil, false, fail
	}
	list, found = u.view.users.PermissionsOf(role)
	return list, found, nil
}
