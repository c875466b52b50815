//go:build full

package cluster

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/greedy"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

const (
	overloadKeyBytes = 50_000
	overloadTime     = 15 * time.Second // longer than a lease
	// burstBytes is the most that the bulk writers of a scenario send at once.
	burstBytes = 16_000_000
)

// overloadScenario holds the random parameters of a scenario. A scenario has two parts: greedy callers, which send as
// much as they can, and the catch-up of a machine that returns after an outage.
type overloadScenario struct {
	Machines   int
	Memory     int64       // of each machine
	Link       memnet.Link // between any two machines
	DiskDelays []time.Duration
	FullDisk   bool // one machine's disk is full while the callers run
	Truncates  bool // the log that the returning machine lacks is truncated
	// MissedBytes is how much is written while that machine is down, in values of MissedValueBytes.
	MissedBytes, MissedValueBytes int
}

func randomOverloadScenario(rng *rand.Rand) overloadScenario {
	s := overloadScenario{
		Machines: []int{3, 3, 3, 5}[rng.IntN(4)],
		Link: memnet.Link{
			Bandwidth: int(5*math.Pow(200, rng.Float64())) * 1e6,
			Delay:     []time.Duration{0, 1, 5, 25}[rng.IntN(4)] * time.Millisecond,
		},
		FullDisk:         rng.IntN(3) == 0,
		Truncates:        rng.IntN(2) == 0,
		MissedBytes:      (3 + rng.IntN(4)) * 1e6,
		MissedValueBytes: []int{10_000, 100_000, 500_000}[rng.IntN(3)],
	}
	for range s.Machines {
		s.DiskDelays = append(s.DiskDelays, []time.Duration{0, 1, 10, 50}[rng.IntN(4)]*time.Millisecond)
	}
	s.Memory = []int64{256 << 20, 2 << 30}[rng.IntN(2)]
	return s
}

type overloadRun struct {
	*testcluster.Cluster
	overloadScenario
	t   *testing.T
	rng *rand.Rand
}

func runOverload(t *testing.T, rng *rand.Rand, play func(*overloadRun)) {
	s := randomOverloadScenario(rng)
	t.Logf("%+v", s)
	o := testcluster.Options{Machines: s.Machines, Memory: s.Memory}
	if s.Truncates {
		o.Flags = []string{"--snapshot-bytes=500000"}
	}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		leader := c.Leader() // put first, so that a seed makes the same choices whichever machine leads
		c.Hosts = append([]*testcluster.Host{leader}, c.Except(leader)...)
		t.Logf("the machines are %v, and the first leads", c.Hosts)
		play(&overloadRun{Cluster: c, overloadScenario: s, t: t, rng: rng})
	})
}

func (r *overloadRun) slowDown() {
	for i, from := range r.Hosts {
		from.SetDiskDelay(r.DiskDelays[i])
		for _, to := range r.Except(from) {
			r.Net.SetLink(from.IP, to.IP, r.Link)
		}
	}
}

// holdLeases holds a lease at each host. check fails the test if one was lost, or if there was an election.
func (r *overloadRun) holdLeases(hosts []*testcluster.Host) (check func()) {
	var targets []greedy.Target
	for _, h := range hosts {
		targets = append(targets, h.Target())
	}
	before, release := countElections(r.Cluster), greedy.HoldLeases(r.t.Context(), targets...)
	return func() {
		if err := release(); err != nil {
			r.t.Error(err)
		}
		if n := countElections(r.Cluster) - before; n != 0 {
			r.t.Errorf("proposers started %v elections", n)
		}
	}
}

func (r *overloadRun) runGreedyCallers() {
	ctx, first, healthy := r.t.Context(), r.Hosts[0].Target(), r.Hosts
	testutil.Must(r.t, first.Fill(ctx, 25, overloadKeyBytes), first.Register(ctx, 10))
	r.slowDown()
	full := r.Hosts[r.rng.IntN(r.Machines)]
	if r.FullDisk {
		healthy = r.Except(full)
	}
	defer r.holdLeases(healthy)()
	if r.FullDisk {
		r.t.Logf("the disk of %s is full", full)
		full.SetDiskSize(full.Disk.Used())
	}
	began := time.Now()
	for _, result := range greedy.Run(ctx, overloadTime, r.randomCallers(healthy)...) {
		r.t.Log(result)
	}
	r.Sleep(overloadTime - time.Since(began))
	for _, h := range healthy {
		r.Within(time.Minute, "a put at "+h.Name, func() error { return h.Put("after", "v").Err() })
	}
}

