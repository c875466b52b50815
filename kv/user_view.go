package kv

import (
	"slices"

	"paxos/paxos"
)

// UserView is a View as one user may see it. What they may not read, its methods refuse with FailDenied.
type UserView struct {
	view   *View
	caller caller
	later  *Loads // see Deferring
}

// As gives the state as somebody may see it. It fails if users are enabled and this is none.
func (v *View) As(who Identity) (UserView, *Failure) {
	c, fail := v.users.identify(who)
	c.owners = v.Version() >= paxos.OwnersVersion
	return UserView{view: v, caller: c}, fail
}

// Whole gives the state to those who may read everything.
func (u UserView) Whole() (*View, *Failure) {
	if u.caller.roles != nil {
		return nil, failure(FailDenied, "user %q does not have the role %q, which may read everything", u.caller.name,
			Root)
	}
	return u.view, nil
}

// Users gives users and roles to those who may change them.
func (u UserView) Users() (*Users, *Failure) {
	if _, fail := u.Whole(); fail != nil {
		return nil, fail
	}
	return u.view.users, nil
}

// May says why the user may not access a span, nil if they may.
func (u UserView) May(access Access, s Span) *Failure { return u.caller.may(access, s) }

// Applied, Time, Revision and Compacted are those of the View.
func (u UserView) Applied() paxos.Slot { return u.view.Applied() }

// Time is the time of the log.
func (u UserView) Time() paxos.LogTime { return u.view.Time() }

// Revision is the store's.
func (u UserView) Revision() Revision { return u.view.Revision() }

// Compacted is the revision below which the history is forgotten.
func (u UserView) Compacted() Revision { return u.view.Compacted() }

// WatchableFrom is that of the View.
func (u UserView) WatchableFrom(s Span) Revision { return u.view.WatchableFrom(s) }

// Sizes are those of the View.
func (u UserView) Sizes() Sizes { return u.view.Sizes() }

// UsersRevision counts the changes of users and rights.
func (u UserView) UsersRevision() uint64 { return u.view.users.revision }

// Get is that of the View.
func (u UserView) Get(key string) (KeyValue, bool, *Failure) {
	found, fail := u.Find(key)
	return found.Load(), found.Exists(), fail
}

// Range is that of the View.
func (u UserView) Range(r Range) (RangeResult, *Failure) {
	if fail := u.caller.may(MayRead, r.Span); fail != nil {
		return RangeResult{}, fail
	}
	return u.view.readRange(r, u.later)
}

// Events is that of the View.
func (u UserView) Events(from Revision, s Span, limit, bytes int, prev bool) ([]Event, Revision, *Failure) {
	return u.SpanEvents(from, s, EventPage{Limit: limit, Bytes: bytes, Prev: prev})
}

// Values is that of the View, with the number of all values.
func (u UserView) Values(slot paxos.Slot, position uint32, limit int) (page []Value, more bool, count int,
	fail *Failure) {
	if fail := u.caller.may(MayRead, ValueSpan()); fail != nil {
		return nil, false, 0, fail
	}
	page, more = u.view.readValues(slot, position, limit, u.later)
	return page, more, u.view.Count(), nil
}

// Lease is that of the View. Whoever may not read one of its keys is told of none.
func (u UserView) Lease(id LeaseID) (info LeaseInfo, ok bool) {
	info, ok = u.view.Lease(id)
	if u.MayReadLease(id) != nil {
		info.Keys = nil
	}
	return info, ok
}

// MayReadLease says why the user may not read all keys of a lease, nil if they may.
func (u UserView) MayReadLease(id LeaseID) *Failure {
	denied := func(key string) bool { return !u.caller.holds(MayRead, Span{Key: key}) }
	if u.caller.roles != nil && slices.ContainsFunc(u.view.attachedTo(id), denied) {
		return failure(FailDenied, "user %q may not read all keys of lease %v", u.caller.name, id)
	}
	return nil
}

// Leases is that of the View.
func (u UserView) Leases() []LeaseID { return u.view.Leases() }

// Queue is that of the View.
func (u UserView) Queue(q Queue, name string) ([]Place, *Failure) {
	if fail := u.caller.may(MayRead, q.Span(name)); fail != nil {
		return nil, fail
	}
	return placesOf(name, u.view.inQueue(q, name), u.later), nil
}

// Place is that of the View.
func (u UserView) Place(q Queue, name string, token Revision) ([]Place, *Failure) {
	if fail := u.caller.may(MayRead, q.Span(name)); fail != nil {
		return nil, fail
	}
	return u.view.readPlace(q, name, token, u.later), nil
}

// Outcome is that of the View, for the user who gave the command.
func (u UserView) Outcome(key string) (o paxos.Outcome, known bool, fail *Failure) {
	o, known = u.view.Outcome(key)
	return u.own(o, known)
}

// OutcomeOf is that of the View, for the user who gave the command.
func (u UserView) OutcomeOf(name paxos.CommandName) (o paxos.Outcome, known bool, fail *Failure) {
	o, known = u.view.OutcomeOf(name)
	return u.own(o, known)
}

func (u UserView) own(o paxos.Outcome, known bool) (paxos.Outcome, bool, *Failure) {
	if fail := u.caller.mayKnow(o); fail != nil {
		return paxos.Outcome{}, false, fail
	}
	_, o.Result = SplitOwner(u.caller.readable(o).Result)
	return o, known, nil
}

// UsersStatus is what everybody may know of users.
type UsersStatus struct {
	Enabled  bool
	Revision uint64
	User     string   // who asks
	Roles    []string // of theirs
}

// Status tells whether users are needed, and who asks.
func (u UserView) Status() UsersStatus {
	s := UsersStatus{Enabled: u.view.users.enabled, Revision: u.view.users.revision}
	if s.Enabled {
		s.User = u.caller.name
		s.Roles, _ = u.view.users.RolesOf(s.User)
	}
	return s
}

// RolesOf gives the roles of a user: everybody may ask about themselves.
func (u UserView) RolesOf(name string) (roles []string, found bool, fail *Failure) {
	if _, fail := u.Whole(); fail != nil && name != u.caller.name {
		return nil, false, fail
	}
	roles, found = u.view.users.RolesOf(name)
	return roles, found, nil
}

// PermissionsOf gives what a role may do: everybody may ask about their own.
func (u UserView) PermissionsOf(role string) (list []Permission, found bool, fail *Failure) {
	own, _ := u.view.users.RolesOf(u.caller.name)
	if _, fail := u.Whole(); fail != nil && !slices.Contains(own, role) {
		return nil, false, fail
	}
	list, found = u.view.users.PermissionsOf(role)
	return list, found, nil
}
