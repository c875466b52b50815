//go:build release && linux

package replica

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sync/errgroup"

	"paxos/internal/base/sleep"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

const (
	largeMemory  = 512 << 20
	payloadBytes = 128 << 10
)

var largeMiB = flag.Int("large-mib", 4<<10, "MiB of payloads in the long form of TestJobsWithALargeState")

// TestJobsWithALargeState fills three replicas of the job queue in examples/jobs, each in a cgroup of 512 MiB. It
// restarts them at a tenth of the size and at the whole size. It then wipes one, which must rebuild its state from a
// snapshot under writes. It checks the times only with PAXOS_LONG. That run uses the default settings for snapshots,
// and needs seven times the state's size on the disk.
func TestJobsWithALargeState(t *testing.T) {
	skipWithoutNamespaces(t)
	program := buildInExternalModule(t, readExample(t, "jobs"))
	size, flags := *largeMiB<<20, []string(nil)
	if !testutil.Long() {
		t.Parallel()
		size, flags = 8<<20, []string{"--snapshot-slots=20", "--segment-bytes=1048576"}
	}
	q := &largeQueue{jobQueue: newQueue(t, program, harness.MemoryCgroups(t, largeMemory), flags...)}
	q.checkFreeDisk(7 * size) // three databases, up to three snapshots in transit, and the journals
	q.create()
	var small time.Duration
	if testutil.Long() {
		q.timeout = 15 * time.Minute
		q.measureStep("fill a tenth", func() { q.fill(size / 10) })
		q.measureStep("restart", func() { small = q.medianRestart() })
	}
	q.measureStep("fill", func() { q.fill(size) })
	q.awaitTruncation()
	q.measureStep("restart", func() {
		if large := q.medianRestart(); testutil.Long() && large > 2*small {
			t.Errorf("a restart takes %v, and with a tenth of the state %v", large, small)
		}
	})
	q.measureStep("rebuild", q.rebuild)
	q.kill(members...)
	q.checkPayloads("m3")
}

type largeQueue struct {
	*jobQueue
	ids []uint64 // of the jobs that fill has added
}

func largePayload(n int) string { return strings.Repeat(fmt.Sprintf("%08d", n), payloadBytes/8) }

func (q *largeQueue) checkFreeDisk(need int) {
	dir := filepath.Dir(q.dirs["m1"])
	var disk syscall.Statfs_t
	testutil.Must(q.t, syscall.Statfs(dir, &disk))
	if free := int(disk.Bavail) * int(disk.Bsize); free < need {
		q.t.Fatalf("%s has %d MiB free, and the test needs %d: set PAXOS_TEST_DIR, or lower -large-mib",
			dir, free>>20, need>>20)
	}
}

// measureStep logs the time of a step, and the peak of a replica's anonymous memory, which the kernel cannot reclaim.
func (q *largeQueue) measureStep(what string, run func()) {
	ctx, stop := context.WithCancel(q.ctx)
	defer stop()
	begun, peak := time.Now(), make(chan float64, 1)
	go func() {
		var kiB float64
		for sleep.For(ctx, 100*time.Millisecond) {
			for _, p := range q.processes {
				status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID())) // it may be down
				kiB = max(kiB, numberAfter("RssAnon:", string(status)))
			}
		}
		peak <- kiB
	}()
	run()
	stop()
	q.t.Logf("%s: %.1f s, at most %.0f MiB of anonymous memory", what, time.Since(begun).Seconds(), <-peak/1024)
}

// fill adds jobs until all replicas have size bytes of payloads.
func (q *largeQueue) fill(size int) {
	callers, ctx := errgroup.WithContext(q.ctx)
	callers.SetLimit(32)
	first := len(q.ids)
	q.ids = append(q.ids, make([]uint64, size/payloadBytes-first)...)
	for n := first; n < len(q.ids) && ctx.Err() == nil; n++ {
		callers.Go(func() error {
			j, err := q.add("", largePayload(n), members[n%len(members)]) // no idempotency key: it is slow
			q.ids[n] = j.ID
			return err
		})
	}
	testutil.Must(q.t, callers.Wait())
	for _, name := range members {
		q.awaitRead(name)
	}
}

// awaitRead waits for a linearizable read, which a replica answers only when it has caught up.
func (q *largeQueue) awaitRead(name string) {
	q.mustRequest(http.MethodGet, name, fmt.Sprint("/jobs/", q.ids[len(q.ids)-1]))
}

// medianRestart kills each replica in turn, and measures the time from its start to its first read.
func (q *largeQueue) medianRestart() time.Duration {
	var times []time.Duration
	for _, name := range members {
		q.kill(name)
		_, err := q.add("", "", otherMembers(name)...) // an election is not part of the restart
		testutil.Must(q.t, err)
		begun := time.Now()
		q.start(name)
		q.awaitRead(name)
		times = append(times, time.Since(begun).Round(time.Millisecond))
		q.awaitMetric(name, "paxos_voting", 1)
	}
	q.t.Logf("restarts with %d MiB: %v", len(q.ids)*payloadBytes>>20, times)
	slices.Sort(times)
	return times[len(times)/2]
}

// rebuild wipes m3, while a caller adds up to 50 jobs of 16 KiB a second.
func (q *largeQueue) rebuild() {
	q.kill("m3")
	testutil.Must(q.t, os.RemoveAll(q.dirs["m3"]))
	var writes []time.Duration
	var last job
	load := harness.NewLoad(q.t)
	load.Go(func(n int) error {
		begun := time.Now()
		j, err := q.add(fmt.Sprint("rebuild-", n), largePayload(n)[:16<<10], members[n%2])
		writes = append(writes, time.Since(begun).Round(time.Millisecond))
		last = j
		sleep.For(q.ctx, 20*time.Millisecond)
		return err
	})
	q.start("m3")
	q.awaitRead("m3")
	q.awaitRebuild("m3")
	load.Stop()
	slices.Sort(writes)
	q.t.Logf("%v transfers; %d writes meanwhile: median %v, longest %v",
		q.metric("m3", "paxos_snapshots_taken_total"), len(writes), writes[len(writes)/2], slices.Max(writes))
	if testutil.Long() && slices.Max(writes) > 10*time.Second {
		q.t.Error("a write took more than 10 s during the rebuild")
	}
	q.mustRequest(http.MethodGet, "m3", fmt.Sprint("/jobs/", last.ID))
}

// checkPayloads reads the database of a stopped replica.
func (q *largeQueue) checkPayloads(name string) {
	db, err := bbolt.Open(filepath.Join(q.dirs[name], "jobs.db"), 0o600,
		&bbolt.Options{ReadOnly: true, MmapFlags: syscall.MAP_POPULATE})
	testutil.Must(q.t, err)
	testutil.Must(q.t, db.View(func(tx *bbolt.Tx) error {
		for n, id := range q.ids {
			if string(tx.Bucket([]byte("payloads")).Get(binary.BigEndian.AppendUint64(nil, id))) != largePayload(n) {
				return fmt.Errorf("%s lacks the payload of job %d", name, id)
			}
		}
		return nil
	}), db.Close())
}
