//go:build release

package integration

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/raced"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// volumeLoad is a load of many writes to few keys, together with its measurements.
type volumeLoad struct {
	c        *cluster
	total    int
	keys     int
	done     atomic.Int64
	failures atomic.Int64
	last     []string // by key, the value that was acknowledged last
	timings  [][]writeTiming
	samples  []sample
	windows  []snapshotWindow
}

// writeTiming is when a write began, and how long it took.
type writeTiming struct {
	began time.Time
	took  time.Duration
}

// sample is the disk and memory use of the nodes at one moment.
type sample struct {
	writes       int64
	disk, memory map[paxos.NodeID]int64
}

// snapshotWindow is an interval in which a learner was writing a snapshot.
type snapshotWindow struct{ from, to time.Time }

const valueBytes = 256

// run sends all writes. The keys are divided among the writers, so that the last value of each key is known.
func (v *volumeLoad) run(writers int) {
	v.last, v.timings = make([]string, v.keys), make([][]writeTiming, writers)
	var wg sync.WaitGroup
	for i, store := range v.c.Stores(writers) {
		wg.Go(func() {
			for n := 0; v.done.Add(1) <= int64(v.total); n++ {
				key := (i + n*writers) % v.keys
				for ; key%writers != i; key = (key + 1) % v.keys {
				}
				value := fmt.Sprintf("%s%0*d", strings.Repeat("v", valueBytes-20), 20, n)
				began := time.Now()
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				_, err := store.Put(ctx, volumeKey(key), value, client.WithoutKey())
				cancel()
				if err != nil {
					v.failures.Add(1)
					v.c.t.Errorf("put: %v", err)
					return
				}
				v.last[key] = value
				v.timings[i] = append(v.timings[i], writeTiming{began, time.Since(began)})
			}
		})
	}
	stop := make(chan struct{})
	var samplers sync.WaitGroup
	samplers.Go(func() { v.sampleUntil(stop) })
	samplers.Go(func() { v.lookForSnapshots(stop) })
	wg.Wait()
	close(stop)
	samplers.Wait()
}

func volumeKey(n int) string { return fmt.Sprintf("volume/%04d", n) }

// sampleUntil measures every node every 100 ms until stop is closed.
func (v *volumeLoad) sampleUntil(stop chan struct{}) {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for ended := false; !ended; {
		select {
		case <-stop:
			ended = true
		case <-ticker.C:
		}
		s := sample{min(v.done.Load(), int64(v.total)), map[paxos.NodeID]int64{}, map[paxos.NodeID]int64{}}
		for _, id := range v.c.IDs("") {
			s.disk[id], s.memory[id] = v.c.diskBytes(id), v.c.residentBytes(id)
		}
		v.samples = append(v.samples, s)
	}
}

// lookForSnapshots records the windows in which a snapshot is being written. Its file then has a temporary name.
func (v *volumeLoad) lookForSnapshots(stop chan struct{}) {
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	var open *snapshotWindow
	for {
		now := time.Now()
		if v.c.snapshotUnderWay() {
			if open == nil {
				open = &snapshotWindow{from: now}
			}
			open.to = now
		} else if open != nil {
			v.windows = append(v.windows, *open)
			open = nil
		}
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
	}
}

func (c *cluster) snapshotUnderWay() bool {
	for _, id := range c.IDs(paxos.LearnerRole) {
		if found, _ := filepath.Glob(filepath.Join(c.DataDir(id), "*.snapshot.tmp")); len(found) > 0 {
			return true
		}
	}
	return false
}

// peaks returns each node's highest figure in a part of the run. from and to are fractions of the total writes.
func (v *volumeLoad) peaks(measure func(sample) map[paxos.NodeID]int64, from, to float64) map[paxos.NodeID]int64 {
	highest := map[paxos.NodeID]int64{}
	for _, s := range v.samples {
		if at := float64(s.writes) / float64(v.total); at < from || at > to {
			continue
		}
		for id, n := range measure(s) {
			highest[id] = max(highest[id], n)
		}
	}
	return highest
}

