//go:build release

package service_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/raced"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// processStats holds the process metrics from a node's /metrics.
type processStats struct{ goroutines, files, memory float64 }

func readProcessStats(t testing.TB, address string) (f processStats) {
	t.Helper()
	code, b, err := get(address, "/metrics")
	testutil.Must(t, err)
	if code != http.StatusOK {
		t.Fatalf("/metrics says %d: %s", code, b)
	}
	find := map[string]*float64{"go_goroutines": &f.goroutines, "process_open_fds": &f.files, "process_resident_memory_bytes": &f.memory}
	for lines := bufio.NewScanner(strings.NewReader(string(b))); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), " ")
		if to := find[name]; to != nil {
			*to, err = strconv.ParseFloat(value, 64)
			testutil.Must(t, err)
			delete(find, name)
		}
	}
	if len(find) > 0 {
		t.Fatalf("/metrics does not show %v", find)
	}
	return f
}

func (f processStats) String() string {
	return fmt.Sprintf("%.0f goroutines, %.0f files, %.0f MB", f.goroutines, f.files, f.memory/1e6)
}

// openIdleConns opens n connections that send nothing.
func openIdleConns(t testing.TB, address string, n int) []net.Conn {
	t.Helper()
	conns := make([]net.Conn, n)
	var group errgroup.Group
	group.SetLimit(16)
	for i := range conns {
		group.Go(func() (err error) {
			conns[i], err = net.Dial("tcp", address)
			return err
		})
	}
	err := group.Wait()
	t.Cleanup(func() { closeConns(conns) })
	testutil.Must(t, err)
	return conns
}

func closeConns(conns []net.Conn) {
	for _, c := range conns {
		if c != nil {
			_ = c.(*net.TCPConn).SetLinger(0) // avoid leaving the port in TIME_WAIT
			_ = c.Close()
		}
	}
}

const idleConns = 10_000

// raiseFileLimit raises this process's limit on open files to n, or skips the test if it cannot.
func raiseFileLimit(t testing.TB, n uint64) {
	t.Helper()
	var limit syscall.Rlimit
	testutil.Must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if limit.Max < n {
		t.Skipf("!!! only %d files may be open here, and %d are needed: idle connections are NOT tested", limit.Max, n)
	}
	limit.Cur = max(limit.Cur, n)
	testutil.Must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
}

func TestTenThousandIdleConnectionsAreCheapAndGetClosed(t *testing.T) {
	t.Parallel()
	raiseFileLimit(t, idleConns+500)
	p := launch(t, "acceptor", ports.Free(t), nil, "--data", filepath.Join(t.TempDir(), "data"), "--allow-unsafe-filesystem")
	initialise(t, p.address)
	before := readProcessStats(t, p.address)
	t.Logf("before: %v", before)
	var first processStats
	requests := 0
	for wave := range 2 {
		began := time.Now()
		conns := openIdleConns(t, p.address, idleConns)
		opened := time.Since(began)
		for range 20 {
			requests++
			began := time.Now()
			if code, b, err := postMarkedRequest(p.address, requests); err != nil || code != http.StatusOK {
				t.Fatalf("beside %d idle connections request %d gets %d %s %v", idleConns, requests, code, b, err)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("beside %d idle connections an answer took %v", idleConns, took)
			}
		}
		during := readProcessStats(t, p.address)
		t.Logf("wave %d, open after %v: %v", wave+1, opened, during)
		if opened < 4*time.Second && during.files < idleConns/2 {
			t.Errorf("the connections are not open: %v", during)
		}
		wantClosedByNode(t, conns[len(conns)-1])
		testutil.Until(t, "the idle connections are closed", func() bool {
			f := readProcessStats(t, p.address)
			return f.files < before.files+100 && f.goroutines < before.goroutines+100
		})
		closeConns(conns)
		after := readProcessStats(t, p.address)
		t.Logf("wave %d, after: %v", wave+1, after)
		if wave == 0 {
			first = after
		} else if !raced.On { // the race detector does not release its shadow memory
			// The node returns unused memory to the system when it is idle.
			ticker := time.NewTicker(time.Second) // poll slowly, or the node is never idle
			defer ticker.Stop()
			testutil.Until(t, "memory after the second wave is near that after the first", func() bool {
				<-ticker.C
				return readProcessStats(t, p.address).memory <= 1.3*first.memory
			})
		}
		if during.memory-before.memory > idleConns*100_000 && !raced.On {
			t.Errorf("more than 100 kB for a connection: %v, then %v", before, during)
		}
	}
	p.stop(t)
}

// wantClosedByNode checks that the node closes a connection that sends nothing.
func wantClosedByNode(t testing.TB, c net.Conn) {
	t.Helper()
	testutil.Must(t, c.SetReadDeadline(time.Now().Add(testTimeout)))
	b, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("an idle connection is still open after %v", testTimeout)
	}
	if len(b) > 0 && !strings.Contains(string(b), "408") {
		t.Errorf("the idle connection received %q", b)
	}
}
