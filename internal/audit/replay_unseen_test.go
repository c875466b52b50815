package audit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/paxos"
)

// A trace is a file in which one process has recorded its writes and messages. These tests remove traces. The judge
// must then report no violation (objection) that the missing processes could explain, and must count in NotJudged what
// it could not check. ballotOf(n, p) is ballot n of proposer p, and commandValue(session, sequence) is a value with one
// command.

// writeCorrectTraces writes the traces of a correct cluster. They include an acceptor that restarts and votes again, a
// learner that installs a snapshot, outcomes, floors and watermarks.
func writeCorrectTraces(t *testing.T) *recorder {
	r := newRecorder(t)
	r.chooseSlots(4)
	for _, id := range []paxos.NodeID{"learner1", "learner2"} {
		r.startProcess(id, 1)
		m := r.writers[id].Machine(&fakeMachine{applied: 1})
		first := 1
		if id == "learner1" {
			r.check(m.Restore(nil)) // the fake's snapshot has slots 1 and 2
			first = 3
		}
		for i := first; i <= 4; i++ {
			_, err := m.Apply(paxos.Entry{Slot: paxos.Slot(i), Ballot: ballotOf(1, 1), Value: commandValue(1, i)})
			r.check(err)
		}
		r.writeTurn(id, nil, paxos.Notify{Applied: 5,
			Outcomes: append(outcomes(1, commandValue(1, 1)), outcomes(4, commandValue(1, 4))...)})
	}
	r.writeTurn(proposer(1), nil, paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 5},
		paxos.Proposed{Placed: []paxos.Placed{{Session: 1, Sequence: 2, Slot: 2}}})
	r.writeTurn("acceptor1", []paxos.Record{paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)}})
	r.startProcess("acceptor1", 2)
	r.check(r.writers["acceptor1"].Found(memberIdentity("acceptor1"),
		[]paxos.Record{paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)},
			paxos.AcceptedRecord{Ballot: ballotOf(1, 1),
				Proposals: []paxos.Proposal{{Slot: 3, Value: commandValue(1, 3)},
					{Slot: 4, Value: commandValue(1, 4)}}}}, ""))
	r.writeTurn("acceptor1", nil, paxos.HighestIs{Store: storeOf("acceptor1"), Slot: 4})
	r.writeTurn(proposer(2), nil, paxos.Prepare{Ballot: ballotOf(2, 2), First: 4},
		accept(ballotOf(2, 2), 4, 4, commandValue(1, 4)))
	for _, id := range []paxos.NodeID{"acceptor1", "acceptor3"} {
		r.writeTurn(id, []paxos.Record{paxos.AcceptedRecord(accept(ballotOf(2, 2), 4, 4, commandValue(1, 4)))},
			paxos.Accepted{Ballot: ballotOf(2, 2), Store: storeOf(id), Slots: []paxos.Slot{4}})
	}
	r.startProcess("acceptor1", 3)
	r.check(r.writers["acceptor1"].Found(memberIdentity("acceptor1"),
		[]paxos.Record{paxos.FloorRecord{Floor: 3, Promise: ballotOf(1, 1)},
			paxos.AcceptedRecord{Ballot: ballotOf(1, 1),
				Proposals: []paxos.Proposal{{Slot: 3, Value: commandValue(1, 3)}}},
			paxos.AcceptedRecord{Ballot: ballotOf(2, 2),
				Proposals: []paxos.Proposal{{Slot: 4, Value: commandValue(1, 4)}}}}, ""))
	return r
}

