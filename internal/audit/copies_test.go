package audit

import (
	"fmt"
	"testing"

	"paxos/paxos"
)

// requiredCopies is how many learners must hold a snapshot before the log is truncated. m0-learner shares a machine
// with m0-acceptor, and so fails with it. other0-learner does not.
func TestCopiesAreOneMoreThanTheMachinesThatMayFail(t *testing.T) {
	for _, c := range []struct {
		learner     string
		nodes, want int
	}{{"m%d-learner", 1, 1}, {"m%d-learner", 3, 2}, {"m%d-learner", 5, 3}, {"other%d-learner", 5, 2}} {
		var seeds paxos.Seeds
		var disks []paxos.StoreOf
		for i := range c.nodes {
			seeds.Acceptors = append(seeds.Acceptors, paxos.NodeID(fmt.Sprintf("m%d-acceptor", i)))
			seeds.Learners = append(seeds.Learners, paxos.NodeID(fmt.Sprintf(c.learner, i)))
			disks = append(disks, paxos.StoreOf{Acceptor: seeds.Acceptors[i], Store: 1})
		}
		for _, known := range []*paxos.Configuration{nil, paxos.First(disks, seeds.Learners)} {
			if got := NewWith(seeds, Options{}).requiredCopies(2, known); got != c.want {
				t.Errorf("%v need %d copies, want %d", seeds.Learners, got, c.want)
			}
		}
	}
}
