package proposer_test

import (
	"testing"

	"paxos/paxos"
)

func TestHistoryOfAMinorityDoesNotMoveTheLeader(t *testing.T) {
	ours := &paxos.History{Next: 5, Eras: paxos.ExtendEras(nil, 3, 1)}
	lost := paxos.Promise{Chosen: 100, History: &paxos.History{Next: 100, Eras: paxos.ExtendEras(nil, 3, 3)}}
	f := newFixture(t)
	f.campaign()
	f.replyPromise("a3", lost)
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
			t.Errorf("%+v", seen)
		}
	}
}
