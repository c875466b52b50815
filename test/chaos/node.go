//go:build linux

package chaos

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"paxos/internal/local"
)

// node is one process of the cluster, running or not.
type node struct {
	local.Node
	*host
	log string

	secure bool // it speaks TLS

	command func() *exec.Cmd

	// claim is held by whoever breaks, starts or retires the node; by the nemesis for as long as a fault lasts.
	claim   sync.Mutex
	retired bool // under claim: its host may be another node's by now

	mu       sync.Mutex
	process  *os.Process
	expected bool          // that it ends
	gone     chan struct{} // closed when it has ended
	status   *os.ProcessState
}

// tryClaim claims the node, unless somebody else has, or it is retired.
func (n *node) tryClaim() bool {
	if !n.claim.TryLock() {
		return false
	}
	if n.retired {
		n.claim.Unlock()
		return false
	}
	return true
}

// start starts the process, unless it runs. An end that nobody expects is told
// to ended.
func (n *node) start(ended func(*node)) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		return nil
	}
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := n.command()
	cmd.Stdout, cmd.Stderr = log, log
	if err := local.Spawn(cmd); err != nil {
		return fmt.Errorf("%s: %w", n.ID, err)
	}
	gone := make(chan struct{})
	n.process, n.expected, n.gone = cmd.Process, false, gone
	go func() {
		_ = cmd.Wait() // how it ended is in the state
		n.mu.Lock()
		n.status, n.process = cmd.ProcessState, nil
		expected := n.expected
		n.mu.Unlock()
		close(gone)
		if !expected {
			ended(n)
		}
	}()
	return nil
}

// signal sends a signal to the process, if it runs. With end it is expected to
// end from now on.
func (n *node) signal(s syscall.Signal, end bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return nil
	}
	n.expected = n.expected || end
	if err := n.process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%s: %w", n.ID, err)
	}
	return nil
}

// mayEnd says whether the process may end by itself from now on.
func (n *node) mayEnd(may bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expected = may
}

// runs reports whether the process is there, paused or not.
func (n *node) runs() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process != nil
}

// ended waits until the process is gone; false if it is not in time.
func (n *node) ended(limit time.Duration) bool {
	n.mu.Lock()
	gone := n.gone
	n.mu.Unlock()
	if gone == nil {
		return true // it never ran
	}
	select {
	case <-gone:
		return true
	case <-time.After(limit):
		return false
	}
}

// killLimit is how long the kernel may take to end a killed process.
const killLimit = 20 * time.Second

// end ends the process by a signal, and waits until it is gone.
func (n *node) end(s syscall.Signal) error {
	if err := n.signal(s, true); err != nil {
		return err
	}
	return n.await()
}

func (n *node) await() error {
	if !n.ended(killLimit) {
		return fmt.Errorf("%s is still there after %v", n.ID, killLimit)
	}
	return nil
}

// lastWords is the end of the node's log.
func (n *node) lastWords() string {
	text, err := os.ReadFile(n.log)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(string(bytes.TrimSpace(text[max(0, len(text)-4096):])), "\n")
	return filepath.Base(n.log) + ": " + strings.Join(lines[max(0, len(lines)-5):], " | ")
}
