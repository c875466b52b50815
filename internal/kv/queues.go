package kv

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
)

// A lock or an election is a queue of contenders. Each contender's place in the queue is a key, locks/NAME/LEASE. So
// leases, watches and snapshots need no code for queues. A place's token is its key's create revision, and the place
// with the lowest token holds the lock.
const (
	lockPrefix     = "locks/"
	electionPrefix = "elections/"
)

// prefix returns the prefix of a queue's keys. A name contains no "/", so the keys of two queues never overlap.
func (q Queue) prefix(name string) string {
	if q == Elections {
		return electionPrefix + name + "/"
	}
	return lockPrefix + name + "/"
}

// Queue returns all places of a queue, the holder first.
func (v *View) Queue(q Queue, name string) []Place { return placesOf(name, v.queueKeys(q, name), nil) }

// placesOf converts the first keys of a queue to places. If deferred is not nil, it loads their values later.
func placesOf(name string, keys []*change, deferred *Loads) []Place {
	if len(keys) == 0 {
		return nil
	}
	places := make([]Place, len(keys))
	for i, c := range keys {
		places[i] = Place{Name: name, Key: c.key(), Token: c.create, Lease: c.lease, Ahead: i}
		deferred.set(&places[i].Value, c)
	}
	return places
}

// Place returns the holder of a queue, followed by the place with the given token if that is another one. It does not
// allocate a list of the whole queue.
func (v *View) Place(q Queue, name string, token Revision) (places []Place) {
	return v.readPlace(q, name, token, nil)
}

func (v *View) readPlace(q Queue, name string, token Revision, deferred *Loads) []Place {
	visits := math.MaxInt
	first := v.holder(q, name, &visits)
	if first == nil {
		return nil
	}
	c, ahead := v.findPlace(q, name, token)
	if ahead == 0 {
		return placesOf(name, []*change{first}, deferred)
	}
	places := placesOf(name, []*change{first, c}, deferred)
	places[1].Ahead = ahead
	return places
}

// KeyAhead returns the key of the place just ahead of a token, or "" if there is none.
func (v *View) KeyAhead(q Queue, name string, token Revision) string {
	var ahead *change
	v.each(q.Span(name), func(c *change) bool {
		if c.create < token && (ahead == nil || c.create > ahead.create) {
			ahead = c
		}
		return true
	})
	if ahead == nil {
		return ""
	}
	return ahead.key()
}

// placeOf returns the Place that the key c stands for.
func placeOf(name string, c *change, ahead int) Place {
	return Place{name, c.key(), c.create, c.lease, c.Value(), ahead}
}

func (s *store) queueKeys(q Queue, name string) (list []*change) {
	s.each(Prefix(q.prefix(name)), func(c *change) bool {
		list = append(list, c)
		return true
	})
	slices.SortFunc(list, byArrival)
	return list
}

// byArrival orders the places of a queue. The key breaks a tie, because a transaction can create several places in one
// revision.
func byArrival(a, b *change) int {
	return cmp.Or(cmp.Compare(a.create, b.create), cmp.Compare(a.key(), b.key()))
}

// countAhead counts the places before place.
func (s *store) countAhead(q Queue, name string, place *change) (n int) {
	s.each(Prefix(q.prefix(name)), func(c *change) bool {
		if byArrival(c, place) < 0 {
			n++
		}
		return true
	})
	return n
}

// holder returns the first key of a queue, or nil. It subtracts the keys that it examines from *visits, and stops when
// that becomes negative.
func (s *store) holder(q Queue, name string, visits *int) (first *change) {
	s.each(Prefix(q.prefix(name)), func(c *change) bool {
		if first == nil || c.create < first.create {
			first = c
		}
		*visits--
		return *visits >= 0
	})
	return first
}

