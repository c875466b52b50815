//go:build full

package service_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// launchUnderStrace starts an acceptor under strace, or skips the test if strace is not usable.
func launchUnderStrace(t *testing.T, file string) *process {
	t.Helper()
	why := "strace is not installed"
	strace, err := exec.LookPath("strace")
	if err == nil {
		err = exec.Command(strace, "-f", "-o", os.DevNull, "true").Run()
		why = "strace may not trace here"
	}
	if err != nil {
		t.Skipf("!!! %s (%v): the order persist → send is NOT traced on a real process; "+
			"TestNoAnswerIsSentBeforeItsSyncWithinOneProcess stands in for it", why, err)
	}
	return launch(t, "acceptor", ports.Free(t), []string{strace, "-f", "-y", "-ttt", "-s", "1048576", "-e", "signal=none",
		"-e", "trace=fsync,fdatasync,pwrite64,write,writev,sendto,sendmsg", "-o", file},
		"--data", filepath.Join(t.TempDir(), "data"), "--allow-unsafe-filesystem", "--segment-bytes", "65536")
}

func TestNoAnswerLeavesARealAcceptorBeforeItsSync(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "trace")
	p := launchUnderStrace(t, file)
	initialise(t, p.address)
	const sequential, concurrent = 60, 150
	sendMarkedRequests(t, p.address, sequential, concurrent)
	// Find the node's process id. The first lines may come from threads that ended when the program executed itself
	// again. The thread of the last sync is alive, and Linux accepts its id in place of the process's.
	text, err := os.ReadFile(file)
	testutil.Must(t, err)
	thread := ""
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "sync(") {
			thread, _, _ = strings.Cut(line, " ")
		}
	}
	pid, err := strconv.Atoi(thread)
	testutil.Must(t, err)
	testutil.Must(t, syscall.Kill(pid, syscall.SIGTERM))
	if code := p.exitCode(t); code != 0 {
		t.Fatalf("it exits with %d and says:\n%s", code, p.output.String())
	}
	text, err = os.ReadFile(file)
	testutil.Must(t, err)
	events, err := parseTrace(text)
	testutil.Must(t, err)
	checked, err := checkOrder(events)
	testutil.Must(t, err)
	if checked < sequential+concurrent {
		t.Fatalf("%d requests were answered; the trace shows %d answers", sequential+concurrent, checked)
	}
	t.Logf("%d answers, %d events in the trace", checked, len(events))
	checkCorruptedTraceFails(t, text, events)
}

// checkCorruptedTraceFails checks the checker: this trace must fail without its syncs, and with an answer moved before
// its sync.
func checkCorruptedTraceFails(t *testing.T, text []byte, events []ioEvent) {
	t.Helper()
	lines := slices.DeleteFunc(bytes.SplitAfter(text, []byte("\n")), func(line []byte) bool { return bytes.Contains(line, []byte("fdatasync")) })
	unsynced, err := parseTrace(bytes.Join(lines, nil))
	testutil.Must(t, err)
	if _, err := checkOrder(unsynced); err == nil {
		t.Error("the trace without its syncs passes")
	}
	firstAnswer := slices.IndexFunc(events, func(d ioEvent) bool { return d.kind == answerEvent && len(d.marks) > 0 })
	early := slices.Clone(events)
	last := early[0]
	for _, d := range events[:firstAnswer] {
		if d.kind == syncEvent {
			last = d
		}
	}
	early[firstAnswer].began = last.ended - 1
	if _, err := checkOrder(early); err == nil {
		t.Error("the trace passes with an answer that began before the sync had ended")
	}
}
