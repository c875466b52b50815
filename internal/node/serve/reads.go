package serve

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
)

// Behind returns the reason why this learner's state must not serve reads, or "" if it may. It must be called in the
// loop.
func (n *Node) Behind() string {
	switch {
	case n.Learner == nil:
		return ""
	case n.Learner.Outside():
		return fmt.Sprintf("%s is not a member of the cluster, and receives no updates: paxosctl member list says why",
			n.Settings.ID)
	case n.Learner.Lost() != 0:
		return fmt.Sprintf("%s cannot load its state of slot %d, because a file is damaged or missing (its log names "+
			"it): it keeps its files, and waits for another learner's state. If no other learner has one, put the "+
			"file back and restart it, or see paxosctl explain", n.Settings.ID, n.Learner.Lost())
	case n.Learner.AwaitsRoom():
		return fmt.Sprintf("%s applies no more writes until it can save their values: remove other files from its "+
			"disk, or enlarge it", n.Settings.ID)
	case n.Learner.LacksValue():
		advice := "paxosctl explain names the way out"
		if n.ValueAdvice != nil {
			advice = n.ValueAdvice()
		}
		return fmt.Sprintf("%s cannot apply slot %d, which needs a value that is damaged here and that no other "+
			"learner has sent: %s", n.Settings.ID, n.Learner.Applied(), advice)
	case n.Misplaced != nil && !n.Learner.Known().Done():
		// No quorum of acceptors has confirmed the learner's cluster yet, so its directory might be another cluster's.
		// Misplaced says why it seems so, or returns "".
		return n.Misplaced()
	case n.Learner.Behind() == 0:
		return ""
	}
	return fmt.Sprintf("%s has applied the slots below %d, but the acceptors have truncated those below %d: "+
		"it waits for another learner's snapshot",
		n.Settings.ID, n.Learner.Applied(), n.Learner.Behind())
}

// BehindError returns the error for a read at a learner that is Behind.
func BehindError(why string) *Error {
	return NewError(Behind, why,
		"ask another learner; if all give this answer, paxosctl explain names the way out")
}

// ReadError returns the error for a read, or nil if the read may proceed. reply and err are the loop's answer to a
// paxos.AskRead. behind says why the learner's state must not serve reads, or is "" (see Node.Behind).
func (n *Node) ReadError(reply paxos.ReadIs, err error, behind string) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, node.ErrFull):
		return n.Stuck(err)
	case err != nil:
		return n.LoopError(err, paxos.KindLocal)
	case behind != "" && (reply.Ready || reply.Missing != 0):
		return BehindError(behind) // more informative than the missing slot
	case reply.Ready:
		return nil
	case reply.Missing != 0:
		return NewError(NotAppliedYet, fmt.Sprintf("slot %d is not applied at %s yet", reply.Missing, n.Settings.ID),
			"ask again, wait longer with ?timeout=, or take an older answer with ?consistency=stale")
	}
	e := NewError(NoQuorum, "no quorum: "+paxos.DescribeShortfall(reply.Answering, reply.Needed),
		"start acceptors, or take an older answer with ?consistency=stale")
	e.Answering, e.Needed = &reply.Answering, &reply.Needed
	return e
}

// AwaitRead waits until a learner has applied every command that was acknowledged before the call.
func (n *Node) AwaitRead(ctx context.Context, timeout time.Duration) error {
	ask := paxos.AskRead{At: n.Clock(), Ticks: n.Settings.TicksUntil(timeout)}
	got, err := n.Loop.Do(ctx, n.Envelope(ask))
	reply, _ := got.Message.(paxos.ReadIs)
	return n.ReadError(reply, err, "")
}
