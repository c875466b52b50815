//go:build full

package integration

import (
	"slices"
	"testing"
	"time"

	"paxos/test/support/history"
	"paxos/test/support/testutil"
)

// TestLeaderKilled kills the leader repeatedly under load, and logs how long it takes until a write succeeds again.
func TestLeaderKilled(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	h := history.New("value-")
	load := c.StartSenders(h, 4)
	kills := testutil.Size(3, 10)
	var times []time.Duration
	for range kills {
		leader := c.leader()
		n := h.Count(history.Acknowledged)
		c.Within(5*time.Second, "load under "+string(leader), func() bool {
			return h.Count(history.Acknowledged) > n+20
		})
		c.must(c.Kill(leader))
		killed := time.Now()
		// Answers of the old leader may still arrive. Only a value that is sent after the kill proves that writes work
		// again.
		for acked := false; !acked; {
			if time.Since(killed) > testutil.Patience {
				t.Fatalf("no send succeeds within %v", testutil.Patience)
			}
			acked = c.SendOne(h, "client2")
		}
		times = append(times, time.Since(killed))
		c.must(c.Start(leader))
	}
	load.Stop()
	slices.Sort(times)
	median := times[len(times)/2]
	t.Logf("first success after the leader's kill -9: median of %d kills %v (bound 2s), all: %v", kills,
		median.Round(time.Millisecond), roundToMillis(times))
	c.CheckSends(h)
}

func roundToMillis(times []time.Duration) []time.Duration {
	list := slices.Clone(times)
	for i := range list {
		list[i] = list[i].Round(time.Millisecond)
	}
	return list
}
