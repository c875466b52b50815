//go:build release && linux

package integration

import (
	"context"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

const (
	largeStepTimeout = 30 * time.Minute // for each step
	largeMemory      = 1 << 30
	largeValueBytes  = 16_000
	largeCallers     = 32

	packCopies     = 2   // a cluster's only learner keeps each pack twice
	diskPerCopy    = 2.5 // the most disk that one copy may take, as a multiple of the state
	startTimeSlack = 2   // the time to start may grow this many times faster than the state
)

var (
	largeMiB = flag.Int64("large-mib", 10<<10, "MiB of values in the long form of TestMachineWithALargeState")
	shuffled = flag.Bool("large-shuffled", false, "overwrite them in random order, which needs more disk")
)

// TestMachineWithALargeState fills one machine in a cgroup of 1 GiB, overwrites all values, kills and starts the
// machine, makes a backup under writes, and restores the backup. paxosctl has the same memory limit. The test needs
// root.
//
// With PAXOS_LONG the state has 1 and then 10 GiB, the test needs 40 GiB in TMPDIR, and it also checks disk use and
// start time. Values are overwritten oldest first, so whole packs become garbage. With -large-shuffled, every pack
// keeps some live values until the end.
func TestMachineWithALargeState(t *testing.T) {
	if !testutil.Long() { // a long election timeout, because other tests load the processors
		runLargeState(t, 16<<20, "--values", "disk", "--snapshot-bytes", fmt.Sprint(32<<20), "--election-timeout", "3s")
		return
	}
	const factor = 10
	size := *largeMiB << 20
	checkFreeDisk(t, size)
	var starts []time.Duration
	for _, size := range []int64{size / factor, size} {
		t.Run(fmt.Sprint(size>>20, " MiB"), func(t *testing.T) { starts = append(starts, runLargeState(t, size)) })
	}
	if len(starts) == 2 {
		ratio := starts[1].Seconds() / starts[0].Seconds()
		t.Logf("a state %d times as large takes %.1f times as long to start", factor, ratio)
		if ratio > startTimeSlack*factor {
			t.Error("the time of a start grows faster than the state")
		}
	}
}

func checkFreeDisk(t *testing.T, size int64) {
	need := (packCopies + 2) * size // the packs, the backup, and as much again for garbage and the journal
	if *shuffled {
		need = (packCopies*diskPerCopy + 1) * size
	}
	var disk syscall.Statfs_t
	testutil.Must(t, syscall.Statfs(os.TempDir(), &disk))
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < need {
		t.Fatalf("%s has %d MiB free, and the test needs %d: set TMPDIR, or lower -large-mib",
			os.TempDir(), free>>20, need>>20)
	}
}

// largeMachine is a cluster that a test fills with size bytes of values.
type largeMachine struct {
	*cluster
	size   int64
	script string // a shell script that runs its arguments in a new cgroup
	store  *client.Client
}

// runLargeState runs all steps with a state of size bytes. It returns the time from the kill to the first write.
func runLargeState(t *testing.T, size int64, args ...string) time.Duration {
	m := &largeMachine{size: size, script: harness.MemoryCgroups(t, largeMemory) + ` && exec "$@"`}
	options := local.Options{Machines: 1, Program: viaShellScript(m.script), Args: args}
	m.cluster = startClusterAsGiven(t, options)
	m.AwaitVersion(paxos.Reads) // the newest cluster version
	m.store = m.Store()
	m.measureStep("fill", m.withoutElection(func() { m.putAll(0, false) }))
	m.measureStep("overwrite", m.withoutElection(func() { m.putAll(1, *shuffled) }))
	start := m.measureStep("kill, start and a write", func() {
		m.must(m.Kill())
		m.must(m.Start())
		m.awaitWrite()
	})
	m.measureStep("read all values", m.checkAll)
	backup := filepath.Join(t.TempDir(), "backup")
	m.measureStep("backup, under writes", m.withoutElection(func() {
		load := harness.NewLoad(t)
		defer load.Stop()
		load.Go(func(n int) error {
			sleep.For(t.Context(), 10*time.Millisecond) // the backup keeps garbage on the disk
			return m.put(n%m.keyCount(), 1)
		})
		m.runInCgroup(nil, "backup", backup, "--rate", "0")
	}))
	m.must(m.Kill())
	m.must(os.RemoveAll(m.Dir())) // makes room for the next cluster

	m.cluster = newCluster(t, options)
	m.must(m.Start())
	m.must(m.WaitAnswering(harness.Context(t), nil))
	m.connect()
	m.store = m.Store()
	m.measureStep("restore and a write", func() {
		m.restore(backup)
		m.awaitWrite()
	})
	m.measureStep("read all restored values", m.checkAll)
	return start
}

func (m *largeMachine) keyCount() int { return int(m.size / largeValueBytes) }

// measureStep logs the time, disk and memory of a step, and returns the time.
func (m *largeMachine) measureStep(what string, run func()) time.Duration {
	ctx, stop := context.WithCancel(m.t.Context())
	defer stop()
	begun, dir, peakDisk := time.Now(), m.Dir(), make(chan int64, 1)
	go func() {
		var peak int64
		for sleep.For(ctx, 250*time.Millisecond) {
			peak = max(peak, allocatedBytes(dir))
		}
		peakDisk <- max(peak, allocatedBytes(dir))
	}()
	run()
	took := time.Since(begun)
	stop()
	disk := float64(<-peakDisk) / float64(m.size)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.State("m1-learner").PID))
	m.must(err)
	m.t.Logf("%s: %.1f s; disk at most %.2f × the state, %.2f × for each copy; at most %d MiB resident so far",
		what, took.Seconds(), disk, disk/packCopies, m.numberAfter(`VmHWM:`, string(status))>>10)
	// In a smaller state, the journal and the history outweigh the values.
	if m.size > 2*largeMemory && (disk > packCopies*diskPerCopy || disk > diskPerCopy && !*shuffled) {
		m.t.Errorf("%s: too much disk", what)
	}
	return took
}

