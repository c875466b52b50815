//go:build full

package replicatest_test

import (
	"testing"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

func TestSimulatePassesATimedMachineThatWaitsForItsView(t *testing.T) {
	t.Parallel()
	s := lockedSimulation(func(string) {})
	s.State, s.Seeds = func(g *lockedGuests) any { return g.guests }, 4
	if testutil.Long() {
		s.Seeds = 200
	}
	replicatest.Simulate(t, s)
}
