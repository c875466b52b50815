package audit

import (
	"testing"

	"paxos/paxos"
)

// A restored cluster starts from a state that the learners already hold. Here that state ends at slot 499, so every
// acceptor must begin its log with the floor 500 and the same log time, while its disk is forming. holders is how many
// learners have the state. checkers names the rules that the judge must report as violated.

func formingRecord(id paxos.NodeID) paxos.Record {
	i := memberIdentity(id)
	i.Standing, i.Stores = paxos.Forming, []paxos.StoreOf{{Acceptor: id, Store: i.Store}}
	return paxos.IdentityRecord{Identity: i}
}

func TestRestoredLogMustBeginAfterTheLearnersState(t *testing.T) {
	logStart := func(f paxos.Slot, time paxos.LogTime) paxos.Record {
		return paxos.FloorRecord{Floor: f, Time: time, Position: 1}
	}
	for name, c := range map[string]struct {
		holders  int
		do       func(*testCluster)
		checkers []string
	}{
		"a correct restore": {2, func(s *testCluster) {
			for _, id := range testSeeds().Acceptors {
				s.write(id, formingRecord(id), logStart(500, 7))
			}
			s.makeMembers()
			s.send("learner1", paxos.Kept{Store: 1, Last: 499})
		}, nil},
		"before enough learners hold the state": {1,
			func(s *testCluster) { s.write("acceptor1", formingRecord("acceptor1"), logStart(500, 7)) },
			[]string{BelowFloor}},
		"a floor above the state": {2,
			func(s *testCluster) { s.write("acceptor1", formingRecord("acceptor1"), logStart(501, 7)) },
			[]string{BelowFloor}},
		"two different floors": {2, func(s *testCluster) {
			s.write("acceptor1", formingRecord("acceptor1"), logStart(500, 7))
			s.write("acceptor2", formingRecord("acceptor2"), logStart(499, 7))
		}, []string{BelowFloor}},
		"two different log times": {2, func(s *testCluster) {
			s.write("acceptor1", formingRecord("acceptor1"), logStart(500, 7))
			s.write("acceptor2", formingRecord("acceptor2"), logStart(500, 8))
		}, []string{BelowFloor}},
		"a floor on a blank disk": {2,
			func(s *testCluster) { s.write("acceptor1", logStart(500, 7)) }, []string{NoVote}},
		"a promise while still forming": {2, func(s *testCluster) {
			s.write("acceptor1", formingRecord("acceptor1"), paxos.PromisedRecord{Ballot: ballotOf(1, 1)})
		},
			[]string{NoVote}},
		"no floor, although learners have a state": {2, func(s *testCluster) {
			s.makeMembers()
			s.send("learner1", paxos.Kept{Store: 1, Last: 499})
		}, []string{Watermark}},
		"a floor that was written just before a crash": {2, func(s *testCluster) {
			s.restart("acceptor1")
			id := formingRecord("acceptor1").(paxos.IdentityRecord).Identity
			s.Found("acceptor1", s.processID("acceptor1"), id, []paxos.Record{logStart(500, 7)}, "")
			s.write("acceptor2", formingRecord("acceptor2"), logStart(500, 7))
			s.makeMembers()
			s.send("learner1", paxos.Kept{Store: 1, Last: 499})
		}, nil},
	} {
		s := newBlankCluster(t, Options{Live: true, Snapshots: 2})
		for _, id := range testSeeds().Learners[:c.holders] {
			s.Began(id, 1)
			s.Installed(id, 1, 500)
		}
		t.Log(name)
		c.do(s)
		s.wantObjections(c.checkers...)
	}
}
