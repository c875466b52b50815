package tuning

import (
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// The test runs in a separate process, because a process cannot lower its nice value again.
func TestYieldLowersThePriorityOfAllThreads(t *testing.T) {
	if os.Getenv("YIELDING") == "" {
		child := exec.Command(os.Args[0], "-test.run", t.Name()+"$", "-test.v")
		child.Env = append(os.Environ(), "YIELDING=1")
		if out, err := child.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS") {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	defer occupyThread()()
	if err := Yield(); err != nil {
		t.Fatal(err)
	}
	defer occupyThread()()
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range threads {
		id, err := strconv.Atoi(e.Name())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := unix.Getpriority(unix.PRIO_PROCESS, id); err == nil && got > 10 {
			t.Errorf("thread %d has the nice value %d", id, 20-got)
		}
	}
}

// occupyThread occupies an OS thread until end is called.
func occupyThread() (end func()) {
	begun, ends := make(chan struct{}), make(chan struct{})
	go func() {
		runtime.LockOSThread()
		close(begun)
		<-ends
	}()
	<-begun
	return func() { close(ends) }
}
