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

// TestCutsOfLargerClusters is like TestEveryCut, for five machines and for ten nodes. Its long form picks new random
// cuts.
func TestCutsOfLargerClusters(t *testing.T) {
	// On ten nodes, the first cuts of this seed leave a node that hears but is not heard.
	seed, patterns := uint64(249874359469316), map[int]uint64{0: 2}
	if testutil.Long() {
		seed, patterns = testutil.Seed(t), map[int]uint64{0: 24, 5: 24}
	}
	// learner1 hears the leader's quorum only until the one-way links time out, and learner2 is of no use to client2.
	for name, more := range map[string]pattern{
		"alone":             {{"learner2", "client2"}},
		"beside a lost one": {{"learner2", "acceptor1"}, {"learner2", "acceptor2"}},
	} {
		tryCut(t, "a learner falls behind/"+name, 0, func(s *cutTrial) pattern {
			p := pattern{{"acceptor3", s.Leader().Name}, {"learner1", "acceptor2"}, {"learner2", "learner1"}}
			return s.breakLinks(append(p, more...), memnet.Link{Cut: true})
		})
	}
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

// Gossip forgets a dead process after five minutes. The lengths also end the split in different phases of gossip's
// attempts to rejoin.
func TestLongSplitsEndWithTheirRepair(t *testing.T) {
	splits := []time.Duration{41 * time.Second, 49 * time.Second, 6 * time.Minute}
	for _, lasts := range testutil.Size(splits[1:2], splits) {
		t.Run(fmt.Sprint("five machines/", lasts), func(t *testing.T) { checkRepairedSplit(t, 5, lasts) })
		t.Run(fmt.Sprint("ten nodes/", lasts), func(t *testing.T) { checkRepairedSplit(t, 0, lasts) })
	}
}
