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

// wantHint checks a message whose advice the test then follows.
func wantHint(t *testing.T, message any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(message), part) {
		t.Errorf("got %v, want %q", message, part)
	}
}

func TestGrownClusterRefusesItsFoundingSettings(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]testcluster.Options{
		"Config.Join": {Machines: 1, StateMachine: func(string) replica.StateMachine { return newCounts() }},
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
				wantHint(t, err, "it would create a second cluster after a lost disk")
				wantErrorText(t, err, want)
				m1.Flags = []string{"--join=" + m2.Address(testcluster.GossipPort)}
				m1.Start()
				c.AwaitReady()
			})
		})
	}
}

func TestDeathJustAfterInitStopsNeitherLeadNorRemoval(t *testing.T) {
	t.Parallel()
	o := replicas(3)
	o.Stopped = true
	for name, restarts := range map[string]bool{"at once": false, "after a restart of all": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, o, newCounts, func(t *testing.T, c cluster[*counts]) {
				c.Start()
				testutil.Must(t, c.Hosts[0].Do(paxos.AcceptorRole, "POST /init", "{}").Err())
				c.Hosts[2].Kill()
				lead := func() error { return c.replica(0).Lead(within(t, 10*time.Second), func(context.Context) {}) }
				if restarts {
					for _, h := range c.Hosts[:2] {
						h.Kill()
						h.Start()
					}
				}
				testutil.Must(t, lead())
				testutil.Must(t, c.replica(0).RemoveMember(within(t, patience), "m3"))
			})
		})
	}
}

func TestReplicaJoinsAfterAllFoundersAreGone(t *testing.T) {
	t.Parallel()
	run(t, replicas(1, "--join=127.62.0.2:16001"), newCounts, func(t *testing.T, c cluster[*counts]) {
		ctx, m2 := within(t, time.Minute), c.AddHost("m2", "")
		propose(t, c.replica(0), "a")
		m2.Start()
		testutil.Must(t, c.replica(0).ReplaceMember(ctx, "m1", "m2"))
		c.Hosts[0].Stop()
		wantHint(t, m2.Replica().AddMember(ctx, "m3"), "the address of a running member")

		m3 := c.AddHost("m3", "")
		m3.Flags = []string{"--machines="}
		m3.Start()
		testutil.Must(t, m2.Replica().AddMember(ctx, "m3"))
		wantCount(t, c, 2, "a", 1)
	})
}

// emptyOrNot is a replica.Emptier.
type emptyOrNot struct{ *diskCounts }

func (d emptyOrNot) IsEmpty() (bool, error) { return len(d.contents().Counts) == 0, nil }

func TestDiskMachineWithDataButNoReceiptsIsRefused(t *testing.T) {
	t.Parallel()
	wrap := func(d *diskCounts) replica.DiskMachine { return emptyOrNot{d} }
	runWrapped(t, replicas(1), wrap, func(t *testing.T, c diskCluster) {
		h := c.Hosts[0]
		h.Stop()
		c.disk(0).committed.Counts = map[string]int{"a": 1000}
		for range 2 { // beside a used directory, and a new one
			h.Start()
			if c.Sleep(time.Second); h.Running() {
				t.Fatal("the replica runs")
			}
			wantHint(t, h.Wait(), "pass the data to InitFrom")
			h.Wipe()
		}
	})
}

// unequalDisk has data that no command wrote, and a digest that shows it.
type unequalDisk struct {
	*diskCounts
	data []byte
}

func (d unequalDisk) Digest() []byte { return d.data }

func TestDiskMachineWithOtherDataDivergesBeforeAnyCommand(t *testing.T) {
	t.Parallel()
	data := [][]byte{nil, nil, []byte("1000")}
	wrap := func(d *diskCounts) replica.DiskMachine {
		defer func() { data = data[1:] }()
		return unequalDisk{d, data[0]}
	}
	o := replicas(3)
	o.Stopped = true
	runWrapped(t, o, wrap, func(t *testing.T, c diskCluster) {
		c.Start()
		testutil.Must(t, c.Hosts[0].Do(paxos.AcceptorRole, "POST /init", "{}").Err())
		wantErrorText(t, awaitFailure(t, c.replica(2)), replica.ErrDiverged.Error())
	})
}
