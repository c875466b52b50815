package acceptor_test

import (
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// historyBy returns a history in which b's leader appended the values of the slots from first up to, but not including,
// next.
func historyBy(b paxos.Ballot, first, next paxos.Slot) *paxos.History {
	return &paxos.History{Next: next, Eras: paxos.ExtendEras(nil, first, b.Author())}
}

// acceptWithAuthor returns an Accept for one slot, whose value names b's leader as its author. All earlier slots are
// chosen.
func acceptWithAuthor(b paxos.Ballot, slot paxos.Slot) paxos.Accept {
	return paxos.Accept{Ballot: b, Chosen: slot,
		Proposals: []paxos.Proposal{{Slot: slot, Value: paxos.Value{Author: b.Author()}}}}
}

func TestHistoryOutlivesRestartAndTruncation(t *testing.T) {
	cfg, b := configOf("a1"), ballot(1, "p1")
	cfg.Snapshots = 1
	a, d := newMemberWith(cfg), disk{identity: identity("a1")}
	wantRecords(t, step(a, "l1", paxos.Highest{History: historyBy(b, 2, 3)}))
	wantRecords(t, step(a, "stranger", paxos.Highest{History: historyBy(b, 2, 3), Keep: true}))
	d.write(step(a, "l1", paxos.Highest{History: historyBy(b, 2, 3), Keep: true}).Persist)
	d.write(step(a, "p1", acceptWithAuthor(b, 9)).Persist)
	other := historyBy(b, 2, 6)
	other.Eras = paxos.ExtendEras(other.Eras, 5, 77)
	for _, d.journal = range [][]paxos.Record{d.journal, reportSnapshots(a, "l1", 9, 9).Persist} {
		again, err := d.start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		out := step(again, "l2", paxos.Highest{History: other, Keep: true})
		wantRecords(t, out)
		if h := onlyMessage(t, out).(paxos.HighestIs).History; !h.Conflicts(other) {
			t.Errorf("after %d records the history is %+v", len(d.journal), h)
		}
	}
}

func TestHistoryIsContradictedOnlyByAChosenValue(t *testing.T) {
	a, b := acceptor.New(configOf("a1"), identity("a1")), ballot(2, "p1")
	ask := paxos.Highest{History: historyBy(ballot(1, "p1"), 2, 100)}
	step(a, "p1", acceptWithAuthor(b, 81))
	if onlyMessage(t, step(a, "l1", ask)).(paxos.HighestIs).Contradicts {
		t.Error("a vote that may have lost contradicts the learner")
	}
	step(a, "p1", paxos.Heartbeat{Ballot: b, Chosen: 82})
	ask.Keep = true
	if out := step(a, "l1", ask); !onlyMessage(t, out).(paxos.HighestIs).Contradicts || len(out.Persist) > 0 {
		t.Errorf("the chosen value does not contradict the learner: %+v", out)
	}
}

// After a recovery from an older state, a leader may know a higher version than the state has.
func TestHistoryThatBeginsAmongALeadersValuesIsKept(t *testing.T) {
	a, b := acceptor.New(configOf("a1"), identity("a1")), ballot(1, "p1")
	step(a, "p1", acceptWithAuthor(b, 8)) // raises the state's version
	step(a, "p1", acceptWithAuthor(b, 9))
	out := step(a, "l1", paxos.Highest{History: historyBy(b, 9, 10), Keep: true})
	if onlyMessage(t, out).(paxos.HighestIs).Contradicts || len(out.Persist) != 1 {
		t.Errorf("the acceptor objects to the only history: %+v", out)
	}
}
