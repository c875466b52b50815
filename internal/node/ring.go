package node

import (
	"sync/atomic"
	"time"
	"unique"

	"paxos/paxos"
)

// StampedEvent is an event with its time and its number. Numbers start at 1 and have no gaps.
type StampedEvent struct {
	Number uint64
	At     time.Time
	paxos.Event
}

// ringEvents bounds the events in a ring, in addition to the bound on chunks. The newest chunk is always kept.
const ringEvents = 10_000

// ring holds the most recent events without locks. One goroutine publishes at most one chunk per turn, and any number
// of goroutines read. Events are formatted only on request.
type ring struct {
	chunks []atomic.Pointer[chunk]
	head   atomic.Uint64 // chunks published

	// Only the publisher uses these. last is the number of the last event, kept is how many events the ring holds, and
	// tail counts the chunks that have left it.
	last, kept, tail uint64
}

// chunk holds the events of one turn of the loop; first is the number of the first event. It is immutable once
// published.
type chunk struct {
	first  uint64
	at     time.Time
	events []keptEvent
}

// keptEvent is a paxos.Event in less than half the memory.
type keptEvent struct {
	parties unique.Handle[eventParties]
	slot    paxos.Slot
	count   int
	kind    paxos.EventKind
	reason  paxos.Reason
}

// eventParties holds the large fields of an event. Few combinations of them occur, so events share them.
type eventParties struct {
	peer   paxos.NodeID
	ballot paxos.Ballot
}

func keepEvent(e *paxos.Event) keptEvent {
	return keptEvent{unique.Make(eventParties{e.Peer, e.Ballot}), e.Slot, e.Count, e.Kind, e.Reason}
}

func (e *keptEvent) event() paxos.Event {
	p := e.parties.Value()
	return paxos.Event{Kind: e.kind, Peer: p.peer, Ballot: p.ballot, Slot: e.slot, Count: e.count, Reason: e.reason}
}

func newRing(chunks int) ring { return ring{chunks: make([]atomic.Pointer[chunk], chunks)} }

// publish copies the events of one turn, and drops the oldest chunks that exceed the bounds.
func (r *ring) publish(at time.Time, events []paxos.Event) {
	if len(events) == 0 {
		return
	}
	c := &chunk{first: r.last + 1, at: at, events: make([]keptEvent, len(events))}
	for i := range events {
		c.events[i] = keepEvent(&events[i])
	}
	r.last += uint64(len(events))
	r.kept += uint64(len(events))
	head := r.head.Load()
	r.drop(r.chunks[head%uint64(len(r.chunks))].Swap(c))
	r.head.Store(head + 1)
	for r.kept > ringEvents && r.tail < head {
		r.drop(r.chunks[r.tail%uint64(len(r.chunks))].Swap(nil))
	}
}

// drop accounts for a chunk that has left the ring.
func (r *ring) drop(c *chunk) {
	if c != nil {
		r.kept -= uint64(len(c.events))
		r.tail++
	}
}

// Events returns, in order, up to limit events that satisfy want and have a number above after: the newest if latest is
// set, otherwise the oldest. Pass last as after to continue. lost counts the events that are no longer kept.
func (l *Loop) Events(after uint64, limit int, latest bool,
	want func(*paxos.Event) bool) (list []StampedEvent, last, lost uint64) {
	chunks := l.events.after(after)
	if n := len(chunks); n > 0 && chunks[n-1].first-1 > after {
		lost = chunks[n-1].first - 1 - after
	}
	last = after
	var e paxos.Event // outside the loop, because want makes it escape to the heap
	for i := len(chunks) - 1; i >= 0; i-- {
		for j := range chunks[i].events {
			e = chunks[i].events[j].event()
			number := chunks[i].first + uint64(j)
			last = max(last, number)
			if number <= after || !want(&e) {
				continue
			}
			if len(list) == 2*limit { // only the newest limit events are needed
				list = append(list[:0], list[limit:]...)
			}
			list = append(list, StampedEvent{number, chunks[i].at, e})
			if len(list) == limit && !latest {
				return list, last, lost
			}
		}
	}
	if len(list) > limit {
		list = list[len(list)-limit:]
	}
	return list, last, lost
}

// after returns the kept chunks that hold events with higher numbers than number, newest first.
func (r *ring) after(number uint64) []*chunk {
	head := r.head.Load()
	var chunks []*chunk
	for i := head; i > 0 && head-i < uint64(len(r.chunks)); i-- {
		c := r.chunks[(i-1)%uint64(len(r.chunks))].Load()
		// Stop at a chunk that is out of order: the publisher has overwritten the old chunk since we loaded head.
		if c == nil || len(chunks) > 0 && c.first > chunks[len(chunks)-1].first {
			break
		}
		chunks = append(chunks, c)
		if c.first-1 <= number {
			break
		}
	}
	return chunks
}
