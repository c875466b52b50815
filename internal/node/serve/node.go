package serve

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/learner"
	"paxos/paxos"
)

// MaxTimeout is the longest that a user may wait for an answer.
const MaxTimeout = 60 * time.Second

// Node is the part of a node that request handlers use.
type Node struct {
	Settings *config.Settings
	Loop     *node.Loop
	Started  time.Time
	Life     context.Context // ends when the node begins to stop
	// Learner is nil at other roles. Only the loop may touch it.
	Learner *learner.Learner
	// Misplaced, if not nil, returns why a learner's directory seems to be another cluster's, or "". It is called in
	// the loop, and only until a quorum of acceptors has confirmed the learner's cluster.
	Misplaced func() string
	// ValueAdvice, if not nil, says how to supply the damaged value that a learner waits for. It is called in the loop.
	ValueAdvice func() string
	// Isolated, if not nil, reports whether other nodes answer this node's pings, but it has no stream to any of them.
	Isolated func() bool
	// Busy, if not nil, reports whether the loop waits for a program's own state machine.
	Busy   func() bool
	Budget budget.Budget // of the whole process
	Lag    sleep.Lag
	// LacksRoom is true at a client service while the cluster refuses writes for lack of disk space.
	LacksRoom atomic.Bool
}

// IsIsolated reports whether the node is isolated (see Isolated). Any goroutine may call it.
func (n *Node) IsIsolated() bool { return n.Isolated != nil && n.Isolated() }

// IsBusy reports whether the loop waits for a program's own state machine. Any goroutine may call it.
func (n *Node) IsBusy() bool { return n.Busy != nil && n.Busy() }

// IsolatedError returns the error for a request that an isolated node refuses.
func IsolatedError(code Code, id paxos.NodeID) *Error {
	return NewError(code, fmt.Sprintf("%s %s", id, paxos.IsIsolated), "nothing was changed; ask another node")
}

// Clock returns this process's monotonic time in nanoseconds, which is never 0. paxos.AskRead and paxos.Clock carry
// this time.
func (n *Node) Clock() int64 { return int64(time.Since(n.Started)) + 1 }

// Configuration returns the newest configuration that the node knows. Until the node knows one, the result is built
// from the seeds, without store ids.
func (n *Node) Configuration() *paxos.Configuration {
	if c := n.Loop.Configuration(); c != nil {
		return c
	}
	return n.Settings.Seeds().Unformed()
}

// Timeout returns d, or the node's default request timeout if d is 0.
func (n *Node) Timeout(d time.Duration) time.Duration {
	if d == 0 {
		return min(n.Settings.RequestTimeout, MaxTimeout)
	}
	return d
}

// WhileRunning returns a context for a long wait. It ends with ctx, or when the node begins to stop.
func (n *Node) WhileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(n.Life, cancel)
	return ctx, func() { stop(); cancel() }
}

// Envelope addresses a message to the node's own role.
func (n *Node) Envelope(m paxos.Message) paxos.Envelope {
	return paxos.Envelope{To: n.Settings.ID, Message: m}
}

// ErrIdle is wrapped by the error of Inspect when the loop does not respond.
var ErrIdle = errors.New("the node's main loop is not responding")

// Inspect calls fn in the loop, between two turns, and waits for it.
func (n *Node) Inspect(ctx context.Context, fn func()) error {
	if n.IsBusy() && n.Loop.Idle() > n.Settings.RequestTimeout {
		return ErrIdle // fail at once: a prompt error shows the caller that the process is alive
	}
	ctx, cancel := context.WithTimeout(ctx, n.Settings.RequestTimeout)
	defer cancel()
	if err := n.Loop.Inspect(ctx, fn); err != nil {
		return fmt.Errorf("%w: %w", ErrIdle, err)
	}
	return nil
}

// Stuck returns the error for a loop that did not answer. It blames the disk only if the loop has missed its ticks.
func (n *Node) Stuck(err error) *Error {
	idle := n.Loop.Idle()
	if n.IsBusy() {
		return NewError(Stuck, fmt.Sprintf("%s has waited %v for the program's state machine", n.Settings.ID,
			idle.Round(time.Millisecond)), "try again later")
	}
	if idle < 3*n.Settings.Tick && errors.Is(err, context.DeadlineExceeded) {
		return NewError(Stuck, fmt.Sprintf("%s is busy, and gave no answer within the timeout", n.Settings.ID),
			"try again with a longer timeout")
	}
	return NewError(Stuck, fmt.Sprintf("%s did not answer: its loop has not turned for %v (%v)", n.Settings.ID,
		idle.Round(time.Millisecond), err), "the disk may be stuck: see /livez")
}

// NoCluster returns the error for a message that arrived before the node had found its cluster.
func (n *Node) NoCluster() *Error {
	return NewError(NotInitialised, fmt.Sprintf("%s does not know yet which cluster it belongs to", n.Settings.ID),
		"nothing was changed; if this persists, /health says why (a new cluster needs paxosctl init)")
}

// LoopError converts err, which the loop returned for a message of this kind, into an error for users.
func (n *Node) LoopError(err error, kind paxos.Kind) *Error {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal
	}
	var header *paxos.HeaderError
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	switch {
	case errors.As(err, &header) && header.Field == "to":
		return NewError(WrongNode, err.Error(), "see /gossip/nodes for that node's address")
	case errors.As(err, &header) && header.Field == "cluster" && header.Got == "" && header.Want == "":
		return n.NoCluster()
	case errors.As(err, &header) && header.Field == "cluster":
		return NewError(WrongCluster, err.Error(),
			`omit "cluster", or take it from /health; a cluster that is not initialised yet needs paxosctl init`)
	case errors.As(err, &header):
		return NewError(WrongConfiguration, err.Error(), "all nodes need the same --acceptors")
	case errors.Is(err, ErrIdle):
		stuck := n.Stuck(err)
		stuck.Hint = "nothing was changed; " + stuck.Hint
		return stuck
	case kind == paxos.KindPropose && (timedOut || errors.Is(err, node.ErrStopped)):
		// The loop may have taken the command, so its outcome is unknown.
		return NewError(Unknown, "the command was submitted, but is not known to be chosen: its outcome is unknown",
			"send it again with the same session and sequence, or the same key")
	case timedOut:
		return NewError(NoAnswer, fmt.Sprintf("%s gave no answer in time", n.Settings.ID),
			"send it again, or wait longer with ?timeout=")
	case errors.Is(err, node.ErrStopped):
		return NewError(Stopping, err.Error(), "ask another node")
	}
	return Invalid(err, "")
}
