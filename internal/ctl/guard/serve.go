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

// killPause lies between the first two rounds of SIGKILL. A process may fork while a round looks for it.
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
	orders := make(chan order)
	go func() {
		defer close(orders)
		for from := json.NewDecoder(socket); ; {
			var next order
			if from.Decode(&next) != nil {
				return // paxosctl is gone
			}
			orders <- next
		}
	}()
	first := <-orders
	if len(first.Program) == 0 {
		return exit.Usage
	}
	if json.NewEncoder(socket).Encode(serve(first, orders)) != nil {
		return exit.Failure
	}
	return exit.OK
}

// family is a program and its descendants.
type family struct {
	leader   int           // the program's process
	ownGroup bool          // whether it leads a process group
	status   chan int      // delivers the program's Report.Status
	empty    chan struct{} // is closed when all have ended
}

func serve(first order, orders <-chan order) (r Report) {
	if first.Deadline <= now() {
		return Report{Expired: true}
	}
	f, err := startFamily(first)
	if search, ok := errors.AsType[*exec.Error](err); ok {
		err = search.Err
	}
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // paxosctl names the program
	}
	if err != nil {
		return Report{StartError: err.Error()}
	}
	r = f.supervise(first.Deadline, orders)
	f.kill()
	r.Status = <-f.status
	return r
}

func startFamily(o order) (*family, error) {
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
	f := &family{cmd.Process.Pid, o.OwnGroup, make(chan int, 1), make(chan struct{})}
	go f.collect()
	return f, nil
}

// collect waits for all children, including the orphans that the guard adopts.
func (f *family) collect() {
	defer close(f.empty)
	for isRunning := true; ; {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.ECHILD):
			f.awaitStrays()
			return
		case pid != f.leader || !isRunning:
		case status.Signaled():
			f.status <- 128 + int(status.Signal())
			isRunning = false
		default:
			f.status <- status.ExitStatus()
			isRunning = false
		}
	}
}

// supervise returns when the family has ended, or must be killed.
func (f *family) supervise(deadline time.Duration, orders <-chan order) (r Report) {
	expiry := time.NewTimer(deadline - now())
	var lingered, graceOver <-chan time.Time
	terminate := func() {
		if lingered = nil; graceOver == nil {
			graceOver = time.After(Grace)
			f.signal(syscall.SIGTERM)
		}
	}
	for exited := f.status; ; {
		select {
		case o, isAlive := <-orders:
			if !isAlive || o.Kill {
				return r
			} else if o.Terminate {
				terminate()
			}
			deadline = max(deadline, o.Deadline)
			expiry.Reset(deadline - now())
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

// kill kills the family. It waits for a process that it may not kill, so that paxosctl keeps the lock meanwhile.
func (f *family) kill() {
	for pause := time.Duration(0); ; pause = min(max(2*pause, killPause), time.Second) {
		select {
		case <-f.empty:
			return
		case <-time.After(pause):
			f.signal(syscall.SIGKILL)
		}
	}
}
