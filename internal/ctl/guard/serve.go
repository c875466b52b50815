package guard

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"paxos/internal/base/exit"
)

// killPause is the pause between the first two rounds of SIGKILL. One round is not enough, because a process may fork
// during it.
const killPause = 5 * time.Millisecond

// IsGuard reports whether a command line is that of a guard. The process must then call Main.
func IsGuard(line []string) bool { return len(line) == 2 && strings.HasPrefix(line[1], socketFlag) }

// Main runs the guard's process, and returns its exit code.
func Main(line []string) int {
	// Only paxosctl decides when the program ends. Unlike an ignored signal, a handled one is not inherited.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	runtime.LockOSThread() // the kernel kills the program when the thread that started it ends
	fd, err := strconv.Atoi(strings.TrimPrefix(line[1], socketFlag))
	if err != nil {
		return exit.Usage
	}
	syscall.CloseOnExec(fd)
	socket := os.NewFile(uintptr(fd), "paxosctl")
	requests := make(chan request)
	go func() {
		defer close(requests)
		for from := json.NewDecoder(socket); ; {
			var next request
			if from.Decode(&next) != nil {
				return // paxosctl is gone
			}
			requests <- next
		}
	}()
	first := <-requests
	if len(first.Program) == 0 {
		return exit.Usage
	}
	if json.NewEncoder(socket).Encode(serve(first, requests)) != nil {
		return exit.Failure
	}
	return exit.OK
}

// processTree is a program and its descendants.
type processTree struct {
	pid      int           // the program's process id
	ownGroup bool          // whether it leads a process group
	status   chan int      // delivers the program's Report.Status
	empty    chan struct{} // closed when all processes have ended
}

// serve starts the program, supervises it, and returns when its whole process tree has ended.
func serve(first request, requests <-chan request) (r Report) {
	if first.Deadline <= monotonicNow() {
		return Report{Expired: true}
	}
	f, err := startProcessTree(first)
	if execErr, ok := errors.AsType[*exec.Error](err); ok {
		err = execErr.Err
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // paxosctl names the program
	}
	if err != nil {
		return Report{StartError: err.Error()}
	}
	r = f.supervise(first.Deadline, requests)
	f.kill()
	r.Status = <-f.status
	return r
}

func startProcessTree(o request) (*processTree, error) {
	var words []string
	for _, word := range o.Program {
		words = append(words, string(word))
	}
	cmd := exec.Command(words[0], words[1:]...) // #nosec G204 -- the user names the program, and no shell reads it
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdin, os.Stdout, os.Stderr, Attributes(o.OwnGroup)
	becomeReaper()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// The program has inherited the terminal's process group. The guard leaves it, so that neither Ctrl-Z nor a signal
	// to the whole job reaches the guard.
	_ = syscall.Setpgid(0, 0) // it fails only for the leader of a session
	f := &processTree{cmd.Process.Pid, o.OwnGroup, make(chan int, 1), make(chan struct{})}
	go f.reap()
	return f, nil
}

// reap waits for all children, including the orphans that the guard adopts.
func (f *processTree) reap() {
	defer close(f.empty)
	for isRunning := true; ; {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.ECHILD):
			f.awaitProcessGroup()
			return
		case pid != f.pid || !isRunning:
		case status.Signaled():
			f.status <- 128 + int(status.Signal())
			isRunning = false
		default:
			f.status <- status.ExitStatus()
			isRunning = false
		}
	}
}

// supervise returns when the process tree has ended, or must be killed.
func (f *processTree) supervise(deadline time.Duration, requests <-chan request) (r Report) {
	expiry := time.NewTimer(deadline - monotonicNow())
	var lingered, graceOver <-chan time.Time
	terminate := func() {
		if lingered = nil; graceOver == nil {
			graceOver = time.After(Grace)
			f.signal(syscall.SIGTERM)
		}
	}
	for exited := f.status; ; {
		select {
		case o, isAlive := <-requests:
			if !isAlive || o.Kill {
				return r
			} else if o.Terminate {
				terminate()
			}
			deadline = max(deadline, o.Deadline)
			expiry.Reset(deadline - monotonicNow())
		case status := <-exited:
			f.status <- status // for the report
			if exited = nil; graceOver == nil {
				lingered = time.After(linger)
			}
		case <-lingered:
			r.Abandoned = true
			terminate()
		case <-expiry.C:
			r.Expired = true
			return r
		case <-graceOver:
			return r
		case <-f.empty:
			return r
		}
	}
}

// kill sends SIGKILL until the tree is empty. If it may not kill a process, it waits, so that paxosctl keeps the lock
// meanwhile.
func (f *processTree) kill() {
	for pause := time.Duration(0); ; pause = min(max(2*pause, killPause), time.Second) {
		select {
		case <-f.empty:
			return
		case <-time.After(pause):
			f.signal(syscall.SIGKILL)
		}
	}
}
