//go:build release && linux

package replica

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// jobQueue is three replicas of the job queue in examples/jobs, each a process in its own network namespace. The test
// fails if one exits by itself.
type jobQueue struct {
	t         *testing.T
	ctx       context.Context // ends with the test, or when a process has ended by itself
	abort     context.CancelCauseFunc
	network   *netns.World
	http      *http.Client
	timeout   time.Duration
	dirs      map[string]string
	processes map[string]*harness.Process
	isCreated bool
}

// job is a job of examples/jobs.
type job struct {
	ID             uint64
	Attempt        int
	Worker, Result string
	Done           bool
}

func resultOf(payload string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(payload))) }

func skipWithoutNamespaces(t *testing.T) {
	if err := netns.Possible(); err != nil {
		t.Skip(err)
	}
}

// newQueue returns a queue without starting it. Each process will first run the shell command prepare.
func newQueue(t *testing.T, program, prepare string, flags ...string) *jobQueue {
	dir := harness.Dir(t)
	w, err := netns.NewFree("pxjob", members...)
	testutil.Must(t, err)
	q := &jobQueue{t: t, network: w, timeout: 3 * time.Minute, dirs: map[string]string{},
		processes: map[string]*harness.Process{},
		http:      &http.Client{Transport: &http.Transport{DialContext: w.Dial, MaxIdleConnsPerHost: 16}}}
	q.ctx, q.abort = context.WithCancelCause(t.Context())
	for _, name := range members {
		q.dirs[name] = filepath.Join(dir, name)
		q.processes[name] = &harness.Process{Log: q.dirs[name] + ".log", Command: func() *exec.Cmd {
			return exec.Command("sh", slices.Concat([]string{"-c", prepare + ` && exec "$@"`, "sh",
				"nsenter", "--net=" + w.Path(name), // unlike ip netns exec, it leaves the cgroup's limit visible
				program, "-name", name, "-members", memberList(w, members...), "-dir", q.dirs[name], "-listen", ":8080",
				fmt.Sprint("-init=", !q.isCreated && name == "m1"), "--", "--heal-after=1s", "--log-level=info",
				"--insecure",
			}, harness.DiskFlags(dir), flags)...)
		}}
	}
	t.Cleanup(func() {
		q.kill(members...)
		q.http.CloseIdleConnections()
		testutil.Must(t, w.Close())
	})
	return q
}

// create starts m2 and m3, waits until they answer, and then starts m1, which initialises the cluster.
func (q *jobQueue) create() {
	q.start("m2", "m3")
	for _, name := range otherMembers("m1") {
		q.awaitMetric(name, "paxos_voting", 0)
	}
	q.start("m1")
	q.isCreated = true
	for _, name := range members {
		q.awaitMetric(name, "paxos_voting", 1)
	}
}

func otherMembers(name string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(m string) bool { return m == name })
}

func (q *jobQueue) start(names ...string) {
	for _, name := range names {
		testutil.Must(q.t, q.processes[name].Start(func(err error) { q.t.Error(err); q.abort(err) }))
	}
}

func (q *jobQueue) kill(names ...string) {
	for _, name := range names {
		testutil.Must(q.t, q.processes[name].End(syscall.SIGKILL))
	}
}

// retry calls try until it succeeds.
func (q *jobQueue) retry(what string, try func() error) error {
	var last error
	if err := harness.Until(q.ctx, q.timeout, what, func() bool { last = try(); return last == nil }); err != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return nil
}

func (q *jobQueue) await(what string, condition func() bool) {
	q.t.Helper()
	testutil.Must(q.t, harness.Until(q.ctx, q.timeout, what, condition))
}

// mustRequest repeats a request without a body until the replica answers it, and returns the response body.
func (q *jobQueue) mustRequest(method, name, path string) (body string) {
	q.t.Helper()
	testutil.Must(q.t, q.retry(name+path, func() (err error) {
		body, err = send(q.ctx, q.http, request{method: method, url: "http://" + name + ":8080" + path})
		return err
	}))
	return body
}

// add adds a job under an idempotency key. After a failure it tries the next of the replicas.
func (q *jobQueue) add(key, payload string, replicas ...string) (j job, err error) {
	attempt := 0
	err = q.retry("add job "+key, func() error {
		url := "http://" + replicas[attempt%len(replicas)] + ":8080/jobs"
		attempt++
		body, err := send(q.ctx, q.http, request{http.MethodPost, url, key, payload})
		return cmp.Or(err, json.Unmarshal([]byte(body), &j))
	})
	return j, err
}

// awaitDone waits until a replica has a job's result.
func (q *jobQueue) awaitDone(name string, id uint64, payload string) error {
	url := fmt.Sprint("http://", name, ":8080/jobs/", id)
	return q.retry(url, func() error {
		body, err := send(q.ctx, q.http, request{url: url})
		if err == nil && !strings.Contains(body, resultOf(payload)) {
			return fmt.Errorf("the result is missing: %s", body)
		}
		return err
	})
}

// metric returns the value of a replica's metric, or -1 if the replica does not answer.
func (q *jobQueue) metric(name, metric string) float64 {
	page, _ := send(q.ctx, q.http,
		request{url: fmt.Sprint("http://", q.network.Address(name), ":6001/machine/metrics")})
	return numberAfter(metric+`(?:\{.*\})?`, page)
}

func (q *jobQueue) awaitMetric(name, metric string, least float64) {
	q.t.Helper()
	q.await(fmt.Sprint(metric, " of ", name, " reaches ", least), func() bool {
		return q.metric(name, metric) >= least
	})
}

// numberAfter returns the number that follows a pattern at the beginning of a line, or -1.
func numberAfter(pattern, text string) float64 {
	if found := regexp.MustCompile(`\n` + pattern + `\s+(\S+)`).FindStringSubmatch(text); found != nil {
		if n, err := strconv.ParseFloat(found[1], 64); err == nil {
			return n
		}
	}
	return -1
}

// awaitTruncation waits until no acceptor has the first slot, and each learner would start from a snapshot.
func (q *jobQueue) awaitTruncation() {
	for _, name := range members {
		q.awaitMetric(name, "paxos_floor_slot", 2)
		q.awaitMetric(name, "paxos_snapshot_slot", 1)
	}
}

// awaitRebuild waits until a replica has fetched the state of another, and votes.
func (q *jobQueue) awaitRebuild(name string) {
	q.awaitMetric(name, "paxos_snapshots_taken_total", 1)
	q.awaitMetric(name, "paxos_voting", 1)
}
