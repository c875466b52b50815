//go:build release && linux

package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxos/internal/base/sleep"
	"paxos/test/chaos/lossfs"
	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// TestJobsUnderFaults runs three replicas of the job queue in examples/jobs. It adds jobs during each kind of fault,
// and then checks the commands that each replica has applied. With PAXOS_LONG it repeats the faults in random order.
//
// The replica that leads runs a worker, which finishes the jobs. The worker's commands are fenced: they must be refused
// once another replica leads.
func TestJobsUnderFaults(t *testing.T) {
	skipWithoutNamespaces(t)
	program := buildProbedJobs(t)
	t.Parallel()
	q := &faultyQueue{disks: map[string]*lossfs.Disk{}, random: rand.New(rand.NewPCG(testutil.Seed(t), 0)),
		jobQueue: newQueue(t, program, "true", "--snapshot-slots=50", "--segment-bytes=1048576",
			"--allow-unsafe-filesystem")}
	for _, name := range members {
		q.mountDisk(name)
	}
	q.create()
	load := harness.NewLoad(t)
	for i := range members {
		load.Go(q.newCaller(i))
	}
	q.awaitTruncation()
	faults := []func(){q.cutPowerOfAll, q.loseDisk, q.pauseLeader, q.cutOffLeader, q.killOne, q.terminateLeader}
	if testutil.Long() {
		more := slices.Repeat(append(faults, func() { q.cutPower(q.anyMember()) }), 5)
		q.random.Shuffle(len(more), func(i, j int) { more[i], more[j] = more[j], more[i] })
		faults = append(faults, more...)
	}
	for _, fault := range faults {
		fault()
		q.awaitMoreJobs()
	}
	load.Stop()
	q.checkHistories()

	// As a control, send a replaced worker's command without the leader's fence. It is then applied, and checkLeaders
	// must detect it.
	q.mustRequest(http.MethodPost, "m1", "/mark/"+q.replacedWorker+"?unfenced")
	if err := checkLeaders(q.history("m1")); err == nil {
		t.Error("the check misses a command of a replaced leader")
	}
}

// buildProbedJobs builds examples/jobs with testdata/probe.go, which wraps its state machine and its worker. The probe
// records the applied commands, and adds three routes: /history returns those commands, /worker names the running
// worker, and /mark proposes a command on behalf of a worker.
func buildProbedJobs(t *testing.T) string {
	files := readExample(t, "jobs")
	probe, err := os.ReadFile("testdata/probe.go")
	testutil.Must(t, err)
	files["probe.go"] = string(probe)
	for original, replacement := range map[string]string{"OpenDisk(config, db)": "OpenDisk(config, recordingStore{db})",
		"service{r, db}": "newProbe(service{r, db})"} {
		if !strings.Contains(files["main.go"], original) {
			t.Fatalf("examples/jobs/main.go lacks %q", original)
		}
		files["main.go"] = strings.Replace(files["main.go"], original, replacement, 1)
	}
	return buildInExternalModule(t, files)
}

// faultyQueue is a queue on disks that can lose power.
type faultyQueue struct {
	*jobQueue
	random         *rand.Rand
	disks          map[string]*lossfs.Disk
	replacedWorker string // a worker whose replica has lost the leadership

	acknowledged sync.Map // payload → id
	count        atomic.Int64
}

func (q *faultyQueue) mountDisk(name string) {
	disk, err := lossfs.Mount(q.t.TempDir())
	testutil.Must(q.t, err)
	q.disks[name], q.dirs[name] = disk, disk.Dir+"/data"
	q.t.Cleanup(func() { testutil.Must(q.t, q.processes[name].Signal(syscall.SIGKILL, true), disk.Close()) })
}

