package audit

import (
	"testing"

	"paxos/paxos"
)

// The test cluster reports what nodes write and send to a Judge. wantObjections names the rules (checkers) that must
// have been violated so far; without arguments it expects none. ballotOf(n, p) is ballot n of proposer p, and
// commandValue(session, sequence) is a value with one command. The last arguments of elect, promise and castVotes are
// the numbers of the acceptors that take part.
//
// A turn is one iteration of the loop of a node: it writes its records, and then sends its messages. A live judge sees
// events in their real order. A replay judge sees each process separately, and defers some checks.

func TestWrittenPromiseMustNotDecrease(t *testing.T) {
	for _, r := range []paxos.Record{
		paxos.PromisedRecord{Ballot: ballotOf(1, 1)},
		paxos.AcceptedRecord{Ballot: ballotOf(1, 1), Chosen: 1},
	} {
		s := newLiveCluster(t)
		s.promise(ballotOf(2, 2), 1, 1)
		s.restart("acceptor1")
		s.write("acceptor1", r)
		s.wantObjections(PromiseRegress)
	}
}

func TestSentPromiseMustNotDecrease(t *testing.T) {
	for _, m := range []paxos.Message{
		paxos.Promise{Ballot: ballotOf(1, 1), Store: storeOf("acceptor1"), First: 1, Next: 1, Floor: 1, Chosen: 1},
		paxos.Nack{Ballot: ballotOf(1, 1), Reason: paxos.Preempted, Promise: ballotOf(1, 1), Floor: 1},
		paxos.Surveyed{Standing: paxos.Member, Store: storeOf("acceptor1"), Stores: memberIdentity("acceptor1").Stores,
			Promise: ballotOf(1, 1), Floor: 1, Chosen: 1},
		paxos.Heard{Ballot: ballotOf(1, 1), Store: storeOf("acceptor1")},
	} {
		s := newLiveCluster(t)
		s.promise(ballotOf(1, 1), 1, 1)
		s.send("acceptor1", m)
		s.wantObjections()
		s.promise(ballotOf(2, 2), 1, 1)
		s.wantObjections()
		s.restart("acceptor1")
		s.send("acceptor1", m)
		s.wantObjections(PromiseRegress)
	}
}

func TestPromisesOfOneTurnMustBeSentInOrder(t *testing.T) {
	promise := func(b paxos.Ballot) paxos.Message {
		return paxos.Promise{Ballot: b, Store: storeOf("acceptor1"), First: 1, Next: 1, Floor: 1, Chosen: 1}
	}
	records := []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(1, 1)},
		paxos.PromisedRecord{Ballot: ballotOf(2, 2)}}
	s := newLiveCluster(t)
	s.turn("acceptor1", records, promise(ballotOf(1, 1)), promise(ballotOf(2, 2)))
	s.wantObjections()
	s = newLiveCluster(t)
	s.turn("acceptor1", records, promise(ballotOf(2, 2)), promise(ballotOf(1, 1)))
	s.wantObjections(PromiseRegress)
}

func TestAcceptorMustWriteBeforeItSends(t *testing.T) {
	store := storeOf("acceptor1")
	for name, m := range map[string]paxos.Message{
		"a promise": paxos.Promise{Ballot: ballotOf(2, 2), Store: store, First: 1, Next: 2, Floor: 1, Chosen: 1,
			Entries: []paxos.Entry{{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)}}},
		"a vote":                   paxos.Accepted{Ballot: ballotOf(1, 1), Store: store, Slots: []paxos.Slot{2}},
		"a vote sent to a learner": learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 1)),
		"a vote for another value": learnMessage("acceptor1", ballotOf(1, 1), 1, commandValue(1, 2)),
		"a vote in a page": paxos.Voted{Store: store, First: 2, Next: 3, Floor: 1,
			Votes: learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 1)).Votes},
		"a floor":           paxos.Nack{Promise: ballotOf(1, 1), Floor: 2},
		"an unknown ballot": paxos.Nack{Promise: ballotOf(9, 1), Floor: 1},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
		s.wantObjections()
		s.send("acceptor1", m)
		t.Log(name)
		s.wantObjections(WrittenBeforeSaid)
	}
}

