package peers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/test/bench/peers/etcd"
	"paxos/test/bench/system"
	"paxos/test/support/testutil"
)

const (
	quorum    = 2
	pageBytes = 4096 // the minimum that a synced write sends to the disk
	protocol  = "grpc"
	timeout   = 30 * time.Second
)

// startPeer builds a peer (a system that the benchmark compares ours with, such as etcd), and starts it on a real disk.
func startPeer(t *testing.T, name string) system.System {
	t.Helper()
	testutil.Must(t, Build(t.Context(), "..", programDir, name))
	c, err := New(name, programDir)
	testutil.Must(t, err)
	dir, err := os.MkdirTemp(".", "bench-data-")
	testutil.Must(t, err)
	dir, err = filepath.Abs(dir)
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, os.RemoveAll(dir)) })
	t.Cleanup(func() { testutil.Must(t, c.Stop()) })
	testutil.Must(t, c.Start(t.Context(), dir))
	if n := len(c.Processes()); n != 3 {
		t.Fatalf("%s has %d processes", name, n)
	}
	return c
}

var programDir string

func TestMain(m *testing.M) {
	code := func() int {
		dir, err := os.MkdirTemp("", "peers-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		programDir = dir
		defer func() { _ = os.RemoveAll(dir) }()
		return m.Run()
	}()
	os.Exit(code)
}

func newUser(t *testing.T, c system.System, n int) system.User {
	t.Helper()
	w, err := c.Connect(protocol)
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, w.Close()) })
	u, err := w.User(n)
	testutil.Must(t, err)
	return u
}

func timeoutContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func TestEveryPeerServesSyncsAndSurvivesLeaderLoss(t *testing.T) {
	for _, name := range Names() {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // the subtests mostly wait
			c := startPeer(t, name)
			if got := c.Name(); got != name {
				t.Errorf("Name() = %s, want %s", got, name)
			}
			checkOperations(t, c)
			checkWritesAreSynced(t, c)
			checkSurvivesLeaderLoss(t, c)
			processes := c.Processes()
			testutil.Must(t, c.Stop())
			testutil.Must(t, c.Stop())
			for _, p := range processes {
				if err := syscall.Kill(p, 0); !errors.Is(err, syscall.ESRCH) {
					t.Errorf("process %d is still there: %v", p, err)
				}
			}
			if _, err := c.Connect("pigeons"); !errors.Is(err, system.ErrUnsupported) {
				t.Errorf("an unsupported protocol: %v", err)
			}
		})
	}
}

func wantValue(t *testing.T, u system.User, key, want string) {
	t.Helper()
	got, err := u.Get(timeoutContext(t), key)
	if err != nil || string(got) != want {
		t.Errorf("%s is %.60q, %v; it was written as %.60q", key, got, err, want)
	}
}

// checkOperations performs each of the benchmark's operations once.
func checkOperations(t *testing.T, c system.System) {
	t.Helper()
	writer, reader := newUser(t, c, 0), newUser(t, c, 1)
	if got, err := writer.Get(timeoutContext(t), "missing"); !errors.Is(err, system.ErrMissing) {
		t.Errorf("a key that nobody wrote is %q, %v", got, err)
	}
	for i, size := range []int{1, 256, 16 << 10} {
		key, value := protocol+"/key/"+strconv.Itoa(i), strings.Repeat("v", size)
		testutil.Must(t, writer.Put(timeoutContext(t), key, []byte("before")))
		testutil.Must(t, writer.Put(timeoutContext(t), key, []byte(value)))
		wantValue(t, reader, key, value)
	}
	var keys []string
	var values [][]byte
	for i := range 64 {
		keys = append(keys, fmt.Sprintf("%s/batch/%d", protocol, i))
		values = append(values, fmt.Appendf(nil, "value.%d", i))
	}
	testutil.Must(t, writer.PutAll(timeoutContext(t), keys, values))
	for i, key := range keys {
		wantValue(t, reader, key, string(values[i]))
	}
	checkLargeWorkloads(t, writer, reader)
}

