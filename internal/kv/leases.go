package kv

import (
	"cmp"
	"strings"

	"paxos/internal/base/trees"
	"paxos/paxos"
)

// FirstUniqueLease is the lowest id that is random, or taken from a clock. Every new cluster counts its ids from 1, so
// a lower id may name different leases in two clusters.
const FirstUniqueLease LeaseID = 1 << 40

// lease is a time to live that keys share. It expires at the log time due, and renewal counts how often it was renewed.
// It is immutable, so that Views can share it.
type lease struct {
	id      LeaseID
	ttl     paxos.LogTime
	due     paxos.LogTime
	renewal uint64
	origin  leaseOrigin
	owner   *string // the user who granted it, or nil; a string would make every lease larger
}

// leaseOrigin is the kind of command that granted a lease. The numbers are stored in snapshots.
type leaseOrigin byte

const (
	byGrant   leaseOrigin = iota
	byAcquire             // the lease ends when a Release leaves it without keys
	byPut                 // the lease ends when any command leaves it without keys
)

// attachment ties a key to a lease. The key is deleted when the lease ends.
type attachment struct {
	lease LeaseID
	key   string
}

// leaseTable holds all leases, and the keys that are attached to them.
type leaseTable struct {
	leases     trees.Tree[*lease]     // by id
	due        trees.Tree[*lease]     // by due time and id
	attached   trees.Tree[attachment] // by lease and key
	lastLease  LeaseID                // the last id that the store chose
	maybeEmpty []LeaseID              // leases of origin byPut that lost a key in this command; nil between commands
}

func newLeaseTable() leaseTable {
	return leaseTable{
		leases: newTree(func(a, b *lease) int { return cmp.Compare(a.id, b.id) }),
		due:    newTree(func(a, b *lease) int { return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.id, b.id)) }),
		attached: newTree(func(a, b attachment) int {
			return cmp.Or(cmp.Compare(a.lease, b.lease), strings.Compare(a.key, b.key))
		}),
	}
}

func (t *leaseTable) freeze() leaseTable {
	return leaseTable{
		leases:    trees.Copy(t.leases),
		due:       trees.Copy(t.due),
		attached:  trees.Copy(t.attached),
		lastLease: t.lastLease,
	}
}

func (t *leaseTable) lease(id LeaseID) *lease {
	l, _ := trees.Of(t.leases).Get(&lease{id: id})
	return l
}

func (t *leaseTable) setLease(l *lease) {
	if old, replaced := trees.Of(t.leases).Set(l); replaced {
		trees.Of(t.due).Delete(old)
	}
	trees.Of(t.due).Set(l)
}

func (t *leaseTable) dropLease(l *lease) {
	trees.Of(t.leases).Delete(l)
	trees.Of(t.due).Delete(l)
}

func (t *leaseTable) attach(id LeaseID, key string) { trees.Of(t.attached).Set(attachment{id, key}) }

func (t *leaseTable) detach(id LeaseID, key string) {
	trees.Of(t.attached).Delete(attachment{id, key})
	if l := t.lease(id); l != nil && l.origin == byPut {
		t.maybeEmpty = append(t.maybeEmpty, id)
	}
}

// dropEmptyLeases ends the leases in maybeEmpty that have no key. That must wait for the end of the command, because a
// command that fails is reverted (store.undo), which attaches the keys again.
func (t *leaseTable) dropEmptyLeases() {
	if t.maybeEmpty == nil {
		return // a failed read gets here too, and must not write to the view that it shares
	}
	for _, id := range t.maybeEmpty {
		if _, used := t.firstAttached(id, ""); !used && t.lease(id) != nil {
			t.dropLease(t.lease(id))
		}
	}
	t.maybeEmpty = nil
}

func (t *leaseTable) attachedTo(id LeaseID) (keys []string) {
	trees.Of(t.attached).Ascend(attachment{lease: id}, func(a attachment) bool {
		if a.lease == id {
			keys = append(keys, a.key)
		}
		return a.lease == id
	})
	return keys
}

// firstAttached returns the first key of a lease that is not below from.
func (t *leaseTable) firstAttached(id LeaseID, from string) (key string, found bool) {
	trees.Of(t.attached).Ascend(attachment{id, from}, func(a attachment) bool {
		key, found = a.key, a.lease == id
		return false
	})
	return key, found
}

// info describes a lease. It leaves the keys out, because their number is unbounded.
func (l *lease) info() *LeaseInfo {
	return &LeaseInfo{ID: l.id, TTL: l.ttl, Due: l.due, Renewal: l.renewal}
}

