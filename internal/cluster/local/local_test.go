package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// TestMain runs the test binary as a fake node if it is called as "fake ROLE --id … --listen …".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "fake" {
		runFakeNode(os.Args[2:])
		return
	}
	os.Exit(m.Run())
}

// runFakeNode answers as a node would, until SIGTERM. It refuses the first three writes and the read that follows.
// These flags change its behaviour:
//
//	--ignore-sigterm  keep running after SIGTERM
//	--crash           log a reason and exit at once
//	--refuse-reads    refuse every read
//	--hang ID         the node ID never answers
//	--late ID         the node ID answers its first three health checks with "waiting"
//	--cluster ID      report this cluster id
func runFakeNode(args []string) {
	flag := func(name string) string {
		if i := slices.Index(args, name); i >= 0 && i+1 < len(args) {
			return args[i+1]
		}
		return ""
	}
	if slices.Contains(args, "--crash") {
		fmt.Fprintf(os.Stderr, "{\"level\":\"info\",\"msg\":\"starting\"}\n%s has crashed\nsee --help\n", flag("--id"))
		os.Exit(1)
	}
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	l, err := net.Listen("tcp", flag("--listen"))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	id := flag("--id")
	if id == flag("--hang") {
		http.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		go func() { _ = http.Serve(l, nil) }()
		<-terminated
		return
	}
	var healthChecks atomic.Int32
	http.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) {
		status := "ok"
		if id == flag("--late") && healthChecks.Add(1) <= 3 {
			status = "waiting"
		}
		fmt.Fprintf(w, `{"node":%q,"status":%q,"cluster":%q}`, id, status, flag("--cluster"))
	})
	http.HandleFunc("/leader", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"node":%q,"leading":%t}`, id, id == "proposer2")
	})
	http.HandleFunc("/init", func(w http.ResponseWriter, _ *http.Request) { answerInit(w, flag("--data")) })
	var requests atomic.Int32
	http.HandleFunc("/kv/", func(w http.ResponseWriter, r *http.Request) {
		n := requests.Add(1)
		fmt.Fprintln(os.Stderr, r.Method, n)
		if r.Method == http.MethodDelete && n > 3 {
			fmt.Fprint(w, `{"deleted":"0"}`)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		if n <= 5 || slices.Contains(args, "--refuse-reads") {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"type":"urn:paxos:no-learner","detail":"learner1 reads its snapshot"}`)
			return
		}
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"type":"urn:paxos:no-such-key","detail":"there is no such key"}`)
	})
	go func() { _ = http.Serve(l, nil) }()
	for range terminated {
		if !slices.Contains(args, "--ignore-sigterm") {
			return
		}
	}
}

// answerInit answers "forming" to the first request, and "done" to later ones.
func answerInit(w http.ResponseWriter, data string) {
	if _, err := os.Stat(filepath.Join(data, "asked")); err == nil {
		fmt.Fprint(w, `{"progress":"done","current":"0123456789abcdef0123456789abcdef"}`)
		return
	}
	_ = os.MkdirAll(data, 0o755)
	_ = os.WriteFile(filepath.Join(data, "asked"), nil, 0o644)
	w.WriteHeader(http.StatusAccepted)
	fmt.Fprint(w, `{"progress":"forming","waiting":["acceptor2"]}`)
}

// newFakeCluster returns a cluster of five fake nodes on free ports. It does not start them.
func newFakeCluster(t *testing.T, dir string, args ...string) *Cluster {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c, err := New(Options{Dir: dir, Program: []string{self, "fake"}, PortOffset: ports.Offset(t), Args: args,
		Proposers: 2, Acceptors: 1, Learners: 1, Clients: 1})
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, c.Kill()) })
	return c
}

// testContext returns a context that times out after testutil.Patience.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	t.Cleanup(cancel)
	return ctx
}

func TestClusterStartsInitialisesAndStops(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	fresh, err := c.Fresh()
	if err != nil || !fresh {
		t.Fatalf("Fresh of an empty directory = %v, %v; want true", fresh, err)
	}
	testutil.Must(t, c.Start())
	var reported []string
	testutil.Must(t, c.WaitAnswering(testContext(t), func(s string) { reported = append(reported, s) }))
	clusterID, err := c.Initialise(testContext(t), func(s string) { reported = append(reported, s) })
	if err != nil || clusterID.IsZero() ||
		!strings.Contains(strings.Join(reported, "\n"), "[acceptor2] have not answered") {
		t.Errorf("Initialise = %v, %v with progress %q; want an id, after waiting for acceptor2", clusterID, err,
			reported)
	}
	if leader, err := c.WaitReady(testContext(t), nil); err != nil || leader != "proposer2" {
		t.Errorf("WaitReady = %s, %v; want proposer2", leader, err)
	}
	if fresh, err := c.Fresh(); err != nil || fresh {
		t.Errorf("Fresh of a directory in use = %v, %v; want false", fresh, err)
	}
	before := c.State("client1")
	testutil.Must(t, c.Start())
	if now := c.State("client1"); now != before || now.Status != Running {
		t.Errorf("starting a running node changed its state from %+v to %+v", before, now)
	}
	testutil.Must(t, c.Stop(testContext(t)))
	for _, n := range c.Nodes() {
		if st := c.State(n.ID); st != (State{Status: Stopped}) {
			t.Errorf("%s after Stop: %+v", n.ID, st)
		}
	}
	addresses, err := os.ReadFile(filepath.Join(c.Dir(), "addresses"))
	lines := strings.Split(string(addresses), "\n")
	if err != nil || len(lines) != 6 || lines[4] != "client1="+c.NodesWithRole(paxos.ClientRole)[0].Address {
		t.Errorf("addresses file = %q, %v; want five lines, with client1 last", addresses, err)
	}
	saved, found, err := LoadOptions(c.Dir())
	if err != nil || !found || saved.PortOffset != c.opts.PortOffset || saved.Clients != 1 {
		t.Errorf("saved options = %+v, %v, %v; want those of the start", saved, found, err)
	}
}

func TestNodesArePausedResumedKilled(t *testing.T) {
	c := newFakeCluster(t, t.TempDir(), "--ignore-sigterm")
	testutil.Must(t, c.Start("learner1", "client1"))
	testutil.Must(t, c.WaitAnswering(testContext(t), nil, "learner1", "client1"))
	testutil.Must(t, c.Pause("learner1"))
	if st := c.State("learner1"); st.Status != Paused || st.PID == 0 {
		t.Errorf("state after Pause = %+v", st)
	}
	testutil.Must(t, c.Resume("learner1"))
	if st := c.State("learner1"); st.Status != Running {
		t.Errorf("state after Resume = %+v", st)
	}
	testutil.Must(t, c.Kill("learner1"))
	if st := c.State("learner1"); st.Status != Stopped || st.Hint != "" {
		t.Errorf("state after Kill = %+v", st)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := c.Stop(ctx, "client1"); err == nil || !strings.Contains(err.Error(), "client1 did not stop in time") {
		t.Errorf("a node that ignores SIGTERM: %v", err)
	}
	if st := c.State("client1"); st.Status != Stopped {
		t.Errorf("a node that ignores SIGTERM: %+v", st)
	}
}

func TestEndedErrorQuotesTheLog(t *testing.T) {
	c := newFakeCluster(t, t.TempDir(), "--crash")
	testutil.Must(t, c.Start("client1"))
	err := c.WaitAnswering(testContext(t), nil, "client1")
	var ended *EndedError
	if !errors.As(err, &ended) || ended.Hint != "client1 has crashed" || ended.Log != c.LogFile("client1") {
		t.Errorf("WaitAnswering = %v, want an EndedError with the reason from the log", err)
	}
}

// After a normal shutdown, a caller may find the process gone while its pid file still exists. That must not be
// reported as a crash.
func TestExitReasonComesFromTheLastLogLine(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, os.MkdirAll(filepath.Dir(c.LogFile("client1")), 0o755))
	for log, want := range map[string]string{
		`{"level":"info","msg":"stopping"}` + "\n" + `{"level":"info","msg":"stopped"}`: "",
		`{"level":"info","msg":"stopping"}`: "probably killed: it logged " +
			"no reason",
		`{"level":"error","msg":"the node ends","error":"a full disk"}`: "the node ends: a full disk",
		"": "its process is gone, and its log is empty",
	} {
		testutil.Must(t, os.WriteFile(c.LogFile("client1"), []byte(log+"\n"), 0o644))
		if got := c.exitReason("client1"); got != want {
			t.Errorf("log %s: exitReason = %q, want %q", log, got, want)
		}
	}
}

func TestStartStartsNoNodeIfAPortIsTaken(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	last := c.nodes[len(c.nodes)-1]
	l, err := net.Listen("tcp", last.Gossip)
	testutil.Must(t, err)
	defer func() { _ = l.Close() }()
	err = c.Start()
	var taken *PortError
	if !errors.As(err, &taken) || taken.ID != last.ID || !strings.Contains(err.Error(), last.Gossip) || !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("Start = %v, want a PortError for %s", err, last.Gossip)
	}
	for _, n := range c.Nodes() {
		if st := c.State(n.ID); st.Status != Stopped {
			t.Errorf("state of %s = %+v, want stopped", n.ID, st)
		}
	}
}

func TestReusedProcessIDIsNeverSignalled(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, c.Start("client1"))
	p, found, err := c.readPIDFile("client1")
	if err != nil || !found {
		t.Fatal(found, err)
	}
	// The pid file has client1's process id with another start time, as if the id had been reused.
	testutil.Must(t, os.WriteFile(c.pidFile("learner1"), []byte(strconv.Itoa(p.pid)+" 1@another-boot\n"), 0o644))
	if st := c.State("learner1"); st.Status != Stopped {
		t.Errorf("state of learner1 = %+v, want stopped", st)
	}
	testutil.Must(t, c.Kill("learner1"))
	testutil.Must(t, c.Stop(testContext(t), "learner1"))
	if st := c.State("client1"); st.Status != Running || st.PID != p.pid {
		t.Errorf("state of client1 = %+v, want it still running", st)
	}
	testutil.Must(t, os.WriteFile(c.pidFile("learner1"), []byte("-1 x\n"), 0o644))
	if err := c.Kill("learner1"); err == nil {
		t.Error("a pid file that names no process is accepted")
	}
	testutil.Must(t, os.Remove(c.pidFile("learner1")))
}

func TestUnknownNodesAndInvalidOptionsAreRefused(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	var unknown *NotFoundError
	for _, err := range []error{c.Start("acceptor9"), c.Kill("acceptor9"), c.Pause("x"), c.Stop(t.Context(), "y"), c.WaitAnswering(t.Context(), nil, "z")} {
		if !errors.As(err, &unknown) || !strings.Contains(err.Error(), "acceptor1") {
			t.Errorf("error = %v, want a NotFoundError that lists the nodes", err)
		}
	}
	for _, o := range []Options{{}, {Dir: "x", PortOffset: 60000}, {Dir: "x", Acceptors: -1}, {Dir: "x", Clients: 100}} {
		if _, err := New(o); err == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
	c.opts.Acceptors = 3
	testutil.Must(t, os.MkdirAll(c.Dir(), 0o755))
	testutil.Must(t, c.save())
	c.opts.Acceptors = 5
	if err := c.checkNodeCounts(); err == nil || !strings.Contains(err.Error(), "3 acceptors, not 5") {
		t.Errorf("error for another number of acceptors = %v, want a refusal", err)
	}
}

func TestDefaultPorts(t *testing.T) {
	c, err := New(Options{Dir: "x"})
	testutil.Must(t, err)
	var got []string
	for _, n := range c.Nodes() {
		got = append(got, string(n.ID)+"="+strings.TrimPrefix(n.Address, "127.0.0.1:")+"/"+strings.TrimPrefix(n.Gossip, "127.0.0.1:"))
	}
	want := "proposer1=3001/13001 proposer2=3002/13002 proposer3=3003/13003 acceptor1=4001/14001 acceptor2=4002/14002 " +
		"acceptor3=4003/14003 learner1=5001/15001 learner2=5002/15002 client1=6001/16001 client2=6002/16002"
	if strings.Join(got, " ") != want {
		t.Errorf("ports = %s, want %s", got, want)
	}
}

func TestFreshMeansThatNoLearnerBelongsToACluster(t *testing.T) {
	c, err := New(Options{Dir: t.TempDir()})
	testutil.Must(t, err)
	dir := c.DataDir("learner2")
	testutil.Must(t, os.MkdirAll(dir, 0o755))
	for _, s := range []struct {
		cluster paxos.ClusterID
		want    bool
	}{{paxos.ClusterID{}, true}, {paxos.ClusterID{1}, false}} {
		testutil.Must(t, wal.WriteIdentity(wal.OS(), dir, wal.StoredIdentity{Starts: 1,
			Identity: paxos.Identity{Node: "learner2", Cluster: s.cluster, Store: 1}}))
		if fresh, err := c.Fresh(); err != nil || fresh != s.want {
			t.Errorf("with a learner of cluster %q: Fresh = %v, %v; want %v", s.cluster, fresh, err, s.want)
		}
	}
}

func TestFreshMeansThatNoAcceptorHasEverWritten(t *testing.T) {
	c, err := New(Options{Dir: t.TempDir()})
	testutil.Must(t, err)
	dir := c.DataDir("acceptor2")
	testutil.Must(t, os.MkdirAll(dir, 0o755))
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "LOCK"), nil, 0o644))
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "tls-required"), []byte("all 0\n"), 0o644))
	if fresh, err := c.Fresh(); err != nil || !fresh {
		t.Errorf("with only the lock and TLS files: Fresh = %v, %v; want true", fresh, err)
	}
	testutil.Must(t, os.WriteFile(filepath.Join(dir, "identity.tmp"), nil, 0o644))
	if fresh, err := c.Fresh(); err != nil || fresh {
		t.Errorf("with another file: Fresh = %v, %v; want false", fresh, err)
	}
}

func TestKeepCopiesAProgramOnceAndRemovesOthers(t *testing.T) {
	dir, program := t.TempDir(), filepath.Join(t.TempDir(), "program")
	keep := func(content string) string {
		testutil.Must(t, os.WriteFile(program, []byte(content), 0o755))
		path, err := InstallProgram(dir, program)
		testutil.Must(t, err)
		text, err := os.ReadFile(path)
		if err != nil || string(text) != content {
			t.Errorf("copy = %q, %v; want %q", text, err, content)
		}
		return path
	}
	one := keep("one")
	if again := keep("one"); again != one {
		t.Errorf("the same program was copied to %s, then to %s", one, again)
	}
	keep("two")
	left, err := filepath.Glob(filepath.Join(dir, "bin", "*"))
	if err != nil || len(left) != 1 {
		t.Errorf("files in bin = %v, %v; want one", left, err)
	}
}

func TestWaitLeaderTimeoutNamesStoppedProposers(t *testing.T) {
	c, err := New(Options{Dir: t.TempDir(), PortOffset: 44000})
	testutil.Must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := c.WaitLeader(ctx); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "proposer1 (stopped)") {
		t.Errorf("WaitLeader = %v, want a timeout that names proposer1", err)
	}
	if _, err := c.Health(t.Context(), paxos.NodeID("nobody")); err == nil {
		t.Error("Health accepts an unknown node")
	}
}