func TestPageMustReportEveryVote(t *testing.T) {
	store := storeOf("acceptor1")
	one, two := learnMessage("acceptor1", ballotOf(1, 1), 1, commandValue(1, 1)).Votes[0],
		learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 2)).Votes[0]
	entry := func(v paxos.Vote) paxos.Entry { return paxos.Entry{Slot: v.Slot, Ballot: v.Ballot, Value: *v.Value} }
	promise := func(next paxos.Slot, more bool, votes ...paxos.Vote) paxos.Message {
		m := paxos.Promise{Ballot: ballotOf(2, 2), Store: store, First: 1, Next: next, More: more, Floor: 1, Chosen: 1}
		for _, v := range votes {
			m.Entries = append(m.Entries, entry(v))
		}
		return m
	}
	for name, c := range map[string]struct {
		m    paxos.Message
		lost bool
	}{
		"a whole page":             {promise(3, false, one, two), false},
		"the first of two pages":   {promise(2, true, one), false},
		"a page that ends early":   {promise(2, false, one), true},
		"a page with a hole":       {promise(3, true, two), true},
		"an empty page":            {promise(1, false), true},
		"a vote beyond its page":   {promise(2, true, one, two), true},
		"a whole page for learner": {paxos.Voted{Store: store, First: 1, Next: 3, Floor: 1, Votes: []paxos.Vote{one, two}}, false},
		"a hole for a learner":     {paxos.Voted{Store: store, First: 1, Next: 3, Floor: 1, Votes: []paxos.Vote{one}}, true},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		s.restart("acceptor1")
		s.turn("acceptor1", []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(2, 2)}}, c.m)
		t.Log(name)
		if c.lost {
			s.wantObjections(VoteLost)
		} else {
			s.wantObjections()
		}
	}
}

func TestPageMustReportTheLatestVote(t *testing.T) {
	s := newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.elect(ballotOf(2, 2), 2, 1, 2)
	s.propose(ballotOf(2, 2), 1, commandValue(1, 1))
	s.castVotes(ballotOf(2, 2), 1, commandValue(1, 1), 1)
	old := paxos.Voted{Store: storeOf("acceptor1"), First: 1, Next: 2, Floor: 1,
		Votes: learnMessage("acceptor1", ballotOf(1, 1), 1, commandValue(1, 1)).Votes}
	s.wantObjections()
	s.send("acceptor1", old)
	s.wantObjections(VoteLost)
}

// An acceptor may promise and then vote in one turn. Its Promise may omit that later vote, but must report every vote
// under a lower ballot.
func TestTurnMayPromiseAndThenVote(t *testing.T) {
	for votesFirst, checkers := range map[bool][]string{false: nil, true: {VoteLost}} {
		s := newLiveCluster(t)
		s.elect(ballotOf(1, 1), 1, 1, 2, 3)
		s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
		s.send(proposer(2), paxos.Prepare{Ballot: ballotOf(2, 2), First: 1})
		s.write("acceptor2", paxos.PromisedRecord{Ballot: ballotOf(2, 2)})
		s.write("acceptor3", paxos.PromisedRecord{Ballot: ballotOf(2, 2)})
		s.propose(ballotOf(2, 2), 1, commandValue(1, 1))
		voteBallot := ballotOf(2, 2)
		if votesFirst {
			voteBallot = ballotOf(1, 1)
		}
		records := []paxos.Record{paxos.AcceptedRecord(accept(voteBallot, 1, 1, commandValue(1, 1)))}
		if votesFirst {
			records = append(records, paxos.PromisedRecord{Ballot: ballotOf(2, 2)})
		} else {
			records = append([]paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(2, 2)}}, records...)
		}
		s.turn("acceptor1", records,
			paxos.Promise{Ballot: ballotOf(2, 2), Store: storeOf("acceptor1"), First: 1, Next: 1, Floor: 1, Chosen: 1})
		s.wantObjections(checkers...)
	}
}