// allocatedBytes returns the disk space of the files below dir. It skips files that are removed meanwhile.
func allocatedBytes(dir string) (sum int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			sum += 512 * info.Sys().(*syscall.Stat_t).Blocks
		}
		return nil
	})
	return sum
}

// numberAfter returns the number that follows a pattern at the beginning of a line.
func (m *largeMachine) numberAfter(pattern, text string) int {
	found := regexp.MustCompile(`(?m)^` + pattern + `\s+(\d+)`).FindStringSubmatch(text)
	if found == nil {
		m.t.Fatalf("no %s in %.500s", pattern, text)
	}
	n, err := strconv.Atoi(found[1])
	m.must(err)
	return n
}

// withoutElection wraps run, so that the test fails if an election happens during it.
func (m *largeMachine) withoutElection(run func()) func() {
	elections := func() int {
		return m.numberAfter(`paxos_elections_stood_total\{.*\}`, m.getBody("m1-proposer", "/metrics"))
	}
	return func() {
		before := elections()
		run()
		if n := elections() - before; n > 0 {
			m.t.Errorf("%d elections happened, want none", n)
		}
	}
}

// largeKey returns the nth key. Multiplying by a prime scatters consecutive keys over 1,000 prefixes.
func largeKey(n int) string { return fmt.Sprintf("large/%03d/%07d", n*7919%1000, n) }

// largeValue returns the value that the nth key gets in a round of writes.
func largeValue(n, round int) string {
	word := fmt.Sprintf("%08d.%d", n, round)
	return strings.Repeat(word, largeValueBytes/len(word))
}

func (m *largeMachine) put(n, round int) error {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	_, err := m.store.Put(ctx, largeKey(n), largeValue(n, round))
	return err
}

func (m *largeMachine) awaitWrite() {
	m.Await(largeStepTimeout, "a write", func() bool {
		if m.State("m1-learner").PID == 0 {
			m.t.Fatal("the machine has ended")
		}
		status, _, _ := m.Post("m1-client", "/send", map[string]string{"value": "v"}) // the Go client would back off
		return status == http.StatusOK
	})
}

// eachKey calls f with the number of each key, from several callers. No call may fail.
func (m *largeMachine) eachKey(f func(n int) error) {
	var next atomic.Int64
	callers, ctx := errgroup.WithContext(m.t.Context())
	for range largeCallers {
		callers.Go(func() error {
			for n := int(next.Add(1)) - 1; n < m.keyCount() && ctx.Err() == nil; n = int(next.Add(1)) - 1 {
				if err := f(n); err != nil {
					return fmt.Errorf("call %d of %d: %w", n, m.keyCount(), err)
				}
			}
			return nil
		})
	}
	m.must(callers.Wait())
}

func (m *largeMachine) putAll(round int, shuffle bool) {
	order := rand.Perm(m.keyCount())
	m.eachKey(func(n int) error {
		if shuffle {
			n = order[n]
		}
		return m.put(n, round)
	})
}

func (m *largeMachine) checkAll() {
	m.eachKey(func(n int) error {
		ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
		defer cancel()
		got, err := m.store.Get(ctx, largeKey(n))
		if err == nil && (got.Value == nil || *got.Value != largeValue(n, 1)) {
			return fmt.Errorf("%s has the wrong value", largeKey(n))
		}
		return err
	})
}

// restore removes the backup as soon as it is read, because paxosctl keeps a copy of the values on the disk.
func (m *largeMachine) restore(backup string) {
	cat := exec.CommandContext(m.t.Context(), "sh", "-c", `cat "$0" && rm "$0"`, backup)
	out, err := cat.StdoutPipe()
	m.must(err)
	m.must(cat.Start())
	m.runInCgroup(out, "restore", "-")
	m.must(cat.Wait())
}

// runInCgroup runs paxosctl in a cgroup of its own.
func (m *largeMachine) runInCgroup(stdin io.Reader, args ...string) {
	ctx, cancel := context.WithTimeout(m.t.Context(), largeStepTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", m.script, "sh", paxosctlPath)
	cmd.Args = append(append(cmd.Args, args...), "--data", m.Dir())
	cmd.Stdin = stdin
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("paxosctl %s: %v\n%s", args[0], err, out)
	}
	peak := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	m.t.Logf("paxosctl %s: at most %d MiB resident", args[0], peak>>10)
}
