package audit

import (
	"slices"
	"testing"

	"paxos/paxos"
)

// An Onlooker checks a running cluster from the status and the events that its nodes show. In each case, checkers names
// the rules that it must report as violated. An event is {number, kind, ballot, slot}.

func TestOnlookerReportsDecreasingPromisesAndSlots(t *testing.T) {
	before := AcceptorStatus{Store: 7, Promise: ballotOf(5, 1), Floor: 10, Highest: 20}
	for name, c := range map[string]struct {
		change   func(*AcceptorStatus)
		checkers []string
	}{
		"nothing": {func(*AcceptorStatus) {}, nil},
		"all rise": {func(s *AcceptorStatus) { s.Promise, s.Floor, s.Highest = ballotOf(6, 1), 11, 21 },
			nil},
		"a lower promise": {func(s *AcceptorStatus) { s.Promise = ballotOf(4, 1) },
			[]string{PromiseRegress}},
		"a lower proposer":           {func(s *AcceptorStatus) { s.Promise.Proposer = "a" }, []string{PromiseRegress}},
		"a lower floor":              {func(s *AcceptorStatus) { s.Floor = 9 }, []string{BelowFloor}},
		"a lower highest slot":       {func(s *AcceptorStatus) { s.Highest = 19 }, []string{Highest}},
		"truncation counts as votes": {func(s *AcceptorStatus) { s.Floor, s.Highest = 21, 0 }, nil},
		"another disk may be lower":  {func(s *AcceptorStatus) { *s = AcceptorStatus{Store: 8} }, nil},
	} {
		o := NewOnlooker()
		o.Acceptor("acceptor1", before)
		o.Acceptor("acceptor2", AcceptorStatus{Store: 7})
		now := before
		c.change(&now)
		o.Acceptor("acceptor1", now)
		wantOnlookerObjections(t, name, o, c.checkers...)
	}
}

func wantOnlookerObjections(t *testing.T, name string, o *Onlooker, checkers ...string) {
	t.Helper()
	var got []string
	for _, x := range o.Objections() {
		got = append(got, x.Checker)
	}
	if !slices.Equal(got, checkers) {
		t.Errorf("%s: %v, want %v", name, o.Objections(), checkers)
	}
}

func TestOnlookerChecksTheOrderOfEvents(t *testing.T) {
	for name, c := range map[string]struct {
		events   []LoggedEvent
		checkers []string
	}{
		"promises and votes that rise": {[]LoggedEvent{{1, "promise", "9.proposer1", 1},
			{2, "accepted", "9.proposer1", 1}, {3, "promise", "10.proposer1", 1},
			{4, "promise", "10.proposer2", 1}}, nil},
		"a vote below a promise": {[]LoggedEvent{{1, "promise", "10.proposer1", 1}, {2, "accepted", "9.proposer3", 1}},
			[]string{PromiseRegress}},
		"a promise below a promise": {[]LoggedEvent{{1, "promise", "9.proposer2", 1}, {2, "promise", "9.proposer1", 1}},
			[]string{PromiseRegress}},
		"a repeated event": {[]LoggedEvent{{1, "promise", "9.proposer1", 1},
			{2, "promise", "10.proposer1", 1}, {1, "promise", "9.proposer1", 1}}, nil},
		"a refusal of a lower ballot": {[]LoggedEvent{{1, "promise", "9.proposer1", 1}, {2, "nack", "2.proposer1", 0}},
			nil},
		"slots upwards": {[]LoggedEvent{{1, "applied", "", 1}, {2, "applied", "", 2},
			{3, "catch-up", "", 9}, {4, "applied", "", 10}}, nil},
		"a slot again": {[]LoggedEvent{{1, "applied", "", 2}, {2, "applied", "", 2}},
			[]string{AppliedChosen}},
		"no ballot": {[]LoggedEvent{{1, "promise", "nine", 1}}, []string{Identity}},
	} {
		o := NewOnlooker()
		for _, e := range c.events {
			o.Event("node", "start", e)
		}
		wantOnlookerObjections(t, name, o, c.checkers...)
	}
	o := NewOnlooker()
	o.Event("acceptor1", "first", LoggedEvent{5, "promise", "9.proposer1", 1})
	o.Event("acceptor1", "second", LoggedEvent{1, "promise", "8.proposer1", 1})
	o.Event("acceptor2", "first", LoggedEvent{6, "promise", "7.proposer1", 1})
	wantOnlookerObjections(t, "other processes", o)
	if got := o.Counts(); got.Events != 3 || got.Promises != 3 {
		t.Errorf("Counts() = %+v, want 3 events and 3 promises", got)
	}
}

func TestOnlookerComparesLearners(t *testing.T) {
	o := NewOnlooker()
	for _, id := range []paxos.NodeID{"learner1", "learner2", "learner1"} {
		for slot := 1; slot < 4; slot++ {
			o.Chosen(id, paxos.Entry{Slot: paxos.Slot(slot), Ballot: ballotOf(len(id), 1),
				Value: commandValue(1, slot)})
		}
	}
	o.Chosen("learner1", paxos.Entry{Slot: 4, Value: commandValue(1, 4)})
	wantOnlookerObjections(t, "equal logs", o)
	if got := o.Counts(); got.Slots != 4 || got.Compared != 3 {
		t.Errorf("Counts() = %+v, want 4 slots, of which 3 were compared", got)
	}
	o.Chosen("learner2", paxos.Entry{Slot: 4, Value: commandValue(1, 5)})
	wantOnlookerObjections(t, "two values", o, OneValuePerSlot)
	o.Chosen("learner1", paxos.Entry{Slot: 1, Value: paxos.Value{}})
	wantOnlookerObjections(t, "another value later", o, OneValuePerSlot, OneValuePerSlot)
}
