package paxos_test

import (
	"fmt"
	"testing"

	"paxos/paxos"
)

// machines returns the set of n machines.
func machines(n int) paxos.Set {
	var disks []paxos.StoreOf
	var learners []paxos.NodeID
	for i := 1; i <= n; i++ {
		name := fmt.Sprint("m", i)
		disks = append(disks, paxos.StoreOf{Acceptor: paxos.NodeOf(name, paxos.AcceptorRole), Store: paxos.StoreID(i)})
		learners = append(learners, paxos.NodeOf(name, paxos.LearnerRole))
	}
	return paxos.NewSet(disks, learners)
}

func TestNodeIDNamesItsMachine(t *testing.T) {
	for id, want := range map[paxos.NodeID]string{"m1-acceptor": "m1", "a-b-client": "a-b", "acceptor1": "",
		"-learner": "", "learner": "", "m1-witness": ""} {
		if got := id.Machine(); got != want {
			t.Errorf("%s is on %q, want %q", id, got, want)
		}
	}
}

// Copies is how many learners must have a snapshot of a slot before the acceptors may truncate it.
func TestCopiesExceedTheToleratedMachineFailures(t *testing.T) {
	for n, want := range map[int]int{1: 1, 2: 2, 3: 2, 4: 2, 5: 3, 7: 4} {
		if set := machines(n); set.Copies() != want {
			t.Errorf("%d machines need %d copies, want %d", n, set.Copies(), want)
		}
	}
	apart := machines(5)
	if apart.Learners = []paxos.NodeID{"l1", "l2", "l3"}; apart.Copies() != 2 {
		t.Errorf("learners on separate hosts need %d copies", apart.Copies())
	}
}

// A change of members is complete once enough different learners have reported a snapshot, each with a Hold command.
func TestChangeToFiveMachinesNeedsThreeSnapshotReports(t *testing.T) {
	c := &paxos.Configuration{Number: 1, At: 5, Since: 5, Set: machines(5),
		Before: &paxos.Configuration{At: 1, Since: 1, Set: machines(3)}}
	m := paxos.Members{Configuration: c}
	for i, learner := range []paxos.NodeID{"m4-learner", "m4-learner", "m2-learner", "m5-learner"} {
		m, _ = m.HoldCopies(paxos.Hold{Base: 5, Learner: learner}, paxos.Position{Slot: 9}, c.Copies())
		if m.Configuration.Complete() != (i == 3) {
			t.Errorf("after report %d: complete is %t, holders are %v", i, m.Configuration.Complete(), m.Holders)
		}
	}
}

// A node adopts another node's finding that a disk is a clone, because the clone may since have written so many records
// that its Life contradicts nothing.
func TestRememberedVerdictOnACloneIsAdopted(t *testing.T) {
	var old, fresh paxos.Lives
	old.Hear("a1", 1, paxos.Life{Starts: 1, Run: 1, Position: 9})
	old.Hear("a1", 1, paxos.Life{Starts: 2, Run: 2, Began: 4, Position: 4})
	for _, remembered := range old.All() {
		fresh.Remember(remembered)
	}
	if fresh.Hear("a1", 1, paxos.Life{Starts: 3, Run: 3, Began: 20, Position: 20}) {
		t.Error("the clone counts again")
	}
}
