//go:build release && linux

package integration

import (
	"context"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/greedy"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

const (
	chartMemory = 2 << 30
	// storedBytes is the size of the values that these tests fill a store with.
	storedBytes = 50_000
)

// TestOverload needs root. Without PAXOS_LONG it runs only one crowd of callers, for a few seconds.
func TestOverload(t *testing.T) {
	if !testutil.Long() {
		t.Parallel()
		t.Run("crowds/256MiB", func(t *testing.T) { randomCrowds(t, machineMemory, 1, 4*time.Second) })
		return
	}
	t.Run("listers", slowListers)
	t.Run("apiserver", listingAPIServer)
	t.Run("starved", starvedMachine)
	for _, api := range []greedy.API{greedy.Etcd, greedy.Gateway, greedy.REST, greedy.Consul} {
		t.Run("watchers/"+string(api), func(t *testing.T) { stalledWatchers(t, api) })
	}
	t.Run("bulk", bulkWritersOnThinLinks)
	t.Run("return/log", func(t *testing.T) { returnOverThinLink(t, 12e6, false) })
	t.Run("return/truncated", func(t *testing.T) { returnOverThinLink(t, 20e6, true) })
	t.Run("restart", restartUnderWrites)
	t.Run("crowds/256MiB", func(t *testing.T) { randomCrowds(t, machineMemory, 30, 20*time.Second) })
	t.Run("crowds/2GiB", func(t *testing.T) { randomCrowds(t, chartMemory, 30, 20*time.Second) })
}

func (c *hostCluster) fill(bytes int) {
	c.t.Helper()
	testutil.Must(c.t, c.hosts[0].Fill(c.t.Context(), bytes/storedBytes, storedBytes))
}

func slowListers(t *testing.T) {
	const callers, stored = 60, 50e6
	c := startOnHosts(t, chartMemory)
	c.fill(stored)
	r := c.run(5*time.Minute, greedy.Group{
		At: c.hosts[1].Target, API: greedy.Etcd, Call: greedy.List, Callers: callers, Calls: 1, Rate: 10e6,
	})[0]
	if r.Done != callers || r.Bytes < callers*stored {
		t.Errorf("%d of %d callers got their answer, with %d bytes in all", r.Done, callers, r.Bytes)
	}
}

// With 512 MiB, a machine sets GOMEMLIMIT to 460 MiB.
func stalledWatchers(t *testing.T, api greedy.API) {
	c := startOnHosts(t, 512<<20)
	c.fill(20e6)
	watchers := greedy.Group{At: c.hosts[1].Target, API: api, Call: greedy.Watch, Callers: 60, Stalls: true}
	if c.run(15*time.Second, watchers)[0].Stalled == 0 {
		t.Error("no watch began")
	}
}

// holdLeases holds a lease at each running machine. check fails the test if one was lost, or if there was an election.
func (c *hostCluster) holdLeases() (check func()) {
	var targets []greedy.Target
	before := map[*host]float64{}
	elections := func(h *host) float64 { return c.metric(h, paxos.ProposerRole, "paxos_elections_stood_total") }
	for _, h := range c.hosts {
		if h.process.Running() {
			targets, before[h] = append(targets, h.Target), elections(h)
		}
	}
	release := greedy.HoldLeases(c.t.Context(), targets...)
	return func() {
		if err := release(); err != nil {
			c.t.Error(err)
		}
		for _, h := range c.hosts {
			if n := elections(h) - before[h]; n > 0 {
				c.t.Errorf("%s stood in %v elections", h, n)
			}
		}
	}
}

func bulkWritersOnThinLinks(t *testing.T) {
	c := startOnHosts(t, chartMemory)
	testutil.Must(t, c.world.LimitSending(100e6))
	defer c.holdLeases()()
	writers := greedy.Group{At: c.hosts[1].Target, API: greedy.Etcd, Call: greedy.Put, Callers: 48, ValueBytes: 500e3}
	// In 30 s a link carries 375 values to each of two machines.
	if r := c.run(30*time.Second, writers)[0]; r.Done < 375/2 {
		t.Errorf("%d puts succeeded, which is less than half of what the links carry", r.Done)
	}
}

func returnOverThinLink(t *testing.T, missed float64, truncated bool) {
	const bits = 10e6
	var flags []string
	if truncated {
		flags = []string{"--snapshot-bytes=2000000"}
	}
	c := startOnHosts(t, chartMemory, flags...)
	leader, away := c.hosts[0], c.hosts[1]
	applied := c.metric(away, paxos.LearnerRole, "paxos_applied_watermark_slot")
	c.kill(away)
	if c.fill(int(missed)); truncated {
		c.Await(time.Minute, "a truncation", func() bool {
			return c.metric(leader, paxos.AcceptorRole, "paxos_floor_slot") > applied+1
		})
	}
	testutil.Must(t, c.world.LimitSending(bits), c.world.LimitReceiving(away.Name, bits))
	defer c.holdLeases()()
	before, began := c.received(away), time.Now()
	c.start(away)
	ideal := time.Duration(missed * 8 / bits * float64(time.Second))
	err := harness.Until(t.Context(), 4*ideal, away.Name+" is up to date", func() bool {
		status, _, _ := c.Fetch(away.id(paxos.LearnerRole), "/kv/absent")
		return status == http.StatusNotFound
	})
	took := time.Since(began).Round(time.Millisecond)
	sent := c.received(away) - before
	t.Logf("%s lacked %.0f MB, which take %v; it was sent %.1f MB in %v", away, missed/1e6, ideal, sent/1e6, took)
	if err != nil || sent > 1.5*missed {
		t.Errorf("it was sent %.2f times what it lacked, want at most 1.5; error: %v", sent/missed, err)
	}
}

// received returns the bytes that have arrived at a host, with the packets' headers.
func (c *hostCluster) received(h *host) float64 {
	text, err := c.world.Command(c.t.Context(), h.Name, "cat", "/proc/net/dev").Output()
	testutil.Must(c.t, err)
	return c.numberAfter("eth0:", text)
}

// A start reads the snapshot once, and the journal at most twice: to check it, and to apply it.
func restartUnderWrites(t *testing.T) {
	c := startOnHosts(t, 2*chartMemory)
	c.fill(450e6) // the first snapshot is due after 256 MiB
	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	leader := c.hosts[0]
	revision := c.metric(leader, paxos.LearnerRole, "paxos_revision")
	writers := greedy.Group{At: leader.Target, API: greedy.Etcd, Call: greedy.Put, Callers: 32, ValueBytes: 10_000}
	writing.Go(func() { greedy.Run(ctx, memoryPatience, writers) })
	c.Await(memoryPatience, "1,000 further writes", func() bool {
		return c.metric(leader, paxos.LearnerRole, "paxos_revision") > revision+1000
	})
	c.kill(c.hosts...)
	stop()
	snapshots, journals := map[*host]float64{}, map[*host]float64{}
	for _, h := range c.hosts {
		snapshots[h], journals[h] = bytesIn(t, h.data+"/learner"), bytesIn(t, h.data+"/acceptor")
	}
	began := time.Now()
	c.start(c.hosts...)
	c.awaitWrites(c.hosts...)
	t.Logf("all take writes after %v", time.Since(began).Round(time.Millisecond))
	for _, h := range c.hosts {
		read, limit := c.proc(h, "io", "rchar"), snapshots[h]+2*journals[h]
		t.Logf("%s has %.0f MB of snapshots and %.0f MB of journal, and read %.0f MB",
			h, snapshots[h]/1e6, journals[h]/1e6, read/1e6)
		if read > limit {
			t.Errorf("%s read more than %.0f MB", h, limit/1e6)
		}
	}
}

func bytesIn(t *testing.T, dir string) (sum float64) {
	testutil.Must(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			sum += float64(info.Size())
		}
		return err
	}))
	return sum
}

