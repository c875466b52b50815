package keys

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

var (
	// stopSignals go to a server's process group, because a shell in front of the server would not pass them on.
	stopSignals = []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT}
	// controlSignals go only to the server, because a signal that makes it reload could end its workers.
	controlSignals = []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}
	// terminalSignals are sent by a terminal to all processes in its foreground.
	terminalSignals = []os.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGWINCH}
)

// underNohup is whether this process was started with SIGHUP ignored. It is set before any handler changes that.
var underNohup = signal.Ignored(syscall.SIGHUP)

// groupPollInterval is the time between two checks of a process group whose leader has ended.
const groupPollInterval = 100 * time.Millisecond

// server is the program that paxosctl service run starts. paxosctl never kills it: unlike a program that holds a lock,
// it does no harm if it keeps running.
type server struct {
	*child
	env        *cli.Env
	signals    chan os.Signal
	beforeStop func()
	stoppedBy  os.Signal // the last stop signal that was received, or nil
}

// runServer runs a program, forwards signals to it, and waits for it without a time limit. It calls beforeStop before
// it forwards the first of the stopSignals. The end of ctx counts as SIGTERM.
func runServer(ctx context.Context, env *cli.Env, program []string, beforeStop func()) error {
	all := slices.Concat(stopSignals, controlSignals)
	s := &server{
		child:      newChild(context.WithoutCancel(ctx), env, program, env.In),
		env:        env,
		signals:    make(chan os.Signal, len(all)),
		beforeStop: beforeStop,
	}
	if env.TakeSignals != nil {
		env.TakeSignals(s.signals, all...)
		// Ctrl-C also ends the process that reads paxosctl's output from a pipe. The SIGPIPE of the next write must not
		// end paxosctl, and with it the server.
		env.TakeSignals(make(chan os.Signal, 1), syscall.SIGPIPE)
	}
	// On Linux the kernel kills the server when the thread that started it ends (see guard.Attributes).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := s.start(); err != nil {
		return s.exitError(err)
	}
	ended := make(chan error)
	go func() { ended <- s.Wait() }()
	for interrupted := ctx.Done(); ; {
		select {
		case <-interrupted:
			interrupted = nil
			s.forwardSignal(syscall.SIGTERM)
		case sig := <-s.signals:
			s.forwardSignal(sig)
		case err := <-ended:
			s.awaitGroup()
			return s.exitError(err)
		}
	}
}

// start starts the server. Under nohup the server inherits an ignored SIGHUP, so that a logout does not end it.
func (s *server) start() error {
	if underNohup && s.env.TakeSignals != nil {
		signal.Ignore(syscall.SIGHUP)
		defer s.env.TakeSignals(s.signals, syscall.SIGHUP)
	}
	return s.Start()
}

// forwardSignal sends a signal to the server or its group. Sending fails only if the receivers have ended.
func (s *server) forwardSignal(sig os.Signal) {
	// Do not repeat a signal that the terminal has delivered: at a second Ctrl-C, many servers stop draining.
	delivered := s.stoppedBy == nil && slices.Contains(terminalSignals, sig) && s.inForeground()
	stops := slices.Contains(stopSignals, sig)
	if stops {
		if s.stoppedBy == nil {
			s.beforeStop()
			s.env.Note("waiting for %s (process %d) to end", human.Cell(s.Args[0]), s.Process.Pid)
		}
		s.stoppedBy = sig
	}
	switch {
	case delivered:
	case stops:
		_ = s.signalAll(sig.(syscall.Signal))
	default:
		_ = s.Process.Signal(sig)
	}
}

// inForeground reports whether the server shares the foreground of a terminal with this process.
func (s *server) inForeground() bool {
	terminal, isFile := s.Stdin.(*os.File)
	if s.ownGroup || !isFile {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == syscall.Getpgrp()
}

// awaitGroup waits for the rest of a process group that was told to stop, because a wrapping shell ends sooner than the
// server that it started.
func (s *server) awaitGroup() {
	if !s.ownGroup || s.stoppedBy == nil {
		return
	}
	if s.stoppedBy != syscall.SIGTERM {
		s.forwardSignal(syscall.SIGTERM) // a shell's background jobs ignore SIGINT and SIGQUIT
	}
	for groupRuns(s.Process.Pid) {
		select {
		case sig := <-s.signals:
			s.forwardSignal(sig)
		case <-time.After(groupPollInterval):
		}
	}
}
