// Package guard runs a program so that neither it nor its descendants outlive a lease.
//
// A process that is killed or stopped cannot end its children. So a second process, the guard, stands between paxosctl
// and the program. The guard is the same executable as paxosctl. It kills all its descendants when paxosctl is gone, or
// has not extended the deadline. The package knows nothing of the cluster: internal/ctl/keys holds the lock and sends
// the deadlines.
package guard

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Grace is the longest time between SIGTERM and SIGKILL.
	Grace = 5 * time.Second
	// linger is how long descendants may keep running after the program has exited. A process that filters the
	// program's output needs a moment to finish.
	linger = time.Second
	// socketFlag is the start of the guard's only argument. The file descriptor of its socket follows.
	socketFlag = "--guard-socket="
	// minSocketFD keeps that descriptor away from those that the program inherits and os/exec uses.
	minSocketFD = 100
)

// request is a message from paxosctl to the guard. The first one carries the program. If that were the guard's argument
// instead, pkill -f PROGRAM would match the guard.
type request struct {
	Program   [][]byte // not strings, which JSON would force into UTF-8
	OwnGroup  bool
	Deadline  time.Duration // on the clock of monotonicNow; it never moves back
	Terminate bool
	Kill      bool
}

// Report is the guard's only answer. The guard sends it when it has no descendant left.
type Report struct {
	Status     int    // the program's exit code, or 128 plus the number of its signal
	StartError string // why the program could not be started
	Expired    bool   // the deadline has passed
	Abandoned  bool   // the program exited by itself, and left processes that the guard ended
}

// monotonicNow reads a clock that all processes share. A deadline on it stays correct however long a request is in
// transit.
func monotonicNow() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // every supported system has this clock
	return time.Duration(t.Nano())
}

func toMonotonic(t time.Time) time.Duration { return monotonicNow() + time.Until(t) }

// Options describe a program to run.
type Options struct {
	// Cmd is the program. Only its Args, Env and three streams are used.
	Cmd *exec.Cmd
	// OwnGroup gives the program its own process group. It then cannot read the terminal or receive Ctrl-C.
	OwnGroup bool
	// Adopt makes this process kill the descendants if the guard itself is killed. This process must then start no
	// other process while Run runs.
	Adopt bool
	// Deadlines delivers the times at which all descendants get SIGKILL. Run waits for the first.
	Deadlines <-chan time.Time
	// Closing Terminate sends SIGTERM to all descendants, and SIGKILL after Grace. Closing Kill sends SIGKILL.
	Terminate, Kill <-chan struct{}
}

// Run runs a program under a guard, and returns when all its descendants have ended.
func Run(o Options) (Report, error) {
	killOrphans := func() {}
	if o.Adopt {
		killOrphans = adoptOrphans()
	}
	guard, socket, err := start(o.Cmd)
	if err != nil {
		return Report{}, fmt.Errorf("start its guard: %w", err)
	}
	defer socket.Close()
	done := make(chan struct{})
	defer close(done)
	go o.sendRequests(json.NewEncoder(socket), done)
	var report Report
	if err = json.NewDecoder(socket).Decode(&report); err != nil {
		killOrphans()
		return report, fmt.Errorf("its guard has ended: %w", cmp.Or(guard.Wait(), err))
	}
	if err := guard.Wait(); !errors.Is(err, exec.ErrWaitDelay) { // ErrWaitDelay only means unread input
		return report, err
	}
	return report, nil
}

// sendRequests sends requests to the guard until done is closed, or the guard has ended.
func (o Options) sendRequests(encoder *json.Encoder, done <-chan struct{}) {
	next := request{OwnGroup: o.OwnGroup, Deadline: toMonotonic(<-o.Deadlines)}
	for _, word := range o.Cmd.Args {
		next.Program = append(next.Program, []byte(word))
	}
	for encoder.Encode(next) == nil {
		select {
		case deadline := <-o.Deadlines:
			next = request{Deadline: toMonotonic(deadline)}
		case <-o.Terminate:
			next, o.Terminate = request{Terminate: true}, nil
		case <-o.Kill:
			next, o.Kill = request{Kill: true}, nil
		case <-done:
			return
		}
	}
}

// start starts a guard with the environment and the streams of a program, and returns the socket to it.
func start(program *exec.Cmd) (*exec.Cmd, net.Conn, error) {
	self, err := executable()
	if err != nil {
		return nil, nil, err
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	defer ours.Close()
	defer theirs.Close()
	// ExtraFiles would replace descriptors that the user has opened for the program.
	inherited, err := unix.FcntlInt(theirs.Fd(), unix.F_DUPFD, minSocketFD)
	if err != nil {
		return nil, nil, err
	}
	defer syscall.Close(inherited)
	socket, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, err
	}
	guard := &exec.Cmd{
		Path:      self,
		Args:      []string{"guard", socketFlag + strconv.Itoa(inherited)}, // pkill paxosctl must not match it
		Env:       program.Env,
		Stdin:     program.Stdin,
		Stdout:    program.Stdout,
		Stderr:    program.Stderr,
		WaitDelay: Grace,
	}
	if err := guard.Start(); err != nil {
		return nil, nil, errors.Join(err, socket.Close())
	}
	return guard, socket, nil
}

func socketPair() (a, b *os.File, _ error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	syscall.CloseOnExec(pair[0])
	syscall.CloseOnExec(pair[1])
	return os.NewFile(uintptr(pair[0]), "guard"), os.NewFile(uintptr(pair[1]), "paxosctl"), nil
}