// newCaller returns the load step of a caller that prefers replica i. It stays only a few jobs ahead of the worker.
func (q *faultyQueue) newCaller(i int) func(int) error {
	const ahead = 20
	replicas := slices.Concat(members[i:], members[:i])
	payload := func(n int) string { return fmt.Sprint(i, "-", n) }
	return func(n int) error {
		j, err := q.add(payload(n), payload(n), replicas...)
		if err != nil {
			return err
		}
		q.acknowledged.Store(payload(n), j.ID)
		q.count.Add(1)
		sleep.For(q.ctx, rand.N(40*time.Millisecond))
		if id, ok := q.acknowledged.Load(payload(n - ahead)); ok {
			return q.awaitDone(replicas[0], id.(uint64), payload(n-ahead))
		}
		return nil
	}
}

func (q *faultyQueue) awaitMoreJobs() {
	want := q.count.Load() + 10
	q.await("more jobs are acknowledged", func() bool { return q.count.Load() >= want })
}

func (q *faultyQueue) anyMember() string { return members[q.random.IntN(len(members))] }

// awaitLeader waits until one of the replicas runs a worker.
func (q *faultyQueue) awaitLeader(among []string) (name, worker string) {
	q.await(fmt.Sprint("one of ", among, " leads"), func() bool {
		return slices.ContainsFunc(among, func(m string) bool {
			name, worker = m, q.mustRequest(http.MethodGet, m, "/worker")
			return worker != ""
		})
	})
	return name, worker
}

func (q *faultyQueue) killOne() {
	name := q.anyMember()
	q.t.Log("kill", name)
	q.kill(name)
	q.awaitMoreJobs()
	q.start(name)
}

func (q *faultyQueue) terminateLeader() {
	name, _ := q.awaitLeader(members)
	q.t.Log("terminate", name)
	p := q.processes[name]
	testutil.Must(q.t, p.Signal(syscall.SIGTERM, true))
	if !p.Exits(q.timeout) || p.ExitCode() != 0 {
		q.t.Fatalf("no clean exit after SIGTERM: %s", p.LastLines())
	}
	q.start(name)
}

func (q *faultyQueue) cutPowerOfAll() { q.cutPower(members...) }

// cutPower simulates a power cut. It first slows the syncs, so that the cut is likely to interrupt one.
func (q *faultyQueue) cutPower(names ...string) {
	for _, name := range names {
		q.disks[name].Slow(20 * time.Millisecond)
	}
	q.awaitMoreJobs()
	for _, name := range names {
		q.disks[name].Cut()
	}
	for _, name := range names {
		testutil.Must(q.t, q.processes[name].Signal(syscall.SIGKILL, true))
		q.disks[name].Refuse()
		testutil.Must(q.t, q.processes[name].Wait())
		q.t.Logf("power cut at %s; unsynced changes: %+v", name, q.disks[name].Crash(q.random.IntN))
	}
	q.start(names...)
}

// loseDisk replaces one replica's disk, and waits until it has fetched a snapshot. It must follow a restart of all
// replicas, because until then the learners can serve the whole log from memory.
func (q *faultyQueue) loseDisk() {
	name := q.anyMember()
	q.t.Log("lose the disk of", name)
	q.kill(name)
	q.mountDisk(name)
	q.start(name)
	q.awaitRebuild(name)
}

func (q *faultyQueue) pauseLeader() {
	name, worker := q.awaitLeader(members)
	q.t.Log("pause", worker)
	testutil.Must(q.t, q.processes[name].Signal(syscall.SIGSTOP, false))
	q.awaitSuccessor(name, worker)
	testutil.Must(q.t, q.processes[name].Signal(syscall.SIGCONT, false))
	q.proposeAsReplacedWorker(name, worker)
}

func (q *faultyQueue) cutOffLeader() {
	name, worker := q.awaitLeader(members)
	q.t.Log("cut off", worker)
	for _, other := range otherMembers(name) {
		testutil.Must(q.t, q.network.Cut(netns.Link{From: name, To: other}, netns.Link{From: other, To: name}))
	}
	q.awaitSuccessor(name, worker)
	testutil.Must(q.t, q.network.Heal())
	q.proposeAsReplacedWorker(name, worker)
}

