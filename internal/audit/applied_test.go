package audit

import (
	"fmt"
	"testing"

	"paxos/paxos"
)

// The test cluster reports what nodes write and send to a Judge. wantObjections names the rules (checkers) that must
// have been violated so far; without arguments it expects none. ballotOf(n, p) is ballot n of proposer p, and
// commandValue(session, sequence) is a value with one command. The last arguments of elect, promise and castVotes are
// the numbers of the acceptors that take part.
//
// A live judge sees events in their real order. A replay judge sees each process separately, and defers some checks.

func TestLearnerMustApplyEachSlotOnceAndInOrder(t *testing.T) {
	for order, checkers := range map[[3]paxos.Slot][]string{
		{1, 2, 3}: nil, {1, 3, 2}: {AppliedChosen}, {1, 1, 2}: {AppliedChosen}, {2, 3, 3}: {AppliedChosen},
	} {
		for _, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t)} {
			s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2), commandValue(1, 3))
			for _, slot := range order {
				s.apply("learner1", slot, ballotOf(1, 1), commandValue(1, int(slot)))
			}
			t.Log(order)
			s.wantObjections(checkers...)
		}
	}
}

func TestLearnerMustApplyOnlyChosenValues(t *testing.T) {
	for name, c := range map[string]struct {
		slot     paxos.Slot
		ballot   paxos.Ballot
		value    paxos.Value
		checkers []string
	}{
		"the chosen value":           {1, ballotOf(1, 1), commandValue(1, 1), nil},
		"another value":              {1, ballotOf(1, 1), commandValue(1, 2), []string{AppliedChosen}},
		"under a ballot of one vote": {1, ballotOf(2, 2), commandValue(1, 1), []string{AppliedChosen}},
		"what is not chosen":         {2, ballotOf(2, 2), commandValue(1, 2), []string{AppliedChosen}},
	} {
		for i, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t), newReplayCluster(t)} {
			if i == 2 { // apply the value before the judge sees that it is chosen
				s.Installed("learner1", 1, c.slot)
				s.apply("learner1", c.slot, c.ballot, c.value)
			}
			s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
			s.elect(ballotOf(2, 2), 2, 2, 3)
			s.propose(ballotOf(2, 2), 1, commandValue(1, 1))
			s.castVotes(ballotOf(2, 2), 1, commandValue(1, 1), 3)
			s.propose(ballotOf(2, 2), 2, commandValue(1, 2))
			s.castVotes(ballotOf(2, 2), 2, commandValue(1, 2), 3)
			s.wantObjections(map[bool][]string{true: c.checkers}[i == 2]...) // none, unless already applied
			if i < 2 {
				s.Installed("learner1", 1, c.slot)
				s.apply("learner1", c.slot, c.ballot, c.value)
			}
			t.Log(name, i)
			s.wantObjections(c.checkers...)
		}
	}
}

func TestLearnersMustAgreeBeforeVotesAreSeen(t *testing.T) {
	s := newReplayCluster(t)
	s.apply("learner1", 1, ballotOf(1, 1), commandValue(1, 1))
	s.apply("learner2", 1, ballotOf(1, 1), commandValue(1, 2))
	if list := s.Objections(); len(list) == 0 || list[0].Node != "learner2" || list[0].Checker != AppliedChosen {
		t.Errorf("objections = %v, want applied-chosen against learner2 first", list)
	}
}

func TestInstalledStateMustBeChosenAndNotOlder(t *testing.T) {
	s := newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2), commandValue(1, 3))
	s.Installed("learner1", 1, 3)
	s.apply("learner1", 3, ballotOf(1, 1), commandValue(1, 3))
	s.wantObjections()
	s.Installed("learner1", 1, 2)
	s.wantObjections(AppliedChosen)

	s = newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.Installed("learner1", 1, 3)
	s.wantObjections(AppliedChosen)
}

func TestLearnersMustAgreeOnOutcomes(t *testing.T) {
	for name, change := range map[string]func(*paxos.Outcome){
		"":                func(*paxos.Outcome) {},
		"another verdict": func(o *paxos.Outcome) { o.Verdict = paxos.Late },
		"another result":  func(o *paxos.Outcome) { o.Result = []byte("no") },
		"another place":   func(o *paxos.Outcome) { o.Position++ },
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
		s.apply("learner1", 1, ballotOf(1, 1), commandValue(1, 1))
		list := outcomes(1, commandValue(1, 1))
		change(&list[0])
		s.Applied("learner2", 1, paxos.Entry{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)}, list)
		t.Log(name)
		if name == "" {
			s.wantObjections()
		} else {
			s.wantObjections(SameOutcome)
		}
	}
}

func TestEachCommandMustHaveAnOutcome(t *testing.T) {
	s := newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.Applied("learner1", 1, paxos.Entry{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)}, nil)
	s.wantObjections(SameOutcome)
}

