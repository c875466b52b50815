//go:build full

package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"paxos/replica/replicatest"
)

func newLedger() ledger { return ledger{} }

func newCoordinators(t *testing.T, n int) (list []*coordinator) {
	c := replicatest.NewCluster(t, n, newLedger)
	for i, r := range c.Replicas {
		list = append(list, &coordinator{Replica: r, ledger: c.Machines[i]})
	}
	return list
}

func TestTransferNeedsAReplicatedCoordinator(t *testing.T) {
	for _, c := range []struct {
		coordinators int
		limit        time.Duration
		ending       string
	}{
		{1, 3 * orphanTimeout, "south cannot learn the decision: north has 70, south has 0 and is locked\n"},
		{3, time.Minute, "another coordinator has finished: north has 70, south has 30\n"},
	} {
		t.Run(fmt.Sprint(c.coordinators), func(t *testing.T) {
			t.Parallel()
			var output strings.Builder
			err := runScenario(t.Context(), &output, newCoordinators(t, c.coordinators), c.limit)
			if err != nil || !strings.HasSuffix(output.String(), c.ending) {
				t.Errorf("runScenario() = %v, with the output\n%swant the ending %q", err, &output, c.ending)
			}
		})
	}
}

func TestSlowCoordinatorObeysTheFirstDecision(t *testing.T) {
	c := newCoordinators(t, 1)[0]
	c.from, c.to = newBank("north", 100), newBank("south", 0)
	decision, err := c.prepare(t.Context(), "rent", 30)
	if _, abortErr := c.record(t.Context(), abort, "rent"); err != nil || abortErr != nil || decision != commit {
		t.Fatal(decision, err, abortErr)
	}
	err = c.finish(t.Context(), "rent", decision)
	if got := fmt.Sprint(c.from, ", ", c.to); err != nil || got != "north has 100, south has 0" {
		t.Error(got, err)
	}
}

func TestLedgerSurvivesSimulation(t *testing.T) {
	replicatest.Simulate(t, replicatest.Simulation[ledger]{New: newLedger, Seeds: 3,
		Command: func(r *rand.Rand) []byte {
			return fmt.Appendf(nil, "%s t%d", []string{begin, commit, abort, end}[r.IntN(4)], r.IntN(3))
		}})
}

func TestThreePhaseCommitLosesMoneyOnlyInAPartition(t *testing.T) {
	var output strings.Builder
	runThreePhase(&output)
	if !strings.HasSuffix(output.String(), "north has 70, south has 30\nin a partition: north has 70, south has 0\n") {
		t.Error(&output)
	}
}