// checkLargeWorkloads runs each workload of etcd.Large on a tiny store.
func checkLargeWorkloads(t *testing.T, writer, reader system.User) {
	t.Helper()
	const keys = 2*etcd.PageKeys + 1
	l := etcd.NewLarge(writer, keys, 32)
	testutil.Must(t, l.Fill(timeoutContext(t)))
	_, err := l.List(timeoutContext(t), 2)
	testutil.Must(t, err, l.ReadPage(timeoutContext(t)), l.Watch(timeoutContext(t), 3, 3),
		l.RenewLeases(timeoutContext(t), 3, 2))
	testutil.Must(t, l.Replace(timeoutContext(t), 100), l.Check(timeoutContext(t), reader, 50))
	wrong := etcd.NewLarge(writer, keys-1, 33)
	if _, err := wrong.List(timeoutContext(t), 1); err == nil {
		t.Error("List accepts a wrong count")
	}
	if wrong.Check(timeoutContext(t), reader, 1) == nil {
		t.Error("Check accepts a wrong value")
	}
}

// checkWritesAreSynced checks that each of a series of writes reaches the disks of a quorum separately. Without syncs,
// many writes would share a page.
func checkWritesAreSynced(t *testing.T, c system.System) {
	t.Helper()
	const writes = 50
	u := newUser(t, c, 0)
	before := bytesWritten(t, c)
	for i := range writes {
		testutil.Must(t, u.Put(timeoutContext(t), "synced/"+strconv.Itoa(i), []byte("value")))
	}
	if got := bytesWritten(t, c) - before; got < writes*quorum*pageBytes {
		t.Errorf("%d sequential writes wrote %d bytes, want at least %d pages if a quorum syncs each",
			writes, got, writes*quorum)
	}
}

// bytesWritten returns how many bytes all processes have sent to the disk.
func bytesWritten(t *testing.T, c system.System) int {
	t.Helper()
	sum := 0
	for _, p := range c.Processes() {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p))
		testutil.Must(t, err)
		_, rest, found := strings.Cut(string(text), "\nwrite_bytes: ")
		number, _, _ := strings.Cut(rest, "\n")
		n, err := strconv.Atoi(number)
		if err != nil || !found {
			t.Fatalf("/proc/%d/io has no write_bytes: %q", p, text)
		}
		sum += n
	}
	return sum
}

// checkSurvivesLeaderLoss kills the leader. A new leader must accept writes, and all acknowledged writes must still
// exist.
func checkSurvivesLeaderLoss(t *testing.T, c system.System) {
	t.Helper()
	u := newUser(t, c, 0)
	testutil.Must(t, u.Put(timeoutContext(t), "before", []byte("acknowledged")))
	killed, err := c.LoseLeader(timeoutContext(t), false)
	testutil.Must(t, err)
	begin := time.Now()
	if err := syscall.Kill(killed, 0); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("the leader's process %d still runs: %v", killed, err)
	}
	ctx := timeoutContext(t)
	for ; ; time.Sleep(10 * time.Millisecond) {
		tryCtx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		err := u.Put(tryCtx, "after", []byte("written"))
		cancel()
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("no write succeeds after the leader was killed: %v", err)
		}
	}
	t.Logf("%s: %v without a successful write", c.Name(), time.Since(begin).Round(time.Millisecond))
	wantValue(t, u, "before", "acknowledged")
	wantValue(t, u, "after", "written")
	if n := len(c.Processes()); n != 2 {
		t.Errorf("%d processes are left", n)
	}
}

func TestUnknownPeerIsReportedAsMissing(t *testing.T) {
	if _, err := New("chubby", programDir); err == nil || !strings.Contains(err.Error(), "etcd") {
		t.Errorf("the error does not name the peers: %v", err)
	}
	if err := Build(t.Context(), "..", programDir, "chubby"); err == nil {
		t.Error("Build succeeded for an unknown peer")
	}
}

func TestErrorQuotesAServerThatCannotStart(t *testing.T) {
	for _, name := range Names() {
		p, err := find(name)
		testutil.Must(t, err)
		dir := t.TempDir()
		script := "#!/bin/sh\necho \"the disk is upside down\" >&2\nexit 3\n"
		testutil.Must(t, os.WriteFile(p.program(dir), []byte(script), 0o700))
		c, err := New(name, dir)
		testutil.Must(t, err)
		begin := time.Now()
		err = c.Start(t.Context(), t.TempDir())
		if err == nil || !strings.Contains(err.Error(), "upside down") {
			t.Errorf("%s: the member's output is not in %v", name, err)
		}
		if took := time.Since(begin); took > 10*time.Second {
			t.Errorf("%s: it took %v to see that a member had ended", name, took)
		}
		if n := len(c.Processes()); n != 0 {
			t.Errorf("%s: %d processes are left", name, n)
		}
	}
}