// acquire adds a place for a's lease to a queue, unless the lease has one already. It grants the lease if that does not
// exist. It refuses a queue that has a key which is not named after its lease.
func (v *View) acquire(a Acquire) Result {
	prefix := a.Queue.prefix(a.Name)
	if !isQueueName(a.Name) {
		return Result{Failure: failure(FailNotAQueue, "%q is no name of a lock or an election", a.Name)}
	}
	if len(a.Value) > MaxValue {
		return Result{Failure: tooLarge(len(a.Value), MaxValue)}
	}
	if stray := v.firstStrayKey(prefix); stray != nil {
		return Result{Failure: failure(FailNotAQueue, "%q is in the queue and is not the key of a lease", stray.key())}
	}
	l := v.lease(a.Lease)
	if l == nil {
		var fail *Failure
		if l, fail = v.grant(a.Lease, a.TTL, byAcquire); fail != nil {
			return Result{Failure: fail}
		}
	}
	key, ahead := queueKey(prefix, l.id), v.count(Prefix(prefix))
	c := v.get(key)
	if c == nil {
		c = newChange(key, a.Value, v.onDisk)
		v.put(c, l.id)
	} else {
		ahead = v.countAhead(a.Queue, a.Name, c)
	}
	place := placeOf(a.Name, c, ahead)
	return Result{Lease: l.info(), Place: &place}
}

// firstStrayKey returns the first key in a queue that is not named after its lease, or nil.
func (s *store) firstStrayKey(prefix string) (first *change) {
	s.each(Prefix(prefix), func(c *change) bool {
		if !isNamedAfterLease(c, prefix) && (first == nil || byArrival(c, first) < 0) {
			first = c
		}
		return true
	})
	return first
}

// isNamedAfterLease reports whether a key equals queueKey of its lease. It does not allocate.
func isNamedAfterLease(c *change, prefix string) bool {
	var id [8]byte
	var digits [2 * len(id)]byte
	binary.BigEndian.PutUint64(id[:], uint64(c.lease))
	hex.Encode(digits[:], id[:])
	return c.lease != 0 && c.key()[len(prefix):] == string(digits[:])
}

func queueKey(prefix string, id LeaseID) string { return fmt.Sprintf("%s%016x", prefix, uint64(id)) }

// findPlace returns the place with a token, or nil, and the number of places before it.
func (s *store) findPlace(q Queue, name string, token Revision) (c *change, ahead int) {
	s.each(Prefix(q.prefix(name)), func(candidate *change) bool {
		if candidate.create == token {
			c = candidate
		}
		return c == nil
	})
	if c == nil {
		return nil, 0
	}
	return c, s.countAhead(q, name, c)
}

// release removes the place with r's token. It also ends a lease that acquire has granted, if the lease has no other
// key.
func (v *View) release(r Release) Result {
	c, ahead := v.findPlace(r.Queue, r.Name, r.Token)
	if c == nil {
		return Result{Failure: failure(FailNotHeld, "nobody is in the queue of %q with token %d", r.Name, r.Token)}
	}
	v.remove(c)
	v.dropUnusedQueueLease(c.lease)
	place := placeOf(r.Name, c, ahead)
	return Result{Place: &place}
}

// dropUnusedQueueLease ends a lease that acquire has granted, if the lease has no key.
func (v *View) dropUnusedQueueLease(id LeaseID) {
	if l := v.lease(id); l != nil && l.origin == byAcquire && len(v.attachedTo(id)) == 0 {
		v.dropLease(l)
	}
}

// proclaim changes the value of the queue's holder.
func (v *View) proclaim(p Proclaim) Result {
	c, ahead := v.findPlace(p.Queue, p.Name, p.Token)
	if c == nil || ahead > 0 {
		return Result{Failure: failure(FailNotHeld, "%q is not held with token %d", p.Name, p.Token)}
	}
	if len(p.Value) > MaxValue {
		return Result{Failure: tooLarge(len(p.Value), MaxValue)}
	}
	next := newChange(c.key(), p.Value, v.onDisk)
	v.put(next, c.lease)
	place := placeOf(p.Name, next, 0)
	return Result{Place: &place}
}
