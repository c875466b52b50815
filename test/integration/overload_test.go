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
	// chartMemory is a machine's memory limit in the Helm chart.
	chartMemory = 2 << 30
	// storedBytes is the size of the values that these tests fill a store with.
	storedBytes = 50_000
)

// TestOverload checks that machines survive more load than their memory, processors or links can carry. The load comes
// from package greedy, whose callers ask for as much as they can. The test needs root. Without PAXOS_LONG it runs only
// one random load, for a few seconds.
func TestOverload(t *testing.T) {
	if !testutil.Long() {
		t.Parallel()
		t.Run("crowds/256MiB", func(t *testing.T) { testRandomLoads(t, machineMemory, 1, 4*time.Second) })
		return
	}
	t.Run("listers", testSlowListers)
	t.Run("apiserver", testAPIServerListsLargeSecrets)
	t.Run("starved", testCPUStarvedMachine)
	for _, api := range []greedy.API{greedy.Etcd, greedy.Gateway, greedy.REST, greedy.Consul} {
		t.Run("watchers/"+string(api), func(t *testing.T) { testStalledWatchers(t, api) })
	}
	t.Run("bulk", testBulkWritersOnSlowLinks)
	t.Run("return/log", func(t *testing.T) { testCatchUpOverSlowLink(t, 12e6, false) })
	t.Run("return/truncated", func(t *testing.T) { testCatchUpOverSlowLink(t, 20e6, true) })
	t.Run("restart", testRestartUnderWrites)
	t.Run("crowds/256MiB", func(t *testing.T) { testRandomLoads(t, machineMemory, 30, 20*time.Second) })
	t.Run("crowds/2GiB", func(t *testing.T) { testRandomLoads(t, chartMemory, 30, 20*time.Second) })
}

// fill stores this many bytes of values.
func (c *hostCluster) fill(bytes int) {
	c.t.Helper()
	testutil.Must(c.t, c.hosts[0].Fill(c.t.Context(), bytes/storedBytes, storedBytes))
}

// testSlowListers checks that callers who list the whole store, and read slowly, all get complete responses.
func testSlowListers(t *testing.T) {
	const callers, stored = 60, 50e6
	c := startOnHosts(t, chartMemory)
	c.fill(stored)
	r := c.runCallers(5*time.Minute, greedy.Group{
		At: c.hosts[1].Target, API: greedy.Etcd, Call: greedy.List, Callers: callers, Calls: 1, Rate: 10e6,
	})[0]
	if r.Done != callers || r.Bytes < callers*stored {
		t.Errorf("%d of %d callers got their answer, with %d bytes in all", r.Done, callers, r.Bytes)
	}
}

// testStalledWatchers checks that a machine survives watchers that stop reading. With 512 MiB, a machine sets
// GOMEMLIMIT to 460 MiB.
func testStalledWatchers(t *testing.T, api greedy.API) {
	c := startOnHosts(t, 512<<20)
	c.fill(20e6)
	watchers := greedy.Group{At: c.hosts[1].Target, API: api, Call: greedy.Watch, Callers: 60, Stalls: true}
	if c.runCallers(15*time.Second, watchers)[0].Stalled == 0 {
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
				c.t.Errorf("%s campaigned %v times, want no election", h, n)
			}
		}
	}
}

// testBulkWritersOnSlowLinks checks that writers who saturate the links cause no election and no lost lease.
func testBulkWritersOnSlowLinks(t *testing.T) {
	c := startOnHosts(t, chartMemory)
	testutil.Must(t, c.network.LimitSending(100e6))
	defer c.holdLeases()()
	writers := greedy.Group{At: c.hosts[1].Target, API: greedy.Etcd, Call: greedy.Put, Callers: 48, ValueBytes: 500e3}
	// In 30 s a link carries 375 values to each of two machines.
	if r := c.runCallers(30*time.Second, writers)[0]; r.Done < 375/2 {
		t.Errorf("%d puts succeeded, which is less than half of what the links carry", r.Done)
	}
}

