package audit

import (
	"cmp"
	"fmt"
	"strings"

	"paxos/paxos"
)

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses.

// Onlooker checks a running cluster from the nodes' answers to one or more polls. It sees less than a Judge: it sees no
// individual votes, and only the events that the nodes still keep.
type Onlooker struct {
	acceptors map[paxos.NodeID]AcceptorStatus
	processes map[string]*observedProcess
	values    map[paxos.Slot]observedValue
	compared  map[paxos.Slot]bool

	objections []Objection
	counts     OnlookerCounts
}

// AcceptorStatus is the state that an acceptor reports. All of it was durable when it was reported.
type AcceptorStatus struct {
	Store          paxos.StoreID
	Promise        paxos.Ballot
	Floor, Highest paxos.Slot
}

// LoggedEvent is a protocol event from /view-logs. Its ballot has no start id.
type LoggedEvent struct {
	Number uint64
	Kind   string
	Ballot string
	Slot   paxos.Slot
}

// observedProcess holds what the Onlooker has seen of one process.
type observedProcess struct {
	lastEvent uint64
	promise   eventBallot
	applied   paxos.Slot
}

// eventBallot is a ballot without its start.
type eventBallot struct {
	config   uint64
	number   uint64
	proposer string
}

func (m eventBallot) compare(n eventBallot) int {
	return cmp.Or(cmp.Compare(m.config, n.config), cmp.Compare(m.number, n.number),
		strings.Compare(m.proposer, n.proposer))
}

func parseEventBallot(text string) (m eventBallot, ok bool) {
	config, rest, found := strings.Cut(text, ":")
	if !found {
		config, rest = "0", text
	}
	number, proposer, ok := strings.Cut(rest, ".")
	c, configErr := paxos.ParseUint(config)
	n, err := paxos.ParseUint(number)
	return eventBallot{c, n, proposer}, ok && configErr == nil && err == nil
}

type observedValue struct {
	digest paxos.Digest
	by     paxos.NodeID
}

// OnlookerCounts says how much an Onlooker has seen.
type OnlookerCounts struct {
	Events   int `json:"events"`   // distinct events
	Promises int `json:"promises"` // promises and votes among the events
	States   int `json:"states"`   // reported states of acceptors
	Slots    int `json:"slots"`    // slots whose chosen value was seen
	Compared int `json:"compared"` // slots that were seen on more than one learner
}

// NewOnlooker returns an Onlooker that has seen nothing.
func NewOnlooker() *Onlooker {
	return &Onlooker{acceptors: map[paxos.NodeID]AcceptorStatus{}, processes: map[string]*observedProcess{},
		values: map[paxos.Slot]observedValue{}, compared: map[paxos.Slot]bool{}}
}

func (o *Onlooker) addObjection(checker string, node paxos.NodeID, slot paxos.Slot, format string, args ...any) {
	if len(o.objections) < keptObjections {
		o.objections = append(o.objections, Objection{checker, node, slot, fmt.Sprintf(format, args...)})
	}
}

// Acceptor checks a member's current state. Its promise, floor and highest slot must not decrease while it has the same
// disk (promise-regress, below-floor, highest). The highest slot counts as at least the one below the floor, because
// truncation may have removed all votes.
func (o *Onlooker) Acceptor(id paxos.NodeID, now AcceptorStatus) {
	o.counts.States++
	now.Highest = max(now.Highest, now.Floor-min(now.Floor, 1))
	old, had := o.acceptors[id]
	o.acceptors[id] = now
	if !had || old.Store != now.Store {
		return
	}
	if now.Promise.Less(old.Promise) {
		o.addObjection(PromiseRegress, id, 0, "shows the promise %v after the promise %v", now.Promise, old.Promise)
	}
	if now.Floor < old.Floor {
		o.addObjection(BelowFloor, id, 0, "shows the floor %d after the floor %d", now.Floor, old.Floor)
	}
	if now.Highest < old.Highest {
		o.addObjection(Highest, id, now.Highest, "shows %d as the highest slot that it voted in, after %d", now.Highest,
			old.Highest)
	}
}

// Event checks an event of one process. Pass the events in the order of their numbers. Repeated events are ignored. An
// acceptor's ballots must not decrease (promise-regress), and a learner's applied slots must increase (applied-chosen).
// Event does not compare different processes, because an event is shown before its record is on disk, and a crash may
// lose both.
func (o *Onlooker) Event(id paxos.NodeID, process string, e LoggedEvent) {
	r := o.processes[string(id)+" "+process]
	if r == nil {
		r = &observedProcess{}
		o.processes[string(id)+" "+process] = r
	}
	if e.Number <= r.lastEvent {
		return
	}
	r.lastEvent = e.Number
	o.counts.Events++
	switch e.Kind {
	case "promise", "accepted":
		m, ok := parseEventBallot(e.Ballot)
		if !ok {
			o.addObjection(Identity, id, e.Slot, "shows the invalid ballot %q", e.Ballot)
			return
		}
		o.counts.Promises++
		if m.compare(r.promise) < 0 {
			o.addObjection(PromiseRegress, id, e.Slot, "shows in event %d %s under ballot %s after ballot %d.%s",
				e.Number, e.Kind, e.Ballot, r.promise.number, r.promise.proposer)
			return
		}
		r.promise = m
	case "applied":
		if e.Slot <= r.applied {
			o.addObjection(AppliedChosen, id, e.Slot, "applies slot %d in event %d after slot %d", e.Slot, e.Number,
				r.applied)
		}
		r.applied = max(r.applied, e.Slot)
	}
}

// Chosen checks an entry that a learner has applied. A slot must have the same value on all learners and at all times
// (one-value-per-slot).
func (o *Onlooker) Chosen(learner paxos.NodeID, e paxos.Entry) {
	digest := e.Value.Digest()
	first, had := o.values[e.Slot]
	switch {
	case !had:
		o.counts.Slots++
		o.values[e.Slot] = observedValue{digest, learner}
	case first.digest != digest:
		o.addObjection(OneValuePerSlot, learner, e.Slot, "has %v as chosen, but %s showed %v", digest, first.by,
			first.digest)
	case first.by != learner && !o.compared[e.Slot]:
		o.counts.Compared++
		o.compared[e.Slot] = true
	}
}

// Objections returns the first 100 objections.
func (o *Onlooker) Objections() []Objection { return o.objections }

// Counts returns the counts so far.
func (o *Onlooker) Counts() OnlookerCounts { return o.counts }