// steadyFraction is the fraction of the writes after which disk and memory use must stop growing. With PAXOS_LONG the
// learners take five snapshots, and the third is finished by then.
const steadyFraction = 0.7

func diskUse(s sample) map[paxos.NodeID]int64   { return s.disk }
func memoryUse(s sample) map[paxos.NodeID]int64 { return s.memory }

// checkBounded checks that disk or memory use does not grow with the number of writes. Use peaks once there are two
// snapshots and the log between them.
func (v *volumeLoad) checkBounded(name string, measure func(sample) map[paxos.NodeID]int64, slack, limit int64) {
	v.c.t.Helper()
	first, second := v.peaks(measure, 0, steadyFraction), v.peaks(measure, steadyFraction, 1)
	for _, id := range slices.Sorted(maps.Keys(second)) {
		if first[id] == 0 && second[id] == 0 {
			continue
		}
		quarters := ""
		for q := range 4 {
			quarters += " " + megabytes(v.peaks(measure, float64(q)/4, float64(q+1)/4)[id])
		}
		v.c.t.Logf("%s of %s, most in each quarter of the writes:%s", name, id, quarters)
		if second[id] > first[id]+first[id]/4+slack || second[id] > limit {
			v.c.t.Errorf("%s of %s grows with the writes: %s, and %s after %.0f %% of them (limit %s)", name, id,
				megabytes(first[id]), megabytes(second[id]), 100*steadyFraction, megabytes(limit))
		}
	}
}

// percentile99 returns the 99th percentile of the latency of the writes that include selects, or 0 if there are fewer
// than 200.
func (v *volumeLoad) percentile99(include func(writeTiming) bool) time.Duration {
	var list []time.Duration
	for _, writes := range v.timings {
		for _, w := range writes {
			if include(w) {
				list = append(list, w.took)
			}
		}
	}
	if len(list) < 200 {
		return 0
	}
	slices.Sort(list)
	return list[len(list)*99/100]
}

func (w snapshotWindow) overlaps(timing writeTiming) bool {
	return !timing.began.After(w.to) && !timing.began.Add(timing.took).Before(w.from)
}

// tailLatencies returns the usual p99 latency of writes, and the ratio of the median p99 during snapshots to it.
func (v *volumeLoad) tailLatencies() (usual time.Duration, ratio float64) {
	v.c.t.Helper()
	usual = v.percentile99(func(timing writeTiming) bool {
		return !slices.ContainsFunc(v.windows, func(w snapshotWindow) bool { return w.overlaps(timing) })
	})
	var during []time.Duration
	for _, w := range v.windows {
		if p := v.percentile99(w.overlaps); p > 0 {
			v.c.t.Logf("snapshot written in %v: p99 of the writes meanwhile %v",
				w.to.Sub(w.from).Round(time.Millisecond), p.Round(time.Microsecond))
			during = append(during, p)
		}
	}
	if len(during) == 0 || usual == 0 {
		return usual, 0
	}
	slices.Sort(during)
	return usual, float64(during[len(during)/2]) / float64(usual)
}

// checkKeys compares all keys at every learner with their last acknowledged values.
func (v *volumeLoad) checkKeys() {
	v.c.t.Helper()
	for _, id := range v.c.IDs(paxos.LearnerRole) {
		n := 0
		for kv, err := range v.c.Store(id).GetPrefix(harness.Context(v.c.t), "volume/") {
			v.c.must(err)
			if n >= v.keys || kv.Key != volumeKey(n) || kv.Text() != v.last[n] {
				v.c.t.Fatalf("%s: key %d is %s=%.40q, want the acknowledged %.40q", id, n, kv.Key, kv.Text(),
					v.last[min(n, v.keys-1)])
			}
			n++
		}
		if n != v.keys {
			v.c.t.Errorf("%s has %d keys of %d", id, n, v.keys)
		}
	}
}