// testCatchUpOverSlowLink restarts a machine that has missed some writes. It must catch up without being sent much more
// than it missed. With truncated set, the others have dropped that part of the log, so the machine needs a snapshot.
func testCatchUpOverSlowLink(t *testing.T, missedBytes float64, truncated bool) {
	const bitsPerSecond = 10e6
	var flags []string
	if truncated {
		flags = []string{"--snapshot-bytes=2000000"}
	}
	c := startOnHosts(t, chartMemory, flags...)
	leader, lagging := c.hosts[0], c.hosts[1]
	applied := c.metric(lagging, paxos.LearnerRole, "paxos_applied_watermark_slot")
	c.kill(lagging)
	if c.fill(int(missedBytes)); truncated {
		c.Await(time.Minute, "a truncation", func() bool {
			return c.metric(leader, paxos.AcceptorRole, "paxos_floor_slot") > applied+1
		})
	}
	testutil.Must(t, c.network.LimitSending(bitsPerSecond), c.network.LimitReceiving(lagging.Name, bitsPerSecond))
	defer c.holdLeases()()
	before, began := c.receivedBytes(lagging), time.Now()
	c.start(lagging)
	ideal := time.Duration(missedBytes * 8 / bitsPerSecond * float64(time.Second))
	err := harness.Until(t.Context(), 4*ideal, lagging.Name+" is up to date", func() bool {
		status, _, _ := c.Fetch(lagging.id(paxos.LearnerRole), "/kv/absent")
		return status == http.StatusNotFound
	})
	took := time.Since(began).Round(time.Millisecond)
	sent := c.receivedBytes(lagging) - before
	t.Logf("%s lacked %.0f MB, which take %v; it was sent %.1f MB in %v", lagging, missedBytes/1e6, ideal, sent/1e6,
		took)
	if err != nil || sent > 1.5*missedBytes {
		t.Errorf("the machine received %.2f times the bytes that it missed, want at most 1.5; error: %v",
			sent/missedBytes, err)
	}
}

// receivedBytes returns the bytes that have arrived at a host, with the packets' headers.
func (c *hostCluster) receivedBytes(h *host) float64 {
	text, err := c.network.Command(c.t.Context(), h.Name, "cat", "/proc/net/dev").Output()
	testutil.Must(c.t, err)
	return c.numberAfter("eth0:", text)
}

// testRestartUnderWrites checks how much a restart reads: the snapshot once, and the journal at most twice, to check it
// and to apply it.
func testRestartUnderWrites(t *testing.T) {
	c := startOnHosts(t, 2*chartMemory)
	c.fill(450e6) // the first snapshot is due after 256 MiB
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	leader := c.hosts[0]
	revision := c.metric(leader, paxos.LearnerRole, "paxos_revision")
	writers := greedy.Group{At: leader.Target, API: greedy.Etcd, Call: greedy.Put, Callers: 32, ValueBytes: 10_000}
	load.Go(func() { greedy.Run(ctx, memoryStepTimeout, writers) })
	c.Await(memoryStepTimeout, "1,000 further writes", func() bool {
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
	t.Logf("all machines accept writes after %v", time.Since(began).Round(time.Millisecond))
	for _, h := range c.hosts {
		read, limit := c.procNumber(h, "io", "rchar"), snapshots[h]+2*journals[h]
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

// testRandomLoads runs one random load after another. Each load has a group of callers for every API, and most groups
// call the same machine.
func testRandomLoads(t *testing.T, memory, rounds int, roundTime time.Duration) {
	rng := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	c := startOnHosts(t, memory)
	c.fill(memory / 32)
	testutil.Must(t, c.hosts[0].Register(t.Context(), 50))
	for n := range rounds {
		var groups []greedy.Group
		mainTarget := c.hosts[rng.IntN(len(c.hosts))]
		for _, api := range greedy.APIs {
			target := mainTarget
			if rng.IntN(4) == 0 {
				target = c.hosts[rng.IntN(len(c.hosts))]
			}
			g := greedy.RandomGroup(rng, target.Target, api, 200)
			g.Shared, g.Pause = rng.IntN(2) == 0, time.Duration(rng.IntN(500))*time.Millisecond
			groups = append(groups, g)
		}
		t.Log("load", n+1)
		liftCPULimit := func() {}
		if slow, share := c.hosts[rng.IntN(len(c.hosts))], 100+rng.IntN(400); rng.IntN(3) == 0 {
			t.Logf("%s has %d thousandths of a processor", slow, share)
			liftCPULimit = harness.LimitCPU(t, slow.process.PID(), share)
		}
		results := c.runCallers(roundTime, groups...)
		liftCPULimit()
		for _, r := range results {
			if r.CutOff > 0 {
				t.Errorf("no link is cut, but %d calls failed because their node seemed cut off: %v", r.CutOff, r)
			}
		}
	}
}
