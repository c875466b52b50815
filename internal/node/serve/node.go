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

// Node is what a request knows of the node that serves it.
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
	// Isolated, if not nil, reports whether paxos.IsIsolated holds.
	Isolated func() bool
	// Busy, if not nil, reports whether the loop waits for a program's own state machine.
	Busy   func() bool
	Budget budget.Budget // of the whole process
	Lag    sleep.Lag
	// LacksRoom follows session.Session.LacksRoom at a client service.
	LacksRoom atomic.Bool
}

// IsIsolated reports whether paxos.IsIsolated holds. Any goroutine may call it.
func (n *Node) IsIsolated() bool { return n.Isolated != nil && n.Isolated() }

// IsBusy reports whether the loop waits for a program's own state machine. Any goroutine may call it.
func (n *Node) IsBusy() bool { return n.Busy != nil && n.Busy() }

// IsolatedError is the error of a request that an isolated node refuses.
func IsolatedError(code Code, id paxos.NodeID) *Error {
	return NewError(code, fmt.Sprintf("%s %s", id, paxos.IsIsolated), "nothing was changed; ask another node")
}

// Clock is this process's monotonic clock in nanoseconds, never 0: the one of
// paxos.AskRead and paxos.Clock.
func (n *Node) Clock() int64 { return int64(time.Since(n.Started)) + 1 }

// Configuration is the newest that the node knows. Until it knows one, it is made of the seeds, without store ids.
func (n *Node) Configuration() *paxos.Configuration {
	if c := n.Loop.Configuration(); c != nil {
		return c
	}
	return n.Settings.Seeds().Unformed()
}

// Timeout is how long a caller waits; 0 stands for the node's own.
func (n *Node) Timeout(d time.Duration) time.Duration {
	if d == 0 {
		return min(n.Settings.RequestTimeout, MaxTimeout)
	}
	return d
}

// WhileRunning is a context for what may wait for long: it ends when the node begins to stop.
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

// Inspect calls look in the loop, between two turns, and waits for it.
func (n *Node) Inspect(ctx context.Context, look func()) error {
	if n.IsBusy() && n.Loop.Idle() > n.Settings.RequestTimeout {
		return ErrIdle // an answer shows that the process lives
	}
	ctx, cancel := context.WithTimeout(ctx, n.Settings.RequestTimeout)
	defer cancel()
	if err := n.Loop.Inspect(ctx, look); err != nil {
		return fmt.Errorf("%w: %w", ErrIdle, err)
	}
	return nil
}

// Stuck is the error of a loop that gave no answer. It suspects the disk only if the loop has missed its ticks.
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

// NoCluster is the error of a message that arrived before the node had found its cluster.
func (n *Node) NoCluster() *Error {
	return NewError(NotInitialised, fmt.Sprintf("%s does not know yet which cluster it belongs to", n.Settings.ID),
		"nothing was changed; if this persists, /health says why (a new cluster needs paxosctl init)")
}

// LoopError says why the loop gave no answer to a message of this kind.
func (n *Node) LoopError(err error, kind paxos.Kind) *Error {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal
	}
	var header *paxos.HeaderError
	late := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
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
	case kind == paxos.KindPropose && (late || errors.Is(err, node.ErrStopped)):
		// The command was taken, perhaps: a node that stops cannot know what became of it.
		return NewError(Unknown, "the command was submitted, but is not known to be chosen: its outcome is unknown",
			"send it again with the same session and sequence, or the same key")
	case late:
		return NewError(NoAnswer, fmt.Sprintf("%s gave no answer in time", n.Settings.ID),
			"send it again, or wait longer with ?timeout=")
	case errors.Is(err, node.ErrStopped):
		return NewError(Stopping, err.Error(), "ask another node")
	}
	return Invalid(err, "")
}
