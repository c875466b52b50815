package load

import (
	"io"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// countThreadPolicies counts the threads of this process by policy.
func countThreadPolicies(t *testing.T) map[uint32]int {
	t.Helper()
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	count := map[uint32]int{}
	for _, e := range threads {
		var id int
		for _, digit := range e.Name() {
			id = 10*id + int(digit-'0')
		}
		if attr, err := unix.SchedGetAttr(id, 0); err == nil {
			count[attr.Policy]++
		}
	}
	return count
}

// startThread starts a new OS thread, which lives until end is called.
func startThread() (end func()) {
	begun, ends, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // never unlocked: the thread ends with its goroutine
		close(begun)
		<-ends
	}()
	<-begun
	return func() { close(ends); <-ended }
}

func TestSchedulingPolicyAppliesToAllThreads(t *testing.T) {
	defer startThread()()
	if err := setBatchPolicy(os.Getpid(), true); err != nil {
		t.Skip(err) // some containers forbid it
	}
	if hasDefaultPolicy(os.Getpid()) {
		t.Error("the process still has the default policy")
	}
	for range 4 {
		defer startThread()() // threads started after the change
	}
	if got := countThreadPolicies(t); got[defaultPolicy] != 0 || got[batchPolicy] < 5 {
		t.Errorf("threads by policy = %v, want all under SCHED_BATCH", got)
	}
	if err := setBatchPolicy(os.Getpid(), false); err != nil {
		t.Fatal(err)
	}
	if !hasDefaultPolicy(os.Getpid()) {
		t.Error("the process did not return to the default policy")
	}
	if got := countThreadPolicies(t); got[batchPolicy] != 0 || got[defaultPolicy] < 5 {
		t.Errorf("threads by policy = %v, want all under the default policy", got)
	}
}

// A scheduling policy that was set on purpose must not be replaced.
func TestSchedulingPolicySetByOthersIsKept(t *testing.T) {
	if os.Getenv("WAITING") != "" { // this is the child process, which waits until it is killed
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}
	sleeper := exec.Command(os.Args[0], "-test.run", t.Name()+"$")
	sleeper.Env = append(os.Environ(), "WAITING=1")
	if _, err := sleeper.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := sleeper.Start(); err != nil {
		t.Fatal(err)
	}
	pid := sleeper.Process.Pid
	defer func() { _, _ = sleeper.Process.Kill(), sleeper.Wait() }()
	if !hasDefaultPolicy(pid) {
		t.Error("the child process does not start with the default policy")
	}
	if err := unix.SchedSetAttr(pid, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_IDLE}, 0); err != nil {
		t.Fatal(err)
	}
	for _, on := range []bool{true, false} {
		if err := setBatchPolicy(pid, on); err != nil {
			t.Error(err)
		}
		if attr, err := unix.SchedGetAttr(pid, 0); err != nil || attr.Policy != unix.SCHED_IDLE {
			t.Errorf("after setBatchPolicy(%v): %+v, %v; want SCHED_IDLE", on, attr, err)
		}
	}
}

func TestSchedulingPolicyFailsForAnExitedProcess(t *testing.T) {
	if setBatchPolicy(1<<30, true) == nil {
		t.Error("setBatchPolicy succeeded for a process that does not exist")
	}
}