// Lease returns a lease with its keys; ok is false if it does not exist. A lease that is past its Due exists until an
// Expire for it is applied.
func (v *View) Lease(id LeaseID) (info LeaseInfo, ok bool) {
	l := v.lease(id)
	if l == nil {
		return LeaseInfo{}, false
	}
	info = *l.info()
	info.Keys = v.attachedTo(id)
	return info, true
}

// IsTimeToLive reports whether a lease is the time to live of a put, and was not granted by itself.
func (v *View) IsTimeToLive(id LeaseID) bool {
	l := v.lease(id)
	return l != nil && l.origin == byPut
}

// Leases returns the ids of all leases, in order.
func (v *View) Leases() []LeaseID {
	ids := make([]LeaseID, 0, trees.Of(v.leases).Len())
	trees.Of(v.leases).Scan(func(l *lease) bool {
		ids = append(ids, l.id)
		return true
	})
	return ids
}

// grant creates a lease. If id is 0, the store chooses the next free id.
func (v *View) grant(id LeaseID, ttl paxos.LogTime, origin leaseOrigin) (*lease, *Failure) {
	if ttl < MinTTL || ttl > MaxTTL {
		return nil, failure(FailTTL, "a lease's time to live is from %d to %d ms, not %d", MinTTL, MaxTTL, ttl)
	}
	if id != 0 && v.lease(id) != nil {
		return nil, failure(FailLeaseExists, "lease %016x exists", uint64(id))
	}
	for id == 0 {
		v.lastLease++
		if v.lastLease != 0 && v.lease(v.lastLease) == nil {
			id = v.lastLease
		}
	}
	l := &lease{id: id, ttl: ttl, due: v.Time() + ttl, origin: origin}
	v.setLease(l)
	return l, nil
}

// grantToCaller applies a Grant. The lease belongs to the command's user whenever it has no keys.
func (m *Machine) grantToCaller(g Grant) (*lease, *Failure) {
	l, fail := m.grant(g.ID, g.TTL, byGrant)
	if fail == nil && m.users.enabled && m.Version() >= paxos.QuotaVersion {
		l.owner = new(m.caller.name) // no View has the lease yet
	}
	return l, fail
}

// keepAlive renews a lease. A lease of Root's passes to the user who renews it, because Root grants the leases of an
// import on behalf of their programs.
func (m *Machine) keepAlive(id LeaseID) (*lease, *Failure) {
	l := m.lease(id)
	if l == nil {
		return nil, noLease(id)
	}
	renewed := *l
	renewed.due = m.Time() + l.ttl
	renewed.renewal++
	if m.caller.roles != nil && m.caller.checkOwner(l) != nil && m.users.IsRoot(Identity{User: *l.owner}) {
		renewed.owner = new(m.caller.name)
	}
	m.setLease(&renewed)
	return &renewed, nil
}

// renew renews the leases that exist and that the command's user may use. It returns one Response for each id, and
// reuses two of its fields: Count is the TTL in seconds, or 0 if the lease was not renewed, and More says that the user
// may not renew the lease.
func (m *Machine) renew(r Renew) Result {
	res := Result{Responses: make([]Response, len(r.IDs))}
	for i, id := range r.IDs {
		if m.caller.roles != nil && m.caller.mayUseLease(&m.state, id) != nil {
			res.Responses[i].More = true
		} else if l, fail := m.keepAlive(id); fail == nil {
			res.Responses[i].Count = int(l.ttl / 1000)
		}
	}
	return res
}

func noLease(id LeaseID) *Failure {
	return failure(FailNoLease, "there is no lease %016x", uint64(id))
}

// endLease removes a lease and deletes its keys, except the annotations of the kind Lasting, which outlive it.
func (v *View) endLease(l *lease) {
	keys := v.attachedTo(l.id)
	entries := make([]keyEntry, 0, len(keys))
	for _, key := range keys {
		if p, _ := trees.Of(v.keys).Get(keyPivot(key)); v.outlivesLease(p.change) {
			v.put(reuseValue(p.change), 0)
		} else {
			entries = append(entries, p)
		}
	}
	v.removeAll(entries)
	v.dropLease(l)
}

// expire ends a lease, unless it was renewed since e was proposed, or its id now belongs to a new lease.
func (v *View) expire(e Expire) {
	l := v.lease(e.ID)
	if l != nil && l.renewal == e.Renewal && l.due == e.Due && l.due <= v.Time() {
		v.endLease(l)
	}
}
