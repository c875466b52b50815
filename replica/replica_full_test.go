//go:build full

package replica_test

import (
	"errors"
	"fmt"
	"testing"

	"paxos/paxos"
	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

// The three replicas' snapshots have several parts each, and differ in every part.
func TestSnapshotsInMapOrderReachALostDisk(t *testing.T) {
	t.Parallel()
	padded := func() *counter { return &counter{byName: map[string]int{}, pad: 64 << 10} }
	runCluster(t, withReplicas(3, "--snapshot-slots=16", "--heal-after=1s"), padded,
		func(t *testing.T, c cluster[*counter]) {
			for n := range 100 {
				propose(t, c.replica(0), fmt.Sprint(n%40))
			}
			c.Until("the log is truncated", func() bool {
				return c.Hosts[0].Metric(paxos.AcceptorRole, "paxos_floor_slot") > 40
			})
			c.Hosts[2].Stop()
			c.Hosts[2].Wipe()
			c.Hosts[2].Start()
			wantCount(t, c, 2, "0", 3)
			c.Until("the new disk votes", func() bool { return c.replica(2).Check(t.Context()) == nil })
			c.Hosts[0].Stop()
			if got := propose(t, c.replica(2), "39"); got != "3" {
				t.Errorf("the result is %q", got)
			}
			testutil.Must(t, c.replica(1).Err(), c.replica(2).Err())
		})
}

func TestSingleReplicaNeedsNoInitAndKeepsItsState(t *testing.T) {
	t.Parallel()
	c := replicatest.NewCluster(t, 1, newCounter, "--snapshot-slots=5")
	c.LoseDisk(0)
	for n := range 3 {
		c.Start(0)
		for range 7 {
			propose(t, c.Replicas[0], "")
		}
		if got := countAt(t, c.Replicas[0], c.Machines[0], ""); got != 7*(n+1) {
			t.Errorf("the count is %d after %d restarts", got, n)
		}
		testutil.Must(t, c.Replicas[0].Close(), c.Replicas[0].Close())
	}
	_, err := c.Replicas[0].Propose(t.Context(), nil)
	if !errors.Is(err, replica.ErrClosed) || !errors.Is(err, replica.ErrNotApplied) {
		t.Errorf("Propose after Close: %v", err)
	}
	if err := c.Replicas[0].Read(t.Context(), func() { t.Error("f was called") }); !errors.Is(err, replica.ErrClosed) {
		t.Errorf("Read after Close: %v", err)
	}
}