func TestFloorRulesAreChecked(t *testing.T) {
	floor := func(f paxos.Slot) paxos.Record { return paxos.FloorRecord{Floor: f, Promise: ballotOf(1, 1)} }
	for name, c := range map[string]struct {
		do       func(*testCluster)
		checkers []string
	}{
		"a floor above the chosen slots": {func(s *testCluster) { s.write("acceptor1", floor(4)) },
			[]string{BelowFloor}},
		"a floor right after the chosen slots": {func(s *testCluster) {
			s.write("acceptor1", floor(3))
			s.send("acceptor1", paxos.Nack{Promise: ballotOf(1, 1), Floor: 3})
		}, nil},
		"a floor that falls on disk": {
			func(s *testCluster) { s.write("acceptor1", floor(3)); s.write("acceptor1", floor(2)) },
			[]string{BelowFloor}},
		"a floor that falls in a message": {func(s *testCluster) {
			s.write("acceptor1", floor(3))
			s.send("acceptor1", paxos.Nack{Promise: ballotOf(1, 1), Floor: 2})
		}, []string{BelowFloor}},
		"a vote sent below the floor": {func(s *testCluster) {
			s.write("acceptor1", floor(3))
			s.send("acceptor1", learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 2)))
		}, []string{BelowFloor}},
		"a vote in the same turn": {func(s *testCluster) {
			s.turn("acceptor1", []paxos.Record{floor(3)},
				learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 2)))
		}, nil},
		"a vote taken below the floor": {func(s *testCluster) {
			s.write("acceptor3", floor(3))
			s.castVotes(ballotOf(1, 1), 2, commandValue(1, 2), 3)
		}, []string{BelowFloor}},
		"a vote written below the floor": {func(s *testCluster) {
			s.write("acceptor3", floor(3), paxos.AcceptedRecord(accept(ballotOf(1, 1), 1, 2, commandValue(1, 2))))
		}, []string{BelowFloor}},
		"a vote in a page below the floor": {func(s *testCluster) {
			s.write("acceptor1", floor(3))
			s.send("acceptor1", paxos.Voted{Store: storeOf("acceptor1"), First: 1, Next: 3, Floor: 3,
				Votes: learnMessage("acceptor1", ballotOf(1, 1), 2, commandValue(1, 2)).Votes})
		}, []string{BelowFloor}},
		"a floor with a lower promise": {
			func(s *testCluster) { s.write("acceptor1", paxos.FloorRecord{Floor: 2}) },
			[]string{PromiseRegress}},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		c.do(s)
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

func TestFloorCheckIsDeferredInAReplay(t *testing.T) {
	s := newReplayCluster(t)
	s.write("acceptor1", paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)})
	s.wantObjections(BelowFloor)
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 2, 3)
	s.castVotes(ballotOf(1, 1), 2, commandValue(1, 2), 2, 3)
	s.wantObjections()
}

// A learner reports its last two snapshots in a paxos.Kept. Only the previous one counts for truncation.
func TestTruncationNeedsSnapshotsOfEnoughLearners(t *testing.T) {
	for previous, checkers := range map[paxos.Slot][]string{1: {BelowFloor}, 2: nil} {
		s := newBlankCluster(t, Options{Live: true, Snapshots: 2})
		s.makeMembers()
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2), commandValue(1, 3))
		s.send("learner1", paxos.Kept{Store: 1, Last: 3, Previous: 2})
		s.send("learner2", paxos.Kept{Store: 2, Last: 3, Previous: previous})
		s.wantObjections()
		s.write("acceptor1", paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)})
		s.wantObjections(checkers...)
	}
}

func TestHighestSlotMustCoverEveryVote(t *testing.T) {
	for highest, checkers := range map[paxos.Slot][]string{2: nil, 1: {Highest}} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		s.write("acceptor1", paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)})
		s.restart("acceptor1")
		s.send("acceptor1", paxos.HighestIs{Store: storeOf("acceptor1"), Slot: highest})
		s.wantObjections(checkers...)
	}
}
