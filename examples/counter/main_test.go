package main

import (
	"math/rand/v2"
	"testing"

	"paxos/replica/replicatest"
)

// This test checks only the state machine. The tests in test/replica run the whole program as three processes.
func TestCountsSurviveSimulation(t *testing.T) {
	replicatest.Simulate(t, replicatest.Simulation[counts]{
		New:     func() counts { return counts{} },
		Command: func(r *rand.Rand) []byte { return []byte{'a' + byte(r.IntN(4))} },
		Seeds:   3,
	})
}
