//go:build release

package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

// TestCutsOfLargerClusters breaks one-way links among five machines, and among ten separate nodes (machines is 0). As
// in TestEveryCut, the connected hosts must serve and report their health correctly. The long form picks new random
// cuts.
func TestCutsOfLargerClusters(t *testing.T) {
	// On ten nodes, the first cuts of this seed leave a node that can receive but not send.
	// patterns is the number of random cuts, by number of machines.
	seed, patterns := uint64(249874359469316), map[int]uint64{0: 2}
	if testutil.Long() {
		seed, patterns = testutil.Seed(t), map[int]uint64{0: 24, 5: 24}
	}
	// learner1 reaches the leader's quorum only until the one-way links time out, and learner2 cannot serve client2.
	for name, extraCuts := range map[string]cutPattern{
		"alone":             {{"learner2", "client2"}},
		"beside a lost one": {{"learner2", "acceptor1"}, {"learner2", "acceptor2"}},
	} {
		runCutTest(t, "a learner falls behind/"+name, 0, func(s *cutTest) cutPattern {
			p := cutPattern{{"acceptor3", s.Leader().Name}, {"learner1", "acceptor2"}, {"learner2", "learner1"}}
			return s.breakLinks(append(p, extraCuts...), memnet.Link{Cut: true})
		})
	}
	runCutTest(t, "only the hidden leader has a quorum", 0, func(s *cutTest) cutPattern {
		leader := s.Leader()
		p := cutPattern{{"client1", leader.Name}}
		for _, h := range s.With(paxos.ProposerRole) {
			if h != leader {
				p = append(p, cutPattern{{h.Name, "acceptor1"}, {h.Name, "acceptor2"}}...)
			}
		}
		return s.breakLinks(p, memnet.Link{Cut: true})
	})
	for machines, probability := range map[int]float64{5: 0.3, 0: 0.12} {
		// Random cuts may miss one broken link between the leader and a client service.
		runCutTest(t, fmt.Sprint(machines, " machines/detour"), machines, func(s *cutTest) cutPattern {
			others := s.Except(s.Leader())
			return s.breakLinks(bothWays(s.Leader().Name, others[len(others)-1].Name), memnet.Link{Cut: true})
		})
		for i := range patterns[machines] {
			runCutTest(t, fmt.Sprint(machines, " machines/", i), machines, func(s *cutTest) cutPattern {
				rng := rand.New(rand.NewPCG(seed, i))
				return s.breakLinks(s.randomPattern(rng, probability), memnet.Link{Cut: true})
			})
		}
	}
}

// Gossip forgets a dead process after five minutes. The lengths also end the split in different phases of gossip's
// attempts to rejoin.
func TestLongSplitsEndWithTheirRepair(t *testing.T) {
	splits := []time.Duration{41 * time.Second, 49 * time.Second, 6 * time.Minute}
	for _, duration := range testutil.Size(splits[1:2], splits) {
		t.Run(fmt.Sprint("five machines/", duration), func(t *testing.T) { checkRepairedSplit(t, 5, duration) })
		t.Run(fmt.Sprint("ten nodes/", duration), func(t *testing.T) { checkRepairedSplit(t, 0, duration) })
	}
}
