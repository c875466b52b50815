package proposer_test

import (
	"testing"

	"paxos/paxos"
)

// After old copies of disks were put back, a3 holds another log than a1 and a2: its values from slot 3 on come from
// another leader (the last argument of ExtendEras).
func TestDiskWithAMinorityHistoryDoesNotCount(t *testing.T) {
	ours := &paxos.History{Next: 5, Eras: paxos.ExtendEras(nil, 3, 1)}
	diverged := paxos.Promise{Chosen: 100, History: &paxos.History{Next: 100, Eras: paxos.ExtendEras(nil, 3, 3)}}
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a3", diverged)
	f.replyPromise("a2", paxos.Promise{Chosen: 5, History: ours})
	if len(takeSent[paxos.Heartbeat](f)) > 0 {
		t.Fatal("two disks with different histories have elected a leader")
	}
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		m := f.surveyReply(id, 0)
		m.History = ours
		f.deliver(id, m)
	}
	for _, seen := range f.p.Status().Acceptors {
		if (seen.Cloned != "") != (seen.Node == "a3") {
			t.Errorf("acceptor status = %+v, want only a3 reported as a clone", seen)
		}
	}
}
