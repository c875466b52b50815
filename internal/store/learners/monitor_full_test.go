//go:build full

package learners

import (
	"testing"

	"paxos/test/support/testutil"
)

// queryWhileFarWorks sends a query. It first waits until the far learner, that of the other machine, counts as working:
// on an overloaded test host it may have failed a probe.
func queryWhileFarWorks(t *testing.T, c *Client) {
	t.Helper()
	testutil.Until(t, "the far learner works", func() bool {
		return c.ranking().learners[1].condition.Load() == working
	})
	mustQuery(t, c)
}

func TestFailedLearnerGetsOnlyProbesUntilItRecovers(t *testing.T) {
	t.Parallel()
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, near, _ := newMachineClient(t)
			near.fault.Store(&fault)
			mustQuery(t, c)
			before := near.queries.Load()
			testutil.Until(t, "the near learner is probed again", func() bool {
				queryWhileFarWorks(t, c)
				return near.probes.Load() >= 2
			})
			if n := near.queries.Load() - before; n != 0 {
				t.Errorf("the failed learner got %d more queries", n)
			}
			near.fault.Store(nil)
			testutil.Until(t, "the near learner is asked again", func() bool {
				mustQuery(t, c)
				return near.queries.Load() > before
			})
		})
	}
}