// Slot 1 holds the command keyed, and slot 2 holds second. The outcome of second claims that it took effect in slot at.
// The invalid verdict 99 marks the case in which the outcome belongs to another command.
func TestCommandMustTakeEffectOnce(t *testing.T) {
	keyed := commandValue(2, 1)
	keyed.Commands[0].Key = "k"
	copied := commandValue(2, 2)
	copied.Commands[0].Key = "k"
	for name, c := range map[string]struct {
		second   paxos.Value
		verdict  paxos.Verdict
		at       paxos.Slot
		checkers []string
	}{
		"a copy gets the first one's answer": {keyed, paxos.Applied, 1, nil},
		"a copy takes effect again":          {keyed, paxos.Applied, 2, []string{SameOutcome}},
		"a copy is refused":                  {keyed, paxos.Confirmed, 2, nil},
		"another sequence, the same key":     {copied, paxos.Applied, 1, nil},
		"another command in the first slot":  {commandValue(2, 2), paxos.Applied, 1, []string{SameOutcome}},
		"another command in its own place":   {commandValue(2, 2), paxos.Applied, 2, nil},
		"another command in a later slot":    {commandValue(2, 2), paxos.Applied, 3, []string{SameOutcome}},
		"a command without a session":        {commandValue(0, 1), paxos.Applied, 2, nil},
		"another command's outcome":          {keyed, 99, 1, []string{SameOutcome}},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), keyed, c.second, c.second)
		s.apply("learner1", 1, ballotOf(1, 1), keyed)
		list := outcomes(c.at, c.second)
		if list[0].Verdict = c.verdict; c.verdict == 99 {
			list[0].Verdict, list[0].Sequence = paxos.Applied, 77
		}
		s.Applied("learner1", 1, paxos.Entry{Slot: 2, Ballot: ballotOf(1, 1), Value: c.second}, list)
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

func TestLeaderMustAcknowledgeOnlyChosenCommands(t *testing.T) {
	for name, c := range map[string]struct {
		placed   paxos.Placed
		checkers []string
	}{
		"where it is":               {paxos.Placed{Session: 1, Sequence: 2, Slot: 2}, nil},
		"in another slot":           {paxos.Placed{Session: 1, Sequence: 2, Slot: 1}, []string{Acknowledged}},
		"at another position":       {paxos.Placed{Session: 1, Sequence: 2, Slot: 2, Position: 1}, []string{Acknowledged}},
		"where nothing is chosen":   {paxos.Placed{Session: 1, Sequence: 3, Slot: 3}, []string{Acknowledged}},
		"where nothing is proposed": {paxos.Placed{Session: 1, Sequence: 3, Slot: 900}, []string{Acknowledged}},
	} {
		for i, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t)} {
			if i == 1 { // a replay may see the acknowledgement before the votes
				s.send(proposer(1), paxos.Proposed{Placed: []paxos.Placed{c.placed}})
			}
			s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
			s.propose(ballotOf(1, 1), 3, commandValue(1, 3))
			s.castVotes(ballotOf(1, 1), 3, commandValue(1, 3), 1)
			if i == 0 {
				s.send(proposer(1), paxos.Proposed{Placed: []paxos.Placed{c.placed}})
			}
			t.Log(name)
			s.wantObjections(c.checkers...)
		}
	}
}

func TestLearnerMustReportTheOutcomesOfItsStateMachine(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*paxos.Outcome)
		checkers []string
	}{
		"the outcome":    {func(*paxos.Outcome) {}, nil},
		"another place":  {func(o *paxos.Outcome) { o.Slot = 2 }, []string{Acknowledged}},
		"another result": {func(o *paxos.Outcome) { o.Result = []byte("no") }, []string{Acknowledged}},
		"never applied":  {func(o *paxos.Outcome) { o.Sequence = 9 }, []string{Acknowledged}},
		"a refusal":      {func(o *paxos.Outcome) { o.Verdict = paxos.Expired }, nil},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
		s.apply("learner1", 1, ballotOf(1, 1), commandValue(1, 1))
		list := outcomes(1, commandValue(1, 1))
		c.change(&list[0])
		s.send("learner1", paxos.Notify{Applied: 2, Outcomes: list})
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

func TestStatesAreEqualAtEqualSlots(t *testing.T) {
	for _, m := range []paxos.Message{paxos.StateIs{Slot: 1, Digest: paxos.Digest{2}}, paxos.SnapshotPart{Slot: 1, Digest: paxos.Digest{2}, Size: 5}} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		s.send("learner1", paxos.StateIs{Slot: 1, Digest: paxos.Digest{1}}, paxos.SnapshotPart{})
		s.send("learner2", paxos.StateIs{Slot: 2, Digest: paxos.Digest{3}},
			paxos.StateIs{Slot: 1, Digest: paxos.Digest{1}})
		s.wantObjections()
		s.send("learner2", m)
		s.wantObjections(StateDigests)
	}
}

