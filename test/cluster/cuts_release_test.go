//go:build release

package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

// TestCutsOfLargerClusters checks the same of five machines and of ten nodes. Its long form draws new cuts.
func TestCutsOfLargerClusters(t *testing.T) {
	// On ten nodes, the first cuts of this seed leave a node that hears but is not heard.
	seed, patterns := uint64(249874359469316), map[int]uint64{0: 2}
	if testutil.Long() {
		seed, patterns = testutil.Seed(t), map[int]uint64{0: 24, 5: 24}
	}
	// client2 is left with learner1, which hears the leader's quorum only until the one-way links time out.
	tryCut(t, "stuck learner", 0, func(s *cutTrial) pattern {
		return s.breakLinks(pattern{{From: "acceptor3", To: s.Leader().Name}, {From: "learner1", To: "acceptor2"},
			{From: "learner2", To: "learner1"}, {From: "learner2", To: "client2"}}, memnet.Link{Cut: true})
	})
	for machines, probability := range map[int]float64{5: 0.3, 0: 0.12} {
		// Random cuts may miss one broken link between the leader and a client service.
		tryCut(t, fmt.Sprint(machines, " machines/detour"), machines, func(s *cutTrial) pattern {
			others := s.Except(s.Leader())
			return s.breakLinks(bothWays(s.Leader().Name, others[len(others)-1].Name), memnet.Link{Cut: true})
		})
		for i := range patterns[machines] {
			tryCut(t, fmt.Sprint(machines, " machines/", i), machines, func(s *cutTrial) pattern {
				dice := rand.New(rand.NewPCG(seed, i))
				return s.breakLinks(s.randomPattern(dice, probability), memnet.Link{Cut: true})
			})
		}
	}
}

// Gossip forgets a dead process after five minutes. The lengths also meet the rejoins in different phases.
func TestLongSplitsEndWithTheirRepair(t *testing.T) {
	splits := []time.Duration{41 * time.Second, 49 * time.Second, 6 * time.Minute}
	for _, lasts := range testutil.Size(splits[1:2], splits) {
		t.Run(fmt.Sprint("five machines/", lasts), func(t *testing.T) { checkRepairedSplit(t, 5, lasts) })
		t.Run(fmt.Sprint("ten nodes/", lasts), func(t *testing.T) { checkRepairedSplit(t, 0, lasts) })
	}
}
