package harness

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"paxos/internal/cluster/local"
	"paxos/test/support/testutil"
)

// Process is a child process that can be restarted. It is killed when this process ends.
type Process struct {
	Log     string           // the file that its output is appended to
	Command func() *exec.Cmd // called at each start

	mu           sync.Mutex
	process      *os.Process   // nil unless it is running
	exitExpected bool          // an exit is not reported as an error
	exited       chan struct{} // closed when it has exited
	state        *os.ProcessState
}

// Start starts the process unless it is running. If it exits unexpectedly, report is called.
func (p *Process) Start(report func(error)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process != nil {
		return nil
	}
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := p.Command()
	cmd.Stdout, cmd.Stderr = log, log
	if err := local.Spawn(cmd); err != nil {
		return fmt.Errorf("%s: %w", p.name(), err)
	}
	exited := make(chan struct{})
	p.process, p.exitExpected, p.exited = cmd.Process, false, exited
	go func() {
		defer close(exited)
		_ = cmd.Wait() // ProcessState has the result
		p.mu.Lock()
		p.state, p.process = cmd.ProcessState, nil
		expected := p.exitExpected
		p.mu.Unlock()
		if !expected {
			report(fmt.Errorf("unexpected exit (%v): %s", cmd.ProcessState, p.LastLines()))
		}
	}()
	return nil
}

// Signal sends a signal to the process if it is running. If exit is true, the process is expected to exit.
func (p *Process) Signal(s syscall.Signal, exit bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil {
		return nil
	}
	p.exitExpected = p.exitExpected || exit
	if err := p.process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%s: %w", p.name(), err)
	}
	return nil
}

// MayExit sets whether the process may exit on its own.
func (p *Process) MayExit(may bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.exitExpected = may
}

// Running reports whether the process exists, even if it is paused.
func (p *Process) Running() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.process != nil
}

// PID returns the id of the process, or 0 unless it is running.
func (p *Process) PID() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.process == nil {
		return 0
	}
	return p.process.Pid
}

// Exits reports whether the process is gone within limit.
func (p *Process) Exits(limit time.Duration) bool {
	p.mu.Lock()
	exited := p.exited
	p.mu.Unlock()
	if exited == nil {
		return true // it never ran
	}
	select {
	case <-exited:
		return true
	case <-time.After(limit):
		return false
	}
}

// ExitCode returns the exit code. Call it after Exits has returned true.
func (p *Process) ExitCode() int { return p.state.ExitCode() }

// End sends a signal, and waits for the process to exit.
func (p *Process) End(s syscall.Signal) error {
	if err := p.Signal(s, true); err != nil {
		return err
	}
	return p.Wait()
}

// Wait waits for the process to exit, for as long as the kernel may take to kill it.
func (p *Process) Wait() error {
	const limit = testutil.Patience
	if !p.Exits(limit) {
		return fmt.Errorf("%s is still running after %v", p.name(), limit)
	}
	return nil
}

// LastLines returns the name and the last five lines of the log, on one line.
func (p *Process) LastLines() string {
	lines := strings.Split(strings.TrimSpace(tail(p.Log)), "\n")
	return p.name() + ": " + strings.Join(lines[max(0, len(lines)-5):], " | ")
}

func (p *Process) name() string { return strings.TrimSuffix(filepath.Base(p.Log), ".log") }
