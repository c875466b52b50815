package audit

import (
	"testing"

	"paxos/paxos"
)

func formingOf(id paxos.NodeID) paxos.Record {
	i := memberOf(id)
	i.Standing, i.Stores = paxos.Forming, []paxos.StoreOf{{Acceptor: id, Store: i.Store}}
	return paxos.IdentityRecord{Identity: i}
}

func TestRestoredLogMustBeginAfterTheLearnersState(t *testing.T) {
	at := func(f paxos.Slot, time paxos.LogTime) paxos.Record {
		return paxos.FloorRecord{Floor: f, Time: time, Position: 1}
	}
	for name, c := range map[string]struct {
		holders  int
		do       func(*stage)
		checkers []string
	}{
		"as it should": {2, func(s *stage) {
			for _, id := range configuration().Acceptors {
				s.wrote(id, formingOf(id), at(500, 7))
			}
			s.enroll()
			s.says("learner1", paxos.Kept{Store: 1, Last: 499})
		}, nil},
		"before enough learners hold the state": {1,
			func(s *stage) { s.wrote("acceptor1", formingOf("acceptor1"), at(500, 7)) }, []string{BelowFloor}},
		"above the state": {2,
			func(s *stage) { s.wrote("acceptor1", formingOf("acceptor1"), at(501, 7)) }, []string{BelowFloor}},
		"in two places": {2, func(s *stage) {
			s.wrote("acceptor1", formingOf("acceptor1"), at(500, 7))
			s.wrote("acceptor2", formingOf("acceptor2"), at(499, 7))
		}, []string{BelowFloor}},
		"at two times": {2, func(s *stage) {
			s.wrote("acceptor1", formingOf("acceptor1"), at(500, 7))
			s.wrote("acceptor2", formingOf("acceptor2"), at(500, 8))
		}, []string{BelowFloor}},
		"of a blank disk": {2, func(s *stage) { s.wrote("acceptor1", at(500, 7)) }, []string{NoVote}},
		"a promise of who only forms": {2, func(s *stage) {
			s.wrote("acceptor1", formingOf("acceptor1"), paxos.PromisedRecord{Ballot: b(1, 1)})
		},
			[]string{NoVote}},
		"not at all, beside learners with a state": {2, func(s *stage) {
			s.enroll()
			s.says("learner1", paxos.Kept{Store: 1, Last: 499})
		}, []string{Watermark}},
		"in a turn that did not live to tell": {2, func(s *stage) {
			s.restart("acceptor1")
			id := formingOf("acceptor1").(paxos.IdentityRecord).Identity
			s.Found("acceptor1", s.run("acceptor1"), id, []paxos.Record{at(500, 7)}, "")
			s.wrote("acceptor2", formingOf("acceptor2"), at(500, 7))
			s.enroll()
			s.says("learner1", paxos.Kept{Store: 1, Last: 499})
		}, nil},
	} {
		s := blank(t, Options{Live: true, Snapshots: 2})
		for _, id := range configuration().Learners[:c.holders] {
			s.Began(id, 1)
			s.Installed(id, 1, 500)
		}
		t.Log(name)
		c.do(s)
		s.wants(c.checkers...)
	}
}