// A root is the snapshot file of a learner whose values are on disk. Its header ends in "root". Its digest covers that
// learner's file, not the state.
func TestRootFilesOfEqualStatesMayHaveDifferentDigests(t *testing.T) {
	s := newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.send("learner1", paxos.StateIs{Slot: 1, Digest: paxos.Digest{1}},
		paxos.SnapshotPart{Slot: 1, Digest: paxos.Digest{2}, Bytes: append(make([]byte, 72), "root\x01"...)},
		paxos.SnapshotPart{Slot: 1, Digest: paxos.Digest{2}, Offset: 77})
	s.wantObjections()
}

func TestWatermarkMustNotExceedChosenSlots(t *testing.T) {
	for by, message := range map[paxos.NodeID]func(paxos.Slot) paxos.Message{
		"proposer1": func(w paxos.Slot) paxos.Message { return accept(ballotOf(1, 1), w, 2, commandValue(1, 2)) },
		"proposer2": func(w paxos.Slot) paxos.Message { return paxos.Heartbeat{Ballot: ballotOf(2, 2), Chosen: w} },
		"learner1":  func(w paxos.Slot) paxos.Message { return paxos.Notify{Applied: w} },
		"learner2":  func(w paxos.Slot) paxos.Message { return paxos.Chosen{First: 1, Watermark: w} },
		"learner3":  func(w paxos.Slot) paxos.Message { return paxos.StateIs{Slot: w - 1, Digest: paxos.Digest{1}} },
		"learner4":  func(w paxos.Slot) paxos.Message { return paxos.Kept{Store: 1, Last: w - 1} },
		"acceptor1": func(w paxos.Slot) paxos.Message {
			return paxos.Surveyed{Standing: paxos.Member, Store: storeOf("acceptor1"),
				Stores: memberIdentity("acceptor1").Stores, Promise: ballotOf(1, 1), Chosen: w, Floor: 1}
		},
	} {
		for _, s := range []*testCluster{newLiveCluster(t), newReplayCluster(t)} {
			s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
			s.send(by, message(2))
			s.wantObjections()
			s.send(by, message(3))
			t.Log(by)
			s.wantObjections(Watermark)
		}
	}
}

func TestChosenPageMustMatchTheLog(t *testing.T) {
	one, two := paxos.Entry{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)},
		paxos.Entry{Slot: 2, Ballot: ballotOf(1, 1), Value: commandValue(1, 2)}
	other := one
	other.Value = commandValue(1, 2)
	for name, c := range map[string]struct {
		entries  []paxos.Entry
		checkers []string
	}{
		"in order":      {[]paxos.Entry{one, two}, nil},
		"with a gap":    {[]paxos.Entry{two}, []string{AppliedChosen}},
		"not chosen":    {[]paxos.Entry{other}, []string{AppliedChosen}},
		"nothing in it": {nil, nil},
	} {
		s := newLiveCluster(t)
		s.chooseValues(ballotOf(1, 1), commandValue(1, 1), commandValue(1, 2))
		s.send("learner1", paxos.Chosen{First: 1, Watermark: 3, Floor: 1, Entries: c.entries})
		t.Log(name)
		s.wantObjections(c.checkers...)
	}
}

func TestChosenPageMustNotHoldUnchosenValues(t *testing.T) {
	page := paxos.Chosen{First: 1, Watermark: 2, Floor: 1,
		Entries: []paxos.Entry{{Slot: 1, Ballot: ballotOf(1, 1), Value: commandValue(1, 1)}}}
	s := newLiveCluster(t)
	s.send("learner1", page)
	s.wantObjections(Watermark, AppliedChosen)

	s = newReplayCluster(t)
	s.send("learner1", page)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.wantObjections()

	s = newReplayCluster(t)
	s.apply("learner2", 1, ballotOf(1, 1), commandValue(1, 1))
	page.Entries[0].Value = commandValue(1, 2)
	s.send("learner1", page)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.wantObjections(AppliedChosen)
}

func TestObjectionsAreKeptUpToALimit(t *testing.T) {
	s := newLiveCluster(t)
	for range 250 {
		s.send("learner1", paxos.HighestIs{Store: 1})
	}
	if got := s.Objections(); len(got) != keptObjections || s.Counts().Objections != 250 {
		t.Errorf("%d objections are kept of %d, want 100 of 250", len(got), s.Counts().Objections)
	}
}

func TestObjectionPrintsAsASentence(t *testing.T) {
	s := newLiveCluster(t)
	s.chooseValues(ballotOf(1, 1), commandValue(1, 1))
	s.apply("learner1", 1, ballotOf(1, 1), commandValue(1, 2))
	want := fmt.Sprintf("applied-chosen: slot 1: learner1 has %v as chosen, but %v is chosen",
		commandValue(1, 2).Digest(), commandValue(1, 1).Digest())
	if got := s.Objections()[0].String(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
