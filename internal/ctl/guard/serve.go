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

// IsGuard reports whether a command line is that of a guard: the helper process that runs a program for paxosctl, and
// kills the program's processes when the lease's deadline passes. The process must then call Main.
func IsGuard(args []string) bool { return len(args) == 2 && strings.HasPrefix(args[1], socketFlag) }

// Main runs the guard's process, and returns its exit code. The guard reads requests from a socket that it has
// inherited from paxosctl. The first names the program; later ones extend the deadline, or end the program. At the end
// the guard writes one Report to the socket.
func Main(args []string) int {
	// Catch these signals, because only paxosctl decides when the program ends. Ignoring them would not do: the program
	// would inherit that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	runtime.LockOSThread() // the kernel kills the program when the thread that started it ends
	fd, err := strconv.Atoi(strings.TrimPrefix(args[1], socketFlag))
	if err != nil {
		return exit.Usage
	}
	syscall.CloseOnExec(fd)
	socket := os.NewFile(uintptr(fd), "paxosctl")
	requests := make(chan request)
	go func() {
		defer close(requests)
		for decoder := json.NewDecoder(socket); ; {
			var next request
			if decoder.Decode(&next) != nil {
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
	tree, err := startProcessTree(first)
	if execErr, ok := errors.AsType[*exec.Error](err); ok {
		err = execErr.Err
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err // paxosctl names the program
	}
	if err != nil {
		return Report{StartError: err.Error()}
	}
	r = tree.supervise(first.Deadline, requests)
	tree.kill()
	r.Status = <-tree.status
	return r
}

func startProcessTree(first request) (*processTree, error) {
	var words []string
	for _, word := range first.Program {
		words = append(words, string(word))
	}
	cmd := exec.Command(words[0], words[1:]...) // #nosec G204 -- the user names the program, and no shell reads it
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdin, os.Stdout, os.Stderr, Attributes(first.OwnGroup)
	becomeReaper()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// The program has inherited the terminal's process group. The guard leaves it, so that neither Ctrl-Z nor a signal
	// to the whole job reaches the guard.
	_ = syscall.Setpgid(0, 0) // it fails only for the leader of a session
	tree := &processTree{cmd.Process.Pid, first.OwnGroup, make(chan int, 1), make(chan struct{})}
	go tree.reap()
	return tree, nil
}

// reap waits for all children, including the orphans that the guard adopts. It sends the program's exit status to
// tree.status, as 128 plus the signal's number if a signal ended it, and closes tree.empty when no process is left.
func (tree *processTree) reap() {
	defer close(tree.empty)
	for isRunning := true; ; {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.ECHILD):
			tree.awaitProcessGroup()
			return
		case pid != tree.pid || !isRunning:
		case status.Signaled():
			tree.status <- 128 + int(status.Signal())
			isRunning = false
		default:
			tree.status <- status.ExitStatus()
			isRunning = false
		}
	}
}

// supervise returns when the process tree has ended, or must be killed: because the deadline has passed, or paxosctl
// has asked for it or is gone. Processes that outlive the program by linger get SIGTERM, and then have Grace to end.
func (tree *processTree) supervise(deadline time.Duration, requests <-chan request) (r Report) {
	expiry := time.NewTimer(deadline - monotonicNow())
	var lingerOver, graceOver <-chan time.Time
	terminate := func() {
		if lingerOver = nil; graceOver == nil {
			graceOver = time.After(Grace)
			tree.signal(syscall.SIGTERM)
		}
	}
	for exited := tree.status; ; {
		select {
		case req, isAlive := <-requests:
			if !isAlive || req.Kill {
				return r
			} else if req.Terminate {
				terminate()
			}
			deadline = max(deadline, req.Deadline)
			expiry.Reset(deadline - monotonicNow())
		case status := <-exited:
			tree.status <- status // for the report
			if exited = nil; graceOver == nil {
				lingerOver = time.After(linger)
			}
		case <-lingerOver:
			r.Abandoned = true
			terminate()
		case <-expiry.C:
			r.Expired = true
			return r
		case <-graceOver:
			return r
		case <-tree.empty:
			return r
		}
	}
}

// kill sends SIGKILL until the tree is empty. If it lacks permission to kill a process, it keeps waiting, so that
// paxosctl keeps the lock meanwhile.
func (tree *processTree) kill() {
	for pause := time.Duration(0); ; pause = min(max(2*pause, killPause), time.Second) {
		select {
		case <-tree.empty:
			return
		case <-time.After(pause):
			tree.signal(syscall.SIGKILL)
		}
	}
}
