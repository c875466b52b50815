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
	// termLife is how long a term outlives its last renewal, in log time. It is longer than an election.
	termLife = 4 * time.Second
	// termMargin is how much earlier the leader's context ends, by its own clock.
	termMargin = 500 * time.Millisecond
	renewEvery = 500 * time.Millisecond
)

// term is one turn of a task at this replica.
//
// A renewal counts as soon as it is chosen, so that no state machine can delay it. It was sent within the term, so it
// precedes every claim that could succeed. Only a host that was paused can be wrong about that: its learner then finds
// the successor, and its commands are fenced in any case.
type term struct {
	replica *Replica
	learner *service
	cluster paxos.ClusterID
	claim   custom.Claim
	expiry  *time.Timer
}

// serve claims the term, and calls work if it gets it. It reports whether work has returned by itself.
func (t *term) serve(outer context.Context, work func(context.Context)) (done bool) {
	r := t.replica
	ctx, end := context.WithCancelCause(outer)
	defer end(nil)
	t.expiry = time.AfterFunc(termLife-termMargin, func() { end(ErrNotLeading) })
	defer t.expiry.Stop()
	err := t.submit(ctx, untilApplied)
	if errors.Is(err, ErrNotApplied) {
		return false
	}
	defer t.resign()
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer end(ErrNotLeading)
	if err != nil {
		return false
	}
	keeping.Go(func() { t.keep(ctx); end(ErrNotLeading) })
	keeping.Go(func() { _ = t.learner.Loop.Await(ctx, t.isOver); end(ErrNotLeading) })
	if r.Read(ctx, func() {}) != nil {
		return false
	}
	work(context.WithValue(ctx, leadershipKey{}, leadership{t.claim.Term, r, t.cluster, end, outer}))
	return cmp.Or(ctx.Err(), r.closing.Err(), r.Err()) == nil
}

func (t *term) submit(ctx context.Context, kind proposalKind) error {
	ctx, cancel := context.WithTimeout(ctx, termLife)
	defer cancel()
	return t.replica.submitBody(ctx, t.claim.Encode(), kind)
}

// keep renews the term until ctx ends, or a renewal is refused.
func (t *term) keep(ctx context.Context) {
	for sleep.For(ctx, renewEvery) {
		sent := time.Now()
		if err := t.submit(ctx, untilChosen); errors.Is(err, ErrNotLeading) {
			return
		} else if err == nil && t.isHealthy(ctx) {
			t.expiry.Reset(termLife - termMargin - time.Since(sent))
		}
	}
}

// isHealthy reports whether the learner keeps up with the log, or is held up only by the user's code.
func (t *term) isHealthy(ctx context.Context) bool {
	const limit = termLife / 4
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return t.learner.IsBusy() || t.learner.AwaitRead(ctx, limit) == nil || t.learner.IsBusy()
}

// isOver reports whether the learner knows of a successor, or is no longer a member. It must be called in the loop.
func (t *term) isOver() bool {
	m := t.learner.machine
	return m.LastTerm() >= t.claim.Term && m.Tenure(t.claim.Task).Term != t.claim.Term || t.learner.Learner.Outside()
}

// resign lets a successor begin before the term has run out.
func (t *term) resign() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	t.claim.Duration = 0
	_ = t.submit(ctx, untilChosen) // otherwise the term runs out
}