// randomCallers returns a group of bulk writers, and a random group for each API. Computation takes no simulated time,
// so only the number of calls limits the test's real cost.
func (r *overloadRun) randomCallers(healthy []*testcluster.Host) []greedy.Group {
	bulk := greedy.Group{
		At:         healthy[r.rng.IntN(len(healthy))].Target(),
		API:        greedy.APIs[r.rng.IntN(slices.Index(greedy.APIs, greedy.DNS))],
		Call:       greedy.Put,
		Calls:      2,
		ValueBytes: 500_000 >> r.rng.IntN(3),
	}
	bulk.Callers = burstBytes >> r.rng.IntN(2) / bulk.ValueBytes
	groups := []greedy.Group{bulk}
	for _, api := range greedy.APIs {
		g := greedy.RandomGroup(r.rng, r.Hosts[r.rng.IntN(r.Machines)].Target(), api, 4)
		g.Calls, g.Pause = 2, time.Duration(r.rng.IntN(5))*time.Second
		g.Stalls = g.Stalls || g.Call == greedy.Watch // a watcher that did not stall would read every write
		groups = append(groups, g)
	}
	return groups
}

func (r *overloadRun) runCatchUp() {
	leader, returning := r.Hosts[0], r.Hosts[1]
	returning.Kill()
	defer r.holdLeases(r.Except(returning))()
	// Write in several rounds, because truncation takes several snapshots.
	for range r.MissedBytes / 1e6 {
		testutil.Must(r.t, leader.Target().Fill(r.t.Context(), 1e6/r.MissedValueBytes, r.MissedValueBytes))
		r.Sleep(time.Second)
	}
	needed, revision := float64(r.MissedBytes), leader.Metric(paxos.LearnerRole, "paxos_revision")
	if r.Truncates {
		needed = max(needed, leader.Metric(paxos.LearnerRole, "paxos_state_bytes"))
	}
	r.slowDown()
	before, began := sentTo(r.Cluster, returning), time.Now()
	sent := func() float64 { return float64(sentTo(r.Cluster, returning) - before) }
	returning.Start()
	r.Within(time.Minute, returning.Name+" to catch up", func() error {
		if has := returning.Metric(paxos.LearnerRole, "paxos_revision"); !(has >= revision) {
			r.Sleep(400 * time.Millisecond)
			return fmt.Errorf("it has revision %v of %v, needs %.0f bytes, and was sent %.0f",
				has, revision, needed, sent())
		}
		return nil
	})
	took := time.Since(began)
	r.Sleep(5 * time.Second) // further copies may be on their way
	r.t.Logf("%s caught up in %v; it needed %.0f bytes, and was sent %.0f; the leader's log begins at slot %v",
		returning, took, needed, sent(), leader.Metric(paxos.AcceptorRole, "paxos_floor_slot"))
	if sent() > 1.5*needed {
		r.t.Errorf("%s was sent %.2f times what it needed, want at most 1.5", returning, sent()/needed)
	}
}

func sentTo(c *testcluster.Cluster, h *testcluster.Host) (bytes int) {
	for _, from := range c.Except(h) {
		bytes += c.Net.Sent(from.IP, h.IP)
	}
	return bytes
}

// A greedy caller whose requests were invalid would load nothing.
func TestGreedyCallersAreServed(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		at := c.Hosts[0].Target()
		testutil.Must(t, at.Fill(t.Context(), 2, 500), at.Register(t.Context(), 2))
		c.Sleep(time.Second)
		var groups []greedy.Group
		for _, api := range greedy.APIs {
			groups = append(groups,
				greedy.Group{At: at, API: api, Call: greedy.List, Callers: 2, Calls: 1, Rate: 1e4},
				greedy.Group{At: at, API: api, Call: greedy.Put, Callers: 2, Calls: 1, Rate: 1e4, ValueBytes: 100},
				greedy.Group{At: at, API: api, Call: greedy.Watch, Callers: 2, Stalls: true})
		}
		for _, r := range greedy.Run(t.Context(), 3*time.Second, groups...) {
			if r.Done+r.Stalled != 2 || r.Failed > 0 || r.Call == greedy.List && r.Bytes < 2000 {
				t.Error(r)
			}
		}
		for _, api := range []greedy.API{greedy.REST, greedy.Etcd, greedy.Gateway} {
			watcher := greedy.Group{At: at, API: api, Call: greedy.Watch, Callers: 1}
			if r := greedy.Run(t.Context(), time.Second, watcher)[0]; r.Done+r.Failed > 0 || r.Bytes < 1000 {
				t.Errorf("a watch must get the history and stay open: %v", r)
			}
		}
	})
}
