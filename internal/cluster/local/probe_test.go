package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestWaitReadyWaitsForAWriteAndARead(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, c.Start())
	var reported []string
	_, err := c.WaitReady(testContext(t), func(s string) { reported = append(reported, s) })
	testutil.Must(t, err)
	log, err := os.ReadFile(c.LogFile("client1"))
	testutil.Must(t, err)
	// The fake node refuses the first three writes and the first read, and logs each request with its number.
	if got := strings.Fields(string(log)); strings.Join(got, " ") != "DELETE 1 DELETE 2 DELETE 3 DELETE 4 GET 5 GET 6" {
		t.Errorf("requests = %s, want four deletes and then two reads", got)
	}
	if !strings.Contains(strings.Join(reported, "|"), "a write and a read to be answered") {
		t.Errorf("progress = %q, want it to mention the write and the read", reported)
	}
}

func TestWaitReadyFailsIfReadsFail(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, t.TempDir(), "--refuse-reads")
	testutil.Must(t, c.Start())
	testutil.Must(t, c.WaitAnswering(testContext(t), nil))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err := c.WaitReady(ctx, nil)
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "client1 to answer a read (learner1 reads its snapshot)") {
		t.Errorf("WaitReady = %v, want a timeout that names the refused read", err)
	}
}

func TestUnableNamesWhatIsMissing(t *testing.T) {
	c := newFakeCluster(t, t.TempDir(), "--cluster", "0123456789abcdef0123456789abcdef")
	for _, x := range []struct {
		start paxos.NodeID
		want  string // WhyCannotServe's answer before that node is started
	}{{"client1", "no"}, {"learner1", "no"}, {"proposer2", "no proposer runs"}, {"acceptor1", "0 of 1 acceptors can vote and 1 are needed"}} {
		if got := c.WhyCannotServe(testContext(t)); !strings.HasPrefix(got, x.want) {
			t.Errorf("before %s runs: reason = %q, want %q", x.start, got, x.want)
		}
		testutil.Must(t, c.Start(x.start))
		testutil.Must(t, c.WaitAnswering(testContext(t), nil, x.start))
	}
	if got := c.WhyCannotServe(testContext(t)); got != "" {
		t.Error(got)
	}
}

// A caller that waits for the end of a pipe, or for a lock, must not be blocked by the nodes that it started.
func TestNodesInheritNoOpenFiles(t *testing.T) {
	var ends [2]int
	testutil.Must(t, syscall.Pipe(ends[:])) // as a shell opens them: not closed on exec
	testutil.Must(t, syscall.SetNonblock(ends[0], true))
	read, write := os.NewFile(uintptr(ends[0]), "read"), os.NewFile(uintptr(ends[1]), "write")
	defer func() { _ = read.Close() }()
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, c.Start("client1"))
	testutil.Must(t, c.WaitAnswering(testContext(t), nil, "client1"))
	testutil.Must(t, write.Close())
	testutil.Must(t, read.SetReadDeadline(time.Now().Add(5*time.Second)))
	if _, err := read.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a node holds the pipe: %v", err)
	}
}

func TestPortErrorNamesTheCause(t *testing.T) {
	for number, want := range map[syscall.Errno]string{
		syscall.EADDRINUSE:    "which a process outside this cluster uses",
		syscall.EADDRNOTAVAIL: "this host has no address 127.0.0.1",
		syscall.EACCES:        "cannot listen there",
	} {
		err := &PortError{"client1", "127.0.0.1:6001", number, ""}
		if !strings.Contains(err.Error(), want) || err.Taken() != (number == syscall.EADDRINUSE) || strings.Contains(err.Error(), "process") != err.Taken() {
			t.Errorf("%v: %v", fmt.Sprint(number), err)
		}
	}
}

func TestSavedRefusesAFileAsDirectory(t *testing.T) {
	file := t.TempDir() + "/file"
	testutil.Must(t, os.WriteFile(file, nil, 0o644))
	if _, _, err := LoadOptions(file); !errors.Is(err, ErrNoDirectory) || !strings.HasPrefix(err.Error(),
		file+" is not a directory") {
		t.Errorf("error = %v, want ErrNoDirectory", err)
	}
}

func TestPortErrorNamesTheClusterThatUsesThePort(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	testutil.Must(t, c.Start("client1"))
	testutil.Must(t, c.WaitAnswering(testContext(t), nil, "client1"))
	opts := c.opts
	opts.Dir = t.TempDir()
	other, err := New(opts)
	testutil.Must(t, err)
	want := ""
	if runtime.GOOS == "linux" { // only Linux shows a process's working directory
		want = c.Dir()
	}
	var port *PortError
	if err := other.Start("client1"); !errors.As(err, &port) || port.Cluster != want || !strings.Contains(err.Error(), want) {
		t.Errorf("want %q: %v", want, err)
	}
}
