package proposer_test

import (
	"testing"

	"paxos/paxos"
)

func TestHistoryOfAMinorityDoesNotMoveTheLeader(t *testing.T) {
	ours := &paxos.History{Next: 5, Eras: paxos.ExtendEras(nil, 3, 1)}
	lost := paxos.Promise{Chosen: 100, History: &paxos.History{Next: 100, Eras: paxos.ExtendEras(nil, 3, 3)}}
	l := newLab(t)
	l.campaign()
	l.promise("a3", lost)
	l.promise("a2", paxos.Promise{Chosen: 5, History: ours})
	if len(sentOf[paxos.Heartbeat](l)) > 0 {
		t.Fatal("two disks with different histories have elected a leader")
	}
	for _, id := range []paxos.NodeID{"a1", "a2"} {
		m := l.surveyed(id, 0)
		m.History = ours
		l.from(id, m)
	}
	for _, seen := range l.p.Status().Acceptors {
		if (seen.Cloned != "") != (seen.Node == "a3") {
			t.Errorf("%+v", seen)
		}
	}
}
