package members

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"paxos/test/support/testutil"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("paxos/internal/cluster/local.runOnLockedThread"))
}

// startScripts starts members that each run a script, and waits until all have logged "ready".
func startScripts(t *testing.T, g *Group, scripts ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	var programs []Program
	for i, script := range scripts {
		programs = append(programs, Program{Name: string(rune('a' + i)), Path: "/bin/sh", Args: []string{"-c", script}})
	}
	t.Cleanup(func() { testutil.Must(t, g.Stop()) })
	testutil.Must(t, g.Start(dir, programs...))
	for _, p := range programs {
		testutil.Must(t, g.WaitFor(t.Context(), "the log line", func(context.Context) error {
			text, err := os.ReadFile(filepath.Join(dir, p.Name+".log"))
			if err == nil && !strings.Contains(string(text), "ready") {
				err = errors.New("the member is not ready")
			}
			return err
		}))
	}
	return dir
}

const sleepScript = `echo ready; exec sleep 100`

func wantExited(t *testing.T, ids ...int) {
	t.Helper()
	for _, id := range ids {
		if err := syscall.Kill(id, 0); !errors.Is(err, syscall.ESRCH) {
			t.Errorf("process %d is still there: %v", id, err)
		}
	}
}

func TestOneMemberIsKilledAndTheOthersAreStopped(t *testing.T) {
	var g Group
	startScripts(t, &g, sleepScript, sleepScript, sleepScript)
	all := g.Processes()
	if len(all) != 3 {
		t.Fatalf("%d processes, want 3", len(all))
	}
	killed, err := g.KillOrPause("b", false)
	testutil.Must(t, err)
	if killed != all[1] {
		t.Errorf("%d was killed, not %d", killed, all[1])
	}
	wantExited(t, killed)
	if left := g.Processes(); len(left) != 2 || left[0] != all[0] || left[1] != all[2] {
		t.Errorf("of the processes %v, %v are left; want the first and the last", all, left)
	}
	for _, name := range []string{"b", "z"} {
		if _, err := g.KillOrPause(name, false); err == nil {
			t.Errorf("killing %s succeeded, although it does not run", name)
		}
	}
	testutil.Must(t, g.Stop())
	wantExited(t, all...)
}

// With its second argument set, KillOrPause stops the member's process instead of killing it. Stop must still end that
// process promptly.
func TestKillOrPauseCanPauseAMember(t *testing.T) {
	var g Group
	startScripts(t, &g, sleepScript, sleepScript)
	pid, err := g.KillOrPause("a", true)
	testutil.Must(t, err)
	for i := 0; !isStopped(t, pid); i++ {
		if i > 500 {
			t.Fatalf("%d is not stopped", pid)
		}
		<-time.After(10 * time.Millisecond)
	}
	if len(g.Processes()) != 2 {
		t.Errorf("processes = %v, want both", g.Processes())
	}
	begin := time.Now()
	testutil.Must(t, g.Stop())
	if took := time.Since(begin); took > DefaultStopGrace/2 {
		t.Errorf("a paused member did not get the signal to exit: %v", took)
	}
	wantExited(t, pid)
}

func isStopped(t *testing.T, pid int) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	testutil.Must(t, err)
	return strings.HasPrefix(string(text[strings.LastIndexByte(string(text), ')'):]), ") T")
}

func TestMemberThatDoesNotExitIsKilled(t *testing.T) {
	g := Group{StopGrace: 100 * time.Millisecond}
	startScripts(t, &g, `trap "" TERM; echo ready; while :; do sleep 0.05; done`,
		`trap "" TERM; echo ready; while :; do sleep 0.05; done`)
	all := g.Processes()
	begin := time.Now()
	testutil.Must(t, g.Stop())
	if took := time.Since(begin); took < g.StopGrace || took > 5*time.Second {
		t.Errorf("Stop took %v, want a little more than the grace period", took)
	}
	wantExited(t, all...)
}

func TestWaitForTimesOutAndQuotesTheLogs(t *testing.T) {
	never := func(context.Context) error { return errors.New("it is not there") }
	g := Group{ReadyTimeout: 200 * time.Millisecond}
	startScripts(t, &g, `echo ready; yes no | head -n 10000; echo my last words; exec sleep 100`, sleepScript)
	err := g.WaitFor(t.Context(), "the condition", never)
	for _, part := range []string{"the condition", "it is not there", "my last words", "a.log", "b.log"} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%q is not in the error: %v", part, err)
		}
	}
	if n := len(err.Error()); n > 4<<10 {
		t.Errorf("the error has %d bytes", n)
	}
}

func TestWaitForFailsWhenAMemberExits(t *testing.T) {
	var g Group
	t.Cleanup(func() { testutil.Must(t, g.Stop()) })
	testutil.Must(t, g.Start(t.TempDir(), Program{Name: "a", Path: "/bin/sh", Args: []string{"-c", sleepScript}},
		Program{Name: "b", Path: "/bin/sh", Args: []string{"-c", "echo I had no port; exit 1"}}))
	begin := time.Now()
	err := g.WaitFor(t.Context(), "the condition", func(context.Context) error { return errors.New("not yet") })
	if err == nil || !strings.Contains(err.Error(), "I had no port") || !strings.Contains(err.Error(), "b has ended") {
		t.Errorf("the error is %v", err)
	}
	if took := time.Since(begin); took > DefaultReadyTimeout/2 {
		t.Errorf("WaitFor took %v to notice the exit", took)
	}
}

func TestMissingProgramIsNamed(t *testing.T) {
	var g Group
	err := g.Start(t.TempDir(), Program{Name: "a", Path: "/nowhere/server"})
	if err == nil || !strings.Contains(err.Error(), "/nowhere/server") {
		t.Errorf("the error is %v", err)
	}
	if n := len(g.Processes()); n != 0 {
		t.Errorf("%d processes, want 0", n)
	}
	testutil.Must(t, g.Stop())
}

func TestAddressesAreDifferent(t *testing.T) {
	addresses, err := Addresses(20)
	testutil.Must(t, err)
	seen := map[string]bool{}
	for _, a := range addresses {
		seen[a] = true
	}
	if len(seen) != 20 || seen["127.0.0.1:0"] {
		t.Errorf("the addresses are %v", addresses)
	}
}
