package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// Shelf reads accepted values back from the acceptor's journal. Once a value is synced, Value must return it
// unchanged until its slot is truncated.
type Shelf interface {
	// Value returns the value accepted in slot under ballot.
	Value(slot paxos.Slot, ballot paxos.Ballot) (paxos.Value, error)
}

// acceptedValue is the highest-ballot proposal accepted in a slot.
type acceptedValue struct {
	ballot paxos.Ballot
	digest paxos.Digest
	author paxos.Number
	size   int          // of the value, in bytes
	value  *paxos.Value // nil once evicted
}

// valueCache tracks the values in memory. The oldest are evicted first, because only lagging nodes ask for them.
type valueCache struct {
	journal Shelf
	bytes   int        // of all values in memory
	queue   []cacheKey // in eviction order; empty if journal is nil
}

type cacheKey struct {
	slot   paxos.Slot
	ballot paxos.Ballot
}

func (c *valueCache) add(slot paxos.Slot, v *acceptedValue) {
	c.bytes += v.size
	if c.journal != nil {
		c.queue = append(c.queue, cacheKey{slot, v.ballot})
	}
}

func (c *valueCache) remove(v *acceptedValue) {
	if v.value != nil {
		c.bytes -= v.size
	}
}

// evict drops the oldest values from memory until the rest fit in KeepBytes. Call it only after Restore or at the end
// of a turn (one batch of messages). Every evicted value is then on disk before the next message can ask for it.
func (a *Acceptor) evict() {
	c := &a.cache
	n := 0
	for ; n < len(c.queue); n++ {
		next := c.queue[n]
		v, has := a.accepted[next.slot]
		if !has || v.ballot != next.ballot {
			continue // truncated or superseded
		}
		if c.bytes <= a.cfg.KeepBytes {
			break
		}
		c.remove(&v)
		v.value = nil
		a.accepted[next.slot] = v
	}
	c.queue = c.queue[n:]
}

// load returns an accepted value from memory or from the journal. A value that is missing from the journal, or
// differs, is fatal: the acceptor voted for it.
func (a *Acceptor) load(slot paxos.Slot, v *acceptedValue) paxos.Value {
	if v.value != nil {
		return *v.value
	}
	value, err := a.cache.journal.Value(slot, v.ballot)
	if err == nil && value.Digest() != v.digest {
		err = fmt.Errorf("its digest is %v, want %v", value.Digest(), v.digest)
	}
	if err != nil && a.out.Broken == nil {
		a.out.Broken = fmt.Errorf("%s cannot read the value it accepted in slot %d: %w", a.cfg.Node, slot, err)
	}
	return value
}
