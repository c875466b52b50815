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
// A live judge sees events in their real order. A replay judge sees each process separately, and defers some checks.

func TestCorrectClusterPasses(t *testing.T) {
	for _, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t)} {
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2), paxos.Value{})
		// A second leader finds these votes, proposes their values again, and adds a value in slot 4.
		s.send(proposer(2), paxos.Prepare{Ballot: ballotOf(2, 2), First: 1})
		for _, n := range []int{2, 3} {
			p := paxos.Promise{Ballot: ballotOf(2, 2), Store: storeOf(acceptorN(n)), First: 1, Next: 1, Floor: 1,
				Chosen: 1}
			if n == 2 {
				p.Next = 4
				p.Entries = []paxos.Entry{{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)},
					{Slot: 2, Ballot: ballotOf(1, 1), Value: commandValue(1, 2)}, {Slot: 3, Ballot: ballotOf(1, 1)}}
			}
			s.turn(acceptorN(n), []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(2, 2)}}, p)
		}
		for slot, v := range []paxos.Value{commandValue(1, 1), commandValue(1, 2), {}, commandValue(1, 4)} {
			s.propose(ballotOf(2, 2), paxos.Slot(slot+1), v)
			s.castVotes(ballotOf(2, 2), paxos.Slot(slot+1), v, 2, 3)
		}
		for _, id := range []paxos.NodeID{"learner1", "learner2"} {
			s.apply(id, 1, ballotOf(1, 1), commandValue(1, 1))
			s.apply(id, 2, ballotOf(2, 2), commandValue(1, 2))
			s.send(id, paxos.Notify{Applied: 3, Outcomes: outcomes(1, commandValue(1, 1))},
				paxos.StateIs{Slot: 2, Digest: paxos.Digest{9}})
		}
		s.send(proposer(2), paxos.Proposed{Placed: []paxos.Placed{{Session: 1, Sequence: 4, Slot: 4}}},
			paxos.Heartbeat{Ballot: ballotOf(2, 2), Chosen: 5})
		s.wantObjections()
		if got, ok := s.Chosen(4); !ok || got.Commands[0].Sequence != 4 || s.ChosenBelow() != 5 {
			t.Errorf("slot 4 has %v, chosen below %d", got, s.ChosenBelow())
		}
		want := Counts{Processes: 7, Records: 22, Envelopes: s.Counts().Envelopes, Promises: 5, Votes: 14, Proposals: 7, Elections: 2, Ballots: 2, Chosen: 4, Noops: 1,
			Commands: 3, Pages: 5, Applied: 4, Outcomes: 2, Placements: 3, States: 2}
		if s.Counts() != want {
			t.Errorf("counts are %+v, want %+v", s.Counts(), want)
		}
	}
}

func TestSlotMustNotHaveTwoChosenValues(t *testing.T) {
	for _, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t)} {
		s.elect(ballotOf(1, 1), 1, 1, 2, 3)
		s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
		s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 1)
		s.elect(ballotOf(2, 2), 1, 2, 3)
		s.propose(ballotOf(2, 2), 1, commandValue(1, 2))
		s.castVotes(ballotOf(2, 2), 1, commandValue(1, 2), 2, 3)
		s.wantObjections()
		// acceptor2 votes under a ballot lower than its promise.
		s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 2)
		s.wantObjections(OneValuePerSlot, PromiseRegress, SafeProposal)
	}
}

func TestEqualVotesUnderTwoBallotsChooseNothing(t *testing.T) {
	s := newLiveCluster(t)
	s.elect(ballotOf(1, 1), 1, 1, 2, 3)
	s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 1)
	s.elect(ballotOf(2, 2), 1, 2, 3)
	s.propose(ballotOf(2, 2), 1, commandValue(1, 1))
	s.castVotes(ballotOf(2, 2), 1, commandValue(1, 1), 2)
	s.castVotes(ballotOf(2, 2), 1, commandValue(1, 1), 2)
	if _, ok := s.Chosen(1); ok || s.ChosenBelow() != 1 {
		t.Error("one vote each under two ballots made a value chosen")
	}
}

func TestBallotMustNotHaveTwoValuesInASlot(t *testing.T) {
	s := newLiveCluster(t)
	s.elect(ballotOf(1, 1), 1, 1, 2, 3)
	s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
	s.propose(ballotOf(1, 1), 1, commandValue(1, 2))
	s.wantObjections(OneValuePerBallot)

	s = newReplayCluster(t)
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 1)
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 2), 3)
	s.wantObjections(OneValuePerBallot)
}

func TestBallotMustNotBeUsedByTwoProcesses(t *testing.T) {
	s := newLiveCluster(t)
	s.send(proposer(1), paxos.Prepare{Ballot: ballotOf(1, 1), First: 1})
	s.restart(proposer(1))
	s.wantObjections()
	s.send(proposer(1), paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 1})
	s.wantObjections(OneStartPerBallot)
}

func TestProposerMustUseItsOwnBallots(t *testing.T) {
	s := newLiveCluster(t)
	s.send(proposer(1), paxos.Prepare{Ballot: ballotOf(1, 2), First: 1})
	s.wantObjections(OneStartPerBallot)
}