// randomCrowds sends one crowd after another. Each has a group of every API, and most of them call one machine.
func randomCrowds(t *testing.T, memory, crowds int, each time.Duration) {
	dice := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	c := startOnHosts(t, memory)
	c.fill(memory / 32)
	testutil.Must(t, c.hosts[0].Register(t.Context(), 50))
	for n := range crowds {
		var groups []greedy.Group
		favourite := c.hosts[dice.IntN(len(c.hosts))]
		for _, api := range greedy.APIs {
			at := favourite
			if dice.IntN(4) == 0 {
				at = c.hosts[dice.IntN(len(c.hosts))]
			}
			g := greedy.Draw(dice, at.Target, api, 200)
			g.Shared, g.Pause = dice.IntN(2) == 0, time.Duration(dice.IntN(500))*time.Millisecond
			groups = append(groups, g)
		}
		t.Log("crowd", n+1)
		lift := func() {}
		if slow, share := c.hosts[dice.IntN(len(c.hosts))], 100+dice.IntN(400); dice.IntN(3) == 0 {
			t.Logf("%s has %d thousandths of a processor", slow, share)
			lift = harness.LimitCPU(t, slow.process.PID(), share)
		}
		results := c.run(each, groups...)
		lift()
		for _, r := range results {
			if r.CutOff > 0 {
				t.Errorf("the links are whole, and %d calls were told that their node is cut off: %v", r.CutOff, r)
			}
		}
	}
}
