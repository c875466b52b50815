package acceptor_test

import (
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// A history identifies a log by which leader appended each run of slots. Such a run is an era, and its author is a hash
// of the leader's ballot. A learner sends its history with each read query (paxos.Highest), and sets Keep to ask the
// acceptor to store it. The reply says whether the acceptor's votes contradict that history.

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
	// Nothing is stored without Keep, or for a sender that is not a learner of the cluster.
	wantRecords(t, step(a, "l1", paxos.Highest{History: historyBy(b, 2, 3)}))
	wantRecords(t, step(a, "stranger", paxos.Highest{History: historyBy(b, 2, 3), Keep: true}))
	d.write(step(a, "l1", paxos.Highest{History: historyBy(b, 2, 3), Keep: true}).Persist)
	d.write(step(a, "p1", acceptWithAuthor(b, 9)).Persist)
	conflicting := historyBy(b, 2, 6)
	conflicting.Eras = paxos.ExtendEras(conflicting.Eras, 5, 77)
	// Restart from the whole journal, and then from only the record that truncation writes.
	for _, d.journal = range [][]paxos.Record{d.journal, reportSnapshots(a, "l1", 9, 9).Persist} {
		restarted, err := d.start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		out := step(restarted, "l2", paxos.Highest{History: conflicting, Keep: true})
		wantRecords(t, out)
		if h := onlyMessage(t, out).(paxos.HighestIs).History; !h.Conflicts(conflicting) {
			t.Errorf("after replaying %d records: history = %+v, want the stored one", len(d.journal), h)
		}
	}
}

func TestHistoryIsContradictedOnlyByAChosenValue(t *testing.T) {
	a, b := acceptor.New(configOf("a1"), identity("a1")), ballot(2, "p1")
	query := paxos.Highest{History: historyBy(ballot(1, "p1"), 2, 100)}
	step(a, "p1", acceptWithAuthor(b, 81))
	if onlyMessage(t, step(a, "l1", query)).(paxos.HighestIs).Contradicts {
		t.Error("a vote that is not known to be chosen contradicts the learner's history")
	}
	step(a, "p1", paxos.Heartbeat{Ballot: b, Chosen: 82})
	query.Keep = true
	if out := step(a, "l1", query); !onlyMessage(t, out).(paxos.HighestIs).Contradicts || len(out.Persist) > 0 {
		t.Errorf("the chosen value does not contradict the learner: %+v", out)
	}
}

// A state records authors only from a certain cluster version on. After a recovery from an older state, the leader may
// already put authors in its values, so the learner's history begins later than the leader's first value.
func TestHistoryMayBeginAfterALeadersFirstValue(t *testing.T) {
	a, b := acceptor.New(configOf("a1"), identity("a1")), ballot(1, "p1")
	step(a, "p1", acceptWithAuthor(b, 8)) // stands for the slot that raises the cluster version
	step(a, "p1", acceptWithAuthor(b, 9))
	out := step(a, "l1", paxos.Highest{History: historyBy(b, 9, 10), Keep: true})
	if onlyMessage(t, out).(paxos.HighestIs).Contradicts || len(out.Persist) != 1 {
		t.Errorf("got %+v, want the history stored and not contradicted", out)
	}
}
