package acceptor_test

import (
	"fmt"
	"testing"

	"paxos/acceptor"
	"paxos/paxos"
)

// newMachineAcceptor returns the acceptor of machine m1, in a cluster of five machines.
func newMachineAcceptor(changes ...func(*acceptor.Config)) *acceptor.Acceptor {
	id := paxos.Identity{Standing: paxos.Member, Cluster: cluster, Node: "m1-acceptor", Store: 1}
	for i := 1; i <= 5; i++ {
		own := paxos.NodeOf(fmt.Sprint("m", i), paxos.AcceptorRole)
		id.Config.Acceptors = append(id.Config.Acceptors, own)
		id.Config.Learners = append(id.Config.Learners, own.Neighbour(paxos.LearnerRole))
		id.Stores = append(id.Stores, paxos.StoreOf{Acceptor: own, Store: paxos.StoreID(i)})
	}
	cfg := configOf(id.Node)
	cfg.Seeds, cfg.Snapshots, cfg.TellTicks = id.Config, 2, 10
	for _, change := range changes {
		change(&cfg)
	}
	return acceptor.New(cfg, id)
}

// valuesSent lets an acceptor vote in five slots, and returns how many of the values each learner gets.
func valuesSent(a *acceptor.Acceptor) map[paxos.NodeID]int {
	step(a, "p1", accept(ballot(1, "p1"), proposal(1, "a"), proposal(2, "b"), proposal(3, "c"), proposal(4, "d"),
		proposal(5, "e")))
	values := map[paxos.NodeID]int{}
	for _, e := range a.Flush().Send {
		for _, vote := range e.Message.(paxos.Learn).Votes {
			if vote.Value != nil {
				values[e.To]++
			}
		}
	}
	return values
}

// The learner on the acceptor's own machine gets every value. For the other learners the acceptors take turns: three of
// the five send each value.
func TestOwnLearnerGetsEveryValue(t *testing.T) {
	values := valuesSent(newMachineAcceptor())
	if len(values) != 5 || values["m1-learner"] != 5 || values["m2-learner"] != 3 {
		t.Errorf("values per learner = %v, want 5 for m1 and 3 for m2", values)
	}
}

func TestLargeValuesStayOnTheirMachine(t *testing.T) {
	values := valuesSent(newMachineAcceptor(func(c *acceptor.Config) { c.LargeBytes = 1 }))
	if len(values) != 1 || values["m1-learner"] != 5 {
		t.Errorf("values per learner = %v, want 5 for m1 and none for the others", values)
	}
}

func TestTruncationAmongFiveMachinesNeedsThreeSnapshots(t *testing.T) {
	a := newMachineAcceptor()
	step(a, "p1", accept(ballot(1, "p1"), proposal(1, "a"), proposal(2, "b")))
	for i, learner := range []paxos.NodeID{"m1-learner", "m2-learner", "m3-learner"} {
		if truncated := len(reportSnapshots(a, learner, 2, 1).Persist) > 0; truncated != (i == 2) {
			t.Errorf("with %d snapshots: truncated is %t", i+1, truncated)
		}
	}
}

// A learner says in its snapshot report (paxos.Kept) that its state is over the size limit. The acceptor passes that on
// to the leader in its reply to a heartbeat, until the learner withdraws the report or 30 ticks pass.
func TestFullStateIsReportedAsAFullDiskWhileTheLearnerReportsIt(t *testing.T) {
	a := newMachineAcceptor()
	wantFull := func(full bool, when string) {
		t.Helper()
		reply := onlyMessage(t, step(a, "p1", paxos.Heartbeat{Ballot: ballot(1, "p1")})).(paxos.Heard)
		if reply.Full != full {
			t.Errorf("%s: Full = %t, want %t", when, reply.Full, full)
		}
	}
	step(a, "m2-learner", paxos.Kept{Store: 22, Full: true})
	step(a, "m3-learner", paxos.Kept{Store: 23})
	wantFull(true, "while one learner is full")
	step(a, "m2-learner", paxos.Kept{Store: 22})
	wantFull(false, "when it has room again")
	step(a, "m2-learner", paxos.Kept{Store: 22, Full: true})
	for range 30 {
		a.Tick()
	}
	wantFull(false, "when it has died")
}
