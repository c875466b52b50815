package replica

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

const (
	// termDuration is how long a term lasts after its last renewal, in log time. It is longer than an election.
	termDuration = 4 * time.Second
	// termMargin is how much earlier the leader's context ends, by its own clock.
	termMargin = 500 * time.Millisecond
	renewEvery = 500 * time.Millisecond
)

// term is one period in which this replica leads a task (see Replica.Lead). The replica claims the term with a command
// in the log, and renews it by repeating that command.
//
// Renewals begin before the claim is applied, and count as soon as they are chosen, so that no state machine can delay
// them. A renewal is sent within the term, so it precedes every rival claim that could succeed. Only a host that was
// paused can be wrong about that: its learner then finds the successor, and its commands are fenced in any case.
type term struct {
	replica *Replica
	learner *service
	cluster paxos.ClusterID
	claim   custom.Claim
	expiry  *time.Timer

	claimFailed bool // the first claim has had no effect
	hasRenewed  bool // a renewal was sent, and may have begun the term instead
}

// serve claims the term, and calls work if the claim succeeds. It reports whether work has returned by itself.
func (t *term) serve(outer context.Context, work func(context.Context)) (done bool) {
	r := t.replica
	ctx, end := context.WithCancelCause(outer)
	defer end(nil)
	t.expiry = time.AfterFunc(termDuration-termMargin, func() { end(ErrNotLeading) })
	defer t.expiry.Stop()
	if errors.Is(t.submit(ctx), ErrNotApplied) {
		return false
	}
	defer t.resign()
	var background sync.WaitGroup
	defer background.Wait()
	defer end(ErrNotLeading)
	background.Go(func() { t.renew(ctx) })
	if r.Read(ctx, func() {}) != nil || t.learner.Loop.Inspect(ctx, func() { t.claimFailed = t.isOver() }) != nil ||
		t.claimFailed {
		return false
	}
	background.Go(func() { _ = t.learner.Loop.Await(ctx, t.isOver); end(ErrNotLeading) })
	work(context.WithValue(ctx, leadershipKey{}, leadership{t.claim.Term, r, t.cluster, end, outer}))
	return cmp.Or(ctx.Err(), r.closing.Err(), r.Err()) == nil
}

// submit proposes t.claim, and returns once it is chosen. That one command begins, renews or resigns the term.
func (t *term) submit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, termDuration)
	defer cancel()
	return t.replica.submitInternal(ctx, t.claim.Encode())
}

// renew renews the term until ctx ends.
func (t *term) renew(ctx context.Context) {
	for sleep.For(ctx, renewEvery) {
		sent := time.Now()
		if t.hasRenewed = true; t.submit(ctx) == nil && t.isHealthy(ctx) {
			t.expiry.Reset(termDuration - termMargin - time.Since(sent))
		}
	}
}

// isHealthy reports whether the learner keeps up with the log, or is held up only by the user's code.
func (t *term) isHealthy(ctx context.Context) bool {
	const limit = termDuration / 4
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return t.learner.IsBusy() || t.learner.AwaitRead(ctx, limit) == nil || t.learner.IsBusy()
}

// isOver reports whether the task has another holder, or the learner is no longer a member. It must be called in the
// loop, after the learner has applied the claim.
func (t *term) isOver() bool {
	return t.learner.machine.Tenure(t.claim.Task).Holder != t.claim.Holder || t.learner.Learner.Outside()
}

// resign lets a successor begin before the term has run out. It does nothing if the term has certainly never begun.
func (t *term) resign() {
	if t.claimFailed && !t.hasRenewed {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	t.claim.Duration = 0
	_ = t.submit(ctx) // otherwise the term runs out
}
