package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/random"
	"paxos/internal/base/sleep"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

const (
	// claimEvery is how often a call of Lead that does not lead checks whether the last term has ended.
	claimEvery   = 50 * time.Millisecond
	maxTaskBytes = 255
)

// Lead calls work whenever this replica leads. Call it at every replica that may do the work: one of the calls in the
// cluster leads at a time. When work begins, this replica has applied all commands of earlier leaders.
//
// The context of work ends when this replica may be replaced, with the cause [ErrNotLeading]. work must then return,
// and Lead waits to lead again. A read or command that is slow, or hangs, does not end the context. A command that is
// proposed under that context, or one derived from it, is never applied after a successor has begun, however long the
// process was paused. To fence other effects of work, use [Term].
//
// Lead returns nil if work returns before its context has ended. It returns an error when ctx ends, or the replica is
// closed or has failed. A successor then begins at once, and after a crash in about five seconds.
func (r *Replica) Lead(ctx context.Context, work func(context.Context)) error {
	return r.LeadTask(ctx, "", work)
}

// LeadTask is Lead for one of several tasks. Each name, of up to 255 bytes, has its own leader. Lead's task is "".
// Tasks cannot be nested: ctx must not come from Lead or LeadTask in the same cluster.
func (r *Replica) LeadTask(ctx context.Context, task string, work func(context.Context)) error {
	if len(task) > maxTaskBytes {
		return fmt.Errorf("replica: lead: %w: a task's name has at most %d bytes", ErrTooLarge, maxTaskBytes)
	} else if outer, _ := r.leadershipOf(ctx); outer.term != 0 {
		return errors.New("replica: lead: the context is that of another task, whose term would not fence this one")
	} else if !r.beginCall() {
		return fmt.Errorf("replica: lead: %w", ErrClosed)
	}
	defer r.endCall()
	r.leadCalls.Add(1)
	defer r.leadCalls.Add(-1)
	if _, isRunning := r.tasks.LoadOrStore(task, true); isRunning {
		r.log.Warnf("a second call leads the task %q, and waits for the first; if both are to run, give each its "+
			"own name with LeadTask", task)
	} else {
		defer r.tasks.Delete(task)
	}
	claim := custom.Claim{Duration: paxos.LogTime(termDuration.Milliseconds()), Task: task}
	ctx, stop := r.whileServing(ctx)
	defer stop()
	for ; ctx.Err() == nil; sleep.For(ctx, claimEvery) {
		claim.Holder = random.ID()
		if t := r.nextTermIfFree(ctx, claim); t != nil && t.serve(ctx, work) {
			return nil
		}
	}
	return fmt.Errorf("replica: lead: %w", context.Cause(ctx))
}

// nextTermIfFree returns the next term, a period of leadership, of the claim's task if the last one seems to have
// ended, and otherwise nil. The caller must still win the term with a command in the log (see term.serve).
func (r *Replica) nextTermIfFree(ctx context.Context, claim custom.Claim) (next *term) {
	if n := r.learner.Load(); n != nil {
		_ = n.Loop.Inspect(ctx, func() { // a learner that does not respond should not lead
			if n.machine.Version() >= paxos.OldestVersion && !n.Learner.Outside() &&
				n.Learner.LogTime() >= n.machine.Tenure(claim.Task).Until {
				claim.Term = n.machine.LastTerm() + 1
				next = &term{replica: r, learner: n, cluster: n.Learner.Header().Cluster, claim: claim}
			}
		})
	}
	return next
}

// Term returns the term of a context that [Replica.Lead] has passed to its work, or of one derived from it. It returns
// 0 for any other context.
//
// Each term is higher than all earlier ones of any task, also after restoring a backup of cluster version 6 or later.
// So it is a fencing token: send it with each request to another system, which refuses the request if it has seen a
// higher term for that task.
func Term(ctx context.Context) uint64 {
	l, _ := ctx.Value(leadershipKey{}).(leadership)
	return l.term
}

type leadershipKey struct{}

// leadership is the value of a leader's context under leadershipKey.
type leadership struct {
	term    uint64
	replica *Replica
	cluster paxos.ClusterID
	end     context.CancelCauseFunc // cancels the leader's context
	outer   context.Context         // the context passed to Lead, which may be a leader's in another cluster
}

// leadershipOf returns the innermost leadership of ctx in this replica's cluster, or zero. A term means nothing to
// another cluster.
func (r *Replica) leadershipOf(ctx context.Context) (leadership, error) {
	l, _ := ctx.Value(leadershipKey{}).(leadership)
	for l.term != 0 && l.replica != r {
		n, err := r.await(ctx, &r.client)
		if err != nil {
			return l, err
		}
		var cluster paxos.ClusterID
		if err := n.Inspect(ctx, func() { cluster = n.role.Core().Header().Cluster }); err != nil {
			return l, cmp.Or(contextError(ctx), err)
		}
		switch {
		case cluster == l.cluster:
			return l, nil
		case cluster.IsZero():
			return l, errors.New("the context is that of another replica's Lead, and this one has no cluster yet")
		}
		l, _ = l.outer.Value(leadershipKey{}).(leadership)
	}
	return l, nil
}

// contextError is like ctx.Err. If ctx has ended because its term has, the error also matches ErrNotLeading.
func contextError(ctx context.Context) error {
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, ErrNotLeading):
		return fmt.Errorf("%w: %w", ErrNotLeading, ctx.Err())
	case errors.Is(cause, context.DeadlineExceeded): // a context of sleep.Limit shows its timeout only in its cause
		return context.DeadlineExceeded
	}
	return ctx.Err()
}