func TestBallotsOfAProcessMustNotDecrease(t *testing.T) {
	s := newLiveCluster(t)
	s.send(proposer(1), paxos.Prepare{Ballot: ballotOf(2, 1), First: 1},
		paxos.Prepare{Ballot: ballotOf(2, 1), First: 3})
	s.wantObjections()
	s.send(proposer(1), paxos.Prepare{Ballot: ballotOf(1, 1), First: 1})
	s.wantObjections(OneStartPerBallot)
}

func TestProposalMustFollowTheValueRule(t *testing.T) {
	for name, c := range map[string]struct {
		promised []int
		value    paxos.Value
		safe     bool
	}{
		"the reported value":                 {[]int{1, 2}, commandValue(1, 1), true},
		"another than the reported one":      {[]int{1, 2}, commandValue(1, 2), false},
		"any value, if no vote is reported":  {[]int{2, 3}, commandValue(1, 2), true},
		"the voted value, with all promises": {[]int{1, 2, 3}, commandValue(1, 1), true},
		"any value, if a quorum has no vote": {[]int{1, 2, 3}, commandValue(1, 2), true},
		"nothing is safe without a quorum":   {[]int{3}, commandValue(1, 2), false},
	} {
		s := newLiveCluster(t)
		s.elect(ballotOf(1, 1), 1, 1, 2, 3)
		s.propose(ballotOf(1, 1), 1, commandValue(1, 1))
		s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 1)
		s.send(proposer(2), paxos.Prepare{Ballot: ballotOf(2, 2), First: 1})
		for _, n := range c.promised {
			s.write(acceptorN(n), paxos.PromisedRecord{Ballot: ballotOf(2, 2)})
		}
		s.propose(ballotOf(2, 2), 1, c.value)
		if got := len(s.Objections()) == 0; got != c.safe {
			t.Errorf("%s: objections = %v, want safe = %v", name, s.Objections(), c.safe)
		}
		if !c.safe {
			s.wantObjections(SafeProposal)
		}
	}
}

// Of five acceptors, two vote for value 1 under ballot 1, and one for value 2 under ballot 2. Ballot 3 must propose
// value 2 (docs/design/protocol.md, The value rule).
func TestProposalMustUseTheValueOfTheHighestBallot(t *testing.T) {
	for value, safe := range map[int]bool{1: false, 2: true} {
		c := paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3", "a4", "a5"}}
		j := NewWith(c, Options{Live: true})
		var disks []paxos.StoreOf
		for _, id := range c.Acceptors {
			disks = append(disks, paxos.StoreOf{Acceptor: id, Store: 1})
		}
		for _, id := range c.Acceptors {
			member := paxos.Identity{Standing: paxos.Member, Node: id, Store: 1, Config: c, Stores: disks}
			j.Turned(id, 1, []paxos.Record{paxos.IdentityRecord{Identity: member}}, nil)
		}
		vote := func(n int, ballot paxos.Ballot, v paxos.Value) {
			j.Turned(c.Acceptors[n-1], 1, []paxos.Record{paxos.AcceptedRecord(accept(ballot, 1, 1, v))}, nil)
		}
		propose := func(ballot paxos.Ballot, v paxos.Value) {
			j.Sent(ballot.Proposer, 1, []paxos.Envelope{{From: ballot.Proposer, Message: accept(ballot, 1, 1, v)}})
		}
		promise := func(ballot paxos.Ballot, ns ...int) {
			for _, n := range ns {
				j.Wrote(c.Acceptors[n-1], 1, []paxos.Record{paxos.PromisedRecord{Ballot: ballot}})
			}
		}
		promise(ballotOf(1, 1), 1, 2, 3)
		propose(ballotOf(1, 1), commandValue(1, 1))
		vote(1, ballotOf(1, 1), commandValue(1, 1))
		vote(2, ballotOf(1, 1), commandValue(1, 1))
		promise(ballotOf(2, 2), 3, 4, 5)
		propose(ballotOf(2, 2), commandValue(1, 2))
		vote(3, ballotOf(2, 2), commandValue(1, 2))
		promise(ballotOf(3, 3), 1, 2, 3)
		propose(ballotOf(3, 3), commandValue(1, value))
		if got := len(j.Objections()) == 0; got != safe {
			t.Errorf("value %d: objections = %v, want safe = %v", value, j.Objections(), safe)
		}
	}
}

func TestHigherBallotMustProposeTheChosenValue(t *testing.T) {
	s := newReplayCluster(t)
	s.castVotes(ballotOf(3, 3), 1, commandValue(1, 3), 1, 2)
	s.propose(ballotOf(2, 2), 1, commandValue(1, 2))
	s.wantObjections() // a lower ballot may propose any value
	s.propose(ballotOf(4, 4), 1, commandValue(1, 2))
	s.wantObjections(SafeProposal)

	s = newReplayCluster(t)
	s.propose(ballotOf(4, 4), 1, commandValue(1, 2))
	s.castVotes(ballotOf(3, 3), 1, commandValue(1, 3), 1, 2)
	s.wantObjections(SafeProposal)
}

func TestVoteNeedsAProposal(t *testing.T) {
	s := newLiveCluster(t)
	s.elect(ballotOf(1, 1), 1, 1, 2, 3)
	s.castVotes(ballotOf(1, 1), 1, commandValue(1, 1), 1)
	s.wantObjections(SafeProposal)
}
