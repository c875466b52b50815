//go:build full

package replica_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// wantAdvice checks a message whose advice the test then follows.
func wantAdvice(t *testing.T, message any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(message), part) {
		t.Errorf("got %v, want %q", message, part)
	}
}

func TestGrownClusterRefusesItsSingleNodeSettings(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]testcluster.Options{
		"Config.Join": {Machines: 1, StateMachine: func(string) replica.StateMachine { return newCounter() }},
		"--join":      {Machines: 1},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
				m1, m2 := c.Hosts[0], c.AddHost("m2", "")
				m1.Stop()
				m1.Flags = []string{"--join=" + m2.Address(testcluster.GossipPort)}
				c.AddHost("m3", "")
				c.Start()
				c.Sleep(3 * time.Second)
				if got := c.Paxosctl("member", "add", "m2", "m3"); got.Code != 0 {
					t.Fatal(got)
				}
				m1.Stop()
				m1.Flags = nil
				m1.Start()
				c.Sleep(time.Second)
				if m1.Running() {
					t.Fatal("m1 runs")
				}
				err := m1.Wait()
				wantAdvice(t, err, "it would create a second cluster after a lost disk")
				wantErrorText(t, err, want)
				m1.Flags = []string{"--join=" + m2.Address(testcluster.GossipPort)}
				m1.Start()
				c.AwaitReady()
			})
		})
	}
}

func TestLeadAndRemovalWorkAfterACrashJustAfterInit(t *testing.T) {
	t.Parallel()
	o := withReplicas(3)
	o.Stopped = true
	for name, restarts := range map[string]bool{"at once": false, "after a restart of all": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runCluster(t, o, newCounter, func(t *testing.T, c cluster[*counter]) {
				c.Start()
				testutil.Must(t, c.Hosts[0].Do(paxos.AcceptorRole, "POST /init", "{}").Err())
				c.Hosts[2].Kill()
				lead := func() error {
					return c.replica(0).Lead(timeoutCtx(t, 10*time.Second), func(context.Context) {})
				}
				if restarts {
					for _, h := range c.Hosts[:2] {
						h.Kill()
						h.Start()
					}
				}
				testutil.Must(t, lead())
				testutil.Must(t, c.replica(0).RemoveMember(timeoutCtx(t, testTimeout), "m3"))
			})
		})
	}
}

func TestReplicaJoinsAfterAllFoundersAreGone(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1, "--join=127.62.0.2:16001"), newCounter, func(t *testing.T, c cluster[*counter]) {
		ctx, m2 := timeoutCtx(t, time.Minute), c.AddHost("m2", "")
		propose(t, c.replica(0), "a")
		m2.Start()
		testutil.Must(t, c.replica(0).ReplaceMember(ctx, "m1", "m2"))
		c.Hosts[0].Stop()
		wantAdvice(t, m2.Replica().AddMember(ctx, "m3"), "the address of a running member")

		m3 := c.AddHost("m3", "")
		m3.Flags = []string{"--machines="}
		m3.Start()
		testutil.Must(t, m2.Replica().AddMember(ctx, "m3"))
		wantCount(t, c, 2, "a", 1)
	})
}

// emptierDisk is a replica.Emptier.
type emptierDisk struct{ *diskCounter }

func (d emptierDisk) IsEmpty() (bool, error) { return len(d.contents().Counts) == 0, nil }

func TestDiskMachineWithDataButNoReceiptsIsRefused(t *testing.T) {
	t.Parallel()
	wrap := func(d *diskCounter) replica.DiskMachine { return emptierDisk{d} }
	runWrapped(t, withReplicas(1), wrap, func(t *testing.T, c diskCluster) {
		h := c.Hosts[0]
		h.Stop()
		c.disk(0).committed.Counts = map[string]int{"a": 1000}
		for range 2 { // first with a used directory, then with a new one
			h.Start()
			if c.Sleep(time.Second); h.Running() {
				t.Fatal("the replica runs")
			}
			wantAdvice(t, h.Wait(), "pass the data to InitFrom")
			h.Wipe()
		}
	})
}

// divergentDisk has data that no command wrote, and a digest that shows it.
type divergentDisk struct {
	*diskCounter
	data []byte
}

func (d divergentDisk) Digest() []byte { return d.data }

func TestDiskMachineWithOtherDataDivergesBeforeAnyCommand(t *testing.T) {
	t.Parallel()
	data := [][]byte{nil, nil, []byte("1000")}
	wrap := func(d *diskCounter) replica.DiskMachine {
		defer func() { data = data[1:] }()
		return divergentDisk{d, data[0]}
	}
	o := withReplicas(3)
	o.Stopped = true
	runWrapped(t, o, wrap, func(t *testing.T, c diskCluster) {
		c.Start()
		testutil.Must(t, c.Hosts[0].Do(paxos.AcceptorRole, "POST /init", "{}").Err())
		wantErrorText(t, awaitFailure(t, c.replica(2)), replica.ErrDiverged.Error())
	})
}
