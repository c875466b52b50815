//go:build release

package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"paxos/test/support/testutil"
)

// TestOverloadSearch randomizes thin links, slow and full disks, and greedy callers of every API. No proposer starts an
// election, no renewed lease ends, and a returning machine is sent little more than it needs. To run one scenario:
//
//	PAXOS_SEED=7 go test -tags full ./test/cluster -run 'OverloadSearch/=7$'
func TestOverloadSearch(t *testing.T) {
	first := testutil.Seed(t)
	for seed := first; seed < first+scenarioCount(1, 20); seed++ {
		t.Run(fmt.Sprint("PAXOS_SEED=", seed), func(t *testing.T) {
			for i, part := range []func(*overloadRun){(*overloadRun).runGreedyCallers, (*overloadRun).runCatchUp} {
				t.Run([]string{"callers", "return"}[i], func(t *testing.T) {
					t.Parallel()
					runOverload(t, rand.New(rand.NewPCG(seed, 0)), part)
				})
			}
		})
	}
}
