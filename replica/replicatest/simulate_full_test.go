//go:build full

package replicatest_test

import (
	"testing"

	"paxos/replica/replicatest"
)

func TestSimulatePassesACorrectMachine(t *testing.T) { replicatest.Simulate(t, simulation("")) }
