package serve

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/node"
	"paxos/paxos"
)

// Behind says why this learner's state is of no use, "" if it is of use. It must be
// called in the loop.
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
		return n.Misplaced()
	case n.Learner.Behind() == 0:
		return ""
	}
	return fmt.Sprintf("%s has applied the slots below %d, but the acceptors have truncated those below %d: "+
		"it waits for another learner's snapshot",
		n.Settings.ID, n.Learner.Applied(), n.Learner.Behind())
}

// BehindError is the error of a read at a learner that is Behind.
func BehindError(why string) *Error {
	return NewError(Behind, why,
		"ask another learner; if all give this answer, paxosctl explain names the way out")
}

// ReadError says why a read has no answer, nil if it has one.
func (n *Node) ReadError(is paxos.ReadIs, err error, behind string) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, node.ErrFull):
		return n.Stuck(err)
	case err != nil:
		return n.LoopError(err, paxos.KindLocal)
	case behind != "" && (is.Ready || is.Missing != 0):
		return BehindError(behind) // that tells more than that a slot is missing
	case is.Ready:
		return nil
	case is.Missing != 0:
		return NewError(NotAppliedYet, fmt.Sprintf("slot %d is not applied at %s yet", is.Missing, n.Settings.ID),
			"ask again, wait longer with ?timeout=, or take an older answer with ?consistency=stale")
	}
	e := NewError(NoQuorum, fmt.Sprintf("no quorum: %d acceptors answered, %d are needed", is.Answering, is.Needed),
		"start acceptors, or take an older answer with ?consistency=stale")
	e.Answering, e.Needed = &is.Answering, &is.Needed
	return e
}

// AwaitRead waits until a learner has applied every command that was acknowledged before the call.
func (n *Node) AwaitRead(ctx context.Context, timeout time.Duration) error {
	ask := paxos.AskRead{At: n.Clock(), Ticks: n.Settings.TicksUntil(timeout)}
	got, err := n.Loop.Do(ctx, n.Envelope(ask))
	is, _ := got.Message.(paxos.ReadIs)
	return n.ReadError(is, err, "")
}