// The test removes every subset of the traces of a correct cluster. It skips subsets that remove an acceptor's last
// trace but keep an earlier one, because nothing would show that the last process existed.
func TestMissingTracesCauseNoObjection(t *testing.T) {
	r := writeCorrectTraces(t)
	r.replay()
	r.wantObjections()
	paths, err := filepath.Glob(filepath.Join(r.dir, "*.trace"))
	r.check(err)
	last := filepath.Join(r.dir, "acceptor1-0000000000000003.trace")
	for set := 1; set < 1<<len(paths)-1; set++ {
		dir := filepath.Join(t.TempDir(), "traces [1]") // the name must not be taken as a glob pattern
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		present, removed, hasLastTrace := map[string]bool{}, []string{}, false
		for i, path := range paths {
			node, _, _ := strings.Cut(filepath.Base(path), "-")
			if set&(1<<i) != 0 {
				removed = append(removed, filepath.Base(path))
				continue
			}
			present[node] = true
			hasLastTrace = hasLastTrace || path == last
			r.check(os.Link(path, filepath.Join(dir, filepath.Base(path))))
		}
		if present["acceptor1"] && !hasLastTrace {
			continue
		}
		got, err := ReadDir(dir)
		r.check(err)
		if list := got.Objections(); len(list) > 0 {
			t.Fatalf("without %v: %v", removed, list)
		}
		unseen := map[string]bool{}
		for _, u := range got.Unseen() {
			unseen[string(u.Node)] = true
		}
		for _, id := range []string{"acceptor1", "acceptor2", "acceptor3", "learner1", "learner2"} {
			if unseen[id] == present[id] {
				t.Errorf("without %v: %s listed as missing = %v, want the opposite", removed, id, unseen[id])
			}
		}
		if detectable := present["acceptor2"] && !present["proposer1"]; detectable && !unseen["proposer1"] ||
			present["proposer1"] && unseen["proposer1"] {
			t.Errorf("without %v: proposer1 listed as missing = %v, want the opposite", removed, unseen["proposer1"])
		}
	}
}

func TestViolationsAreFoundWithoutOneAcceptorsTrace(t *testing.T) {
	for name, c := range map[string]struct {
		do       func(*recorder)
		checkers []string
		left     NotJudged
	}{
		"nothing wrong": {func(*recorder) {}, nil, NotJudged{Slots: 2, Watermark: 1}},
		"a value without any traced vote": {func(r *recorder) {
			r.startProcess("learner2", 2)
			m := r.writers["learner2"].Machine(&fakeMachine{applied: 3})
			_, err := m.Apply(paxos.Entry{Slot: 3, Ballot: ballotOf(1, 1), Value: commandValue(1, 9)})
			r.check(err)
			r.writeTurn("learner2", nil)
		}, []string{AppliedChosen}, NotJudged{Slots: 2, Watermark: 1}},
		"a watermark above the log": {func(r *recorder) {
			r.writeTurn(proposer(1), nil,
				paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 90})
		}, []string{Watermark}, NotJudged{Slots: 2}},
	} {
		r := newRecorder(t)
		r.chooseSlots(2)
		r.startProcess("learner1", 1)
		m := r.writers["learner1"].Machine(&fakeMachine{applied: 1})
		for i := 1; i <= 2; i++ {
			_, err := m.Apply(paxos.Entry{Slot: paxos.Slot(i), Ballot: ballotOf(1, 1), Value: commandValue(1, i)})
			r.check(err)
		}
		r.writeTurn("learner1", nil)
		r.writeTurn(proposer(1), nil, paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 3})
		c.do(r)
		r.check(os.Remove(filepath.Join(r.dir, "acceptor1-0000000000000001.trace")))
		got := r.replay()
		t.Log(name)
		r.wantObjections(c.checkers...)
		if unchecked := got.NotJudged(); unchecked != c.left {
			t.Errorf("%s: NotJudged() = %+v, want %+v", name, unchecked, c.left)
		}
	}
}