// restartWithEmptyDisk empties a learner's disk, starts the learner, and waits until it answers a linearizable read.
func (c *cluster) restartWithEmptyDisk(id paxos.NodeID) {
	c.t.Helper()
	c.must(c.Kill(id))
	c.must(os.RemoveAll(c.DataDir(id)))
	began := time.Now()
	c.must(c.Start(id))
	c.Within(10*time.Second, string(id)+", with an empty disk, serves a linearizable read", func() bool {
		_, err := c.Read(id, "/kv/"+volumeKey(0)+"?timeout=500ms")
		return err == nil
	})
	c.t.Logf("%v after its start, with %v of processor time", time.Since(began).Round(time.Millisecond), c.cpuTime(id))
}

// The test writes 256 B many times to 1,000 keys. The nodes' disk and memory use must stay bounded, and a fresh learner
// must serve soon. The test measures, so it is not parallel.
func TestDiskAndMemoryStayBounded(t *testing.T) {
	skipWithoutProc(t)
	// Everything is scaled down alike: snapshots, segments, history, writes.
	total, scale := 40_000, 5<<18
	diskLimit, memoryLimit := int64(40<<20), int64(400<<20)
	if raced.On {
		total, scale, memoryLimit = 20_000, 640<<10, 2<<30
	}
	args := []string{fmt.Sprintf("--snapshot-bytes=%d", scale), fmt.Sprintf("--segment-bytes=%d", scale/2),
		fmt.Sprintf("--history-bytes=%d", scale), "--history-revisions=8000"}
	if testutil.Long() {
		total, args = 1_000_000, []string{fmt.Sprint("--snapshot-bytes=", 64<<20)} // so there are several snapshots
		diskLimit, memoryLimit = 1<<30, 2<<30
	}
	c := startCluster(t, args...)
	v := &volumeLoad{c: c, total: total, keys: 1000}
	began := time.Now()
	v.run(64)
	took := time.Since(began)
	t.Logf("%d writes of %d B to %d keys in %v: %d a second",
		total, valueBytes, v.keys, took.Round(time.Millisecond), int64(total)*int64(time.Second)/int64(took))
	if v.failures.Load() > 0 {
		t.Fatalf("%d writers failed", v.failures.Load())
	}
	v.checkBounded("disk", diskUse, 2<<20, diskLimit)
	v.checkBounded("memory", memoryUse, 48<<20, memoryLimit)
	usual, ratio := v.tailLatencies()
	t.Logf("%d snapshots; usual p99 of writes %v, while a snapshot is written %.2f times that (bound 3)",
		len(v.windows), usual.Round(time.Microsecond), ratio)
	if len(v.windows) < 3 {
		t.Errorf("only %d snapshots were seen", len(v.windows))
	}
	if testutil.Long() && ratio > 3 {
		t.Errorf("writes wait for snapshots: p99 is %.2f times its usual", ratio)
	}
	for _, id := range c.IDs(paxos.AcceptorRole) {
		n := c.truncatedSegments(id)
		t.Logf("%s has truncated %d segments", id, n)
		if n == 0 {
			t.Errorf("%s has truncated nothing", id)
		}
	}
	c.restartWithEmptyDisk("learner2")
	v.checkKeys()
	c.AwaitEqualStates()
}

// truncatedSegments returns how many segments an acceptor has removed from its journal.
func (c *cluster) truncatedSegments(id paxos.NodeID) (n uint64) {
	c.t.Helper()
	segments, err := filepath.Glob(filepath.Join(c.DataDir(id), "*.wal"))
	c.must(err)
	if len(segments) == 0 {
		c.t.Fatalf("%s has no journal", id)
	}
	first, _, _ := strings.Cut(filepath.Base(segments[0]), ".") // in the order of their names
	n, err = strconv.ParseUint(first, 16, 64)
	c.must(err)
	return n - 1
}