// awaitSuccessor waits until another worker has replaced this one. It checks the history too, because an earlier leader
// that gets no CPU may not know yet that it no longer leads.
func (q *faultyQueue) awaitSuccessor(name, worker string) {
	q.await(worker+" has a successor", func() bool {
		next, _ := q.awaitLeader(otherMembers(name))
		all := workerSequence(q.history(next))
		return all[len(all)-1] != worker
	})
	q.replacedWorker = worker
}

// proposeAsReplacedWorker sends a command as a replaced worker that has not noticed it yet. The command must be
// refused.
func (q *faultyQueue) proposeAsReplacedWorker(name, worker string) {
	if got := q.mustRequest(http.MethodPost, name, "/mark/"+worker); got != "refused" {
		q.t.Errorf("a late command of %s was %s", worker, got)
	}
}

// entry is a command that a replica has applied.
type entry struct {
	Index, Time int64
	Command     struct {
		Op string
		job
	}
	Payload string
	Job     job // the result
}

func (q *faultyQueue) history(name string) (history []entry) {
	for line := range strings.Lines(q.mustRequest(http.MethodGet, name, "/history")) {
		var e entry
		testutil.Must(q.t, json.Unmarshal([]byte(line), &e))
		history = append(history, e)
	}
	return history
}

func (q *faultyQueue) checkHistories() {
	acknowledged := map[string]uint64{}
	for payload, id := range q.acknowledged.Range {
		acknowledged[payload.(string)] = id.(uint64)
		testutil.Must(q.t, q.awaitDone(q.anyMember(), id.(uint64), payload.(string)))
	}
	var earlier []entry
	for _, name := range members {
		history := q.history(name)
		if err := errors.Join(checkJobs(history, acknowledged), checkLeaders(history)); err != nil {
			q.t.Fatalf("%s: %v", name, err)
		}
		if len(history) < len(earlier) || !slices.Equal(history[:len(earlier)], earlier) {
			q.t.Fatalf("the history of %s does not continue that of the replica before it", name)
		}
		earlier = history
	}
	q.t.Logf("%d jobs, %d commands, %d leaders", len(acknowledged), len(earlier), len(workerSequence(earlier)))
}

// checkJobs returns an error unless each command was applied once, and each job was added once and finished once.
func checkJobs(history []entry, acknowledged map[string]uint64) error {
	results := map[uint64][]string{}
	for i, e := range history {
		switch {
		case e.Index != int64(i+1):
			return fmt.Errorf("command %d has another index: %+v", i+1, e)
		case e.Command.Op == "add" && acknowledged[e.Payload] != e.Job.ID:
			return fmt.Errorf("job %d was also added as %+v", acknowledged[e.Payload], e)
		case e.Command.Op == "finish" && !e.Job.Done: // an ignored finish may still be a duplicate
			if slices.ContainsFunc(history[:i], func(f entry) bool { return f.Command == e.Command }) {
				return fmt.Errorf("a worker's command was applied twice: %+v", e)
			}
		case e.Job.Done:
			results[e.Job.ID] = append(results[e.Job.ID], e.Job.Result)
		}
	}
	for payload, id := range acknowledged {
		if !slices.Equal(results[id], []string{resultOf(payload)}) {
			return fmt.Errorf("job %d has the results %q", id, results[id])
		}
	}
	return nil
}

// workerSequence returns the workers in the order of their commands, with consecutive repeats removed.
func workerSequence(history []entry) (names []string) {
	for _, e := range history {
		if e.Command.Worker != "" {
			names = append(names, e.Command.Worker)
		}
	}
	return slices.Compact(names)
}

// checkLeaders returns an error if a worker's command was applied after a command of its successor.
func checkLeaders(history []entry) error {
	names := workerSequence(history)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("a command of %s was applied after %s had begun", name, names[i-1])
		}
	}
	return nil
}