func TestProposerWithoutATraceIsListedWithItsBallots(t *testing.T) {
	r := newRecorder(t)
	r.chooseSlots(1)
	r.writeTurn("acceptor1", []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(2, 1, 7)}})
	r.writeTurn("acceptor2", []paxos.Record{paxos.PromisedRecord{Ballot: ballotOf(3, 2)}})
	want := []Unseen{{Node: proposer(1), Role: paxos.ProposerRole, Ballots: []paxos.Ballot{ballotOf(2, 1, 7)}},
		{Node: proposer(2), Role: paxos.ProposerRole, Ballots: []paxos.Ballot{ballotOf(3, 2)}},
		{Node: "learner1", Role: paxos.LearnerRole}, {Node: "learner2", Role: paxos.LearnerRole}}
	if got := r.replay().Unseen(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("Unseen() = %v, want %v", got, want)
	}
}

func TestLostDiskOfAMemberIsCounted(t *testing.T) {
	for name, c := range map[string]struct {
		id   paxos.Identity
		mute string
		lost int64
	}{
		"its own":   {memberIdentity("acceptor1"), "", 0},
		"blank":     {paxos.Identity{}, "", 1},
		"mute":      {memberIdentity("acceptor1"), "damaged at byte 7", 1},
		"another's": {memberIdentity("acceptor2"), "", 1},
	} {
		s := newReplayCluster(t)
		if got := s.Counts().Lost; got != 0 {
			t.Fatalf("%d disks count as lost at the start", got)
		}
		s.restart("acceptor1")
		s.Found("acceptor1", 2, c.id, nil, c.mute)
		if got := s.Counts().Lost; got != c.lost || len(s.Objections()) > 0 {
			t.Errorf("%s: %d disks are lost, want %d: %v", name, got, c.lost, s.Objections())
		}
	}
}

// acceptor1's second process voted in slot 1 and truncated it, and the trace of that process is missing.
func TestTruncationInAMissingTraceCausesNoObjection(t *testing.T) {
	for floor, checkers := range map[paxos.Slot][]string{2: nil, 1: {AppliedChosen}} {
		r := newRecorder(t)
		a := accept(ballotOf(1, 1), 1, 1, commandValue(1, 1))
		r.writeTurn(proposer(1), nil, paxos.Prepare{Ballot: ballotOf(1, 1), First: 1}, a)
		r.writeTurn("acceptor2", []paxos.Record{paxos.AcceptedRecord(a)},
			paxos.Accepted{Ballot: ballotOf(1, 1), Store: storeOf("acceptor2"), Slots: []paxos.Slot{1}})
		r.startProcess("acceptor1", 3)
		r.check(r.writers["acceptor1"].Found(memberIdentity("acceptor1"),
			[]paxos.Record{paxos.FloorRecord{Floor: floor, Promise: ballotOf(1, 1)}}, ""))
		r.startProcess("learner1", 1)
		_, err := r.writers["learner1"].Machine(&fakeMachine{applied: 1}).Apply(paxos.Entry{Slot: 1,
			Ballot: ballotOf(1, 1), Value: commandValue(1, 1)})
		r.check(err)
		r.writeTurn("learner1", nil)
		r.replay()
		r.wantObjections(checkers...)
	}
}

func TestOutcomeFromAnUnseenSlotIsAccepted(t *testing.T) {
	two := testSeeds().Acceptors[:2]
	for _, c := range []struct {
		absent   []paxos.NodeID
		checkers []string
	}{{two, nil}, {nil, []string{SameOutcome, AppliedChosen, Watermark}}} {
		s := newBlankCluster(t, Options{Absent: c.absent})
		v := commandValue(1, 1)
		s.Installed("learner1", 1, 5)
		s.Applied("learner1", 1, paxos.Entry{Slot: 5, Ballot: ballotOf(1, 1), Value: v}, outcomes(2, v))
		// The watermark is far too high to check the slots one by one.
		s.send(proposer(1), paxos.Heartbeat{Ballot: ballotOf(1, 1), Chosen: 1 << 60})
		s.wantObjections(c.checkers...)
		if unchecked := s.NotJudged(); (unchecked == NotJudged{Slots: 1, Watermark: 1}) != (c.absent != nil) {
			t.Errorf("without the traces of %v, NotJudged() = %+v", c.absent, unchecked)
		}
	}
}
