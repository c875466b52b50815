package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

const (
	// RetryLimit is how long a call without a deadline is retried. etcd uses the same value.
	RetryLimit = 7 * time.Second
	// retryPause is the pause between two attempts.
	retryPause = 25 * time.Millisecond
	// fullDuration is how long the disks count as full after a write was refused for lack of space.
	fullDuration = time.Minute
)

// retryTimeout returns how long a call is retried. It rounds up to a multiple of RetryLimit, at most serve.MaxTimeout,
// because only puts with the same timeout can be bundled. The context ends the call earlier.
func retryTimeout(ctx context.Context) time.Duration {
	deadline, has := ctx.Deadline()
	if !has {
		return RetryLimit
	}
	return min((max(time.Until(deadline), 0)/RetryLimit+1)*RetryLimit, serve.MaxTimeout)
}

// retry calls try until it succeeds, fails with an error that is not retryable, or runs out of time. It passes the
// remaining time to try.
func (s *Store) retry(ctx context.Context, retryable func(*serve.Error) bool,
	try func(left time.Duration) error) error {
	return s.retryFor(ctx, retryTimeout(ctx), retryable, try)
}

// retryFor is like retry with an explicit timeout. It does not count the time in which this process waits for a
// processor.
func (s *Store) retryFor(ctx context.Context, timeout time.Duration, retryable func(*serve.Error) bool,
	try func(left time.Duration) error) error {
	stopwatch := s.Lag.Start()
	defer stopwatch.Stop()
	for left := timeout; ; left = timeout - stopwatch.Elapsed() {
		err := try(left)
		if err == nil {
			return nil
		}
		e, ok := errors.AsType[*serve.Error](err)
		if !ok || s.IsIsolated() || !retryable(e) || timeout-stopwatch.Elapsed() < 2*retryPause || !s.pause(ctx) {
			return s.orStopping(err)
		}
	}
}

// pause sleeps for retryPause. It returns false if ctx ends or the node stops first.
func (s *Store) pause(ctx context.Context) bool {
	timer := time.NewTimer(retryPause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
	case <-s.Life.Done():
	}
	return false
}

// orStopping replaces a temporary error by serve.Stopping if the node is stopping.
func (s *Store) orStopping(err error) error {
	if e, ok := errors.AsType[*serve.Error](err); ok && s.Life.Err() != nil && (isTemporary(e) || isRefusal(e)) {
		return &serve.Error{Code: serve.Stopping, Detail: fmt.Sprintf("%s is stopping", s.Settings.ID)}
	}
	return err
}

// isTemporary reports whether a read that failed may succeed in a moment.
func isTemporary(e *serve.Error) bool {
	switch e.Code {
	case serve.NoLearner, serve.NoQuorum, serve.NotAppliedYet, serve.Behind, serve.NoAnswer, serve.Stuck,
		serve.NotInitialised, serve.Stopping:
		return true
	}
	return false
}

func isTemporaryOrBusy(e *serve.Error) bool { return isTemporary(e) || e.Code == serve.Overloaded }

// isRefusal reports whether a command certainly had no effect, and a retry may succeed.
func isRefusal(e *serve.Error) bool {
	return e.Code == serve.NotApplied || e.Code == serve.NotInitialised
}

// DoWithRetries is like Do, but submits the command again while it is certainly not applied, as when leaders change.
// It gives up when ctx ends, or after RetryLimit if ctx has no deadline.
func (s *Store) DoWithRetries(ctx context.Context, by Caller, command any) (kv.Result, error) {
	var result CommandResult
	defer budget.TimingOf(ctx).Begin().End(timing.Quorum) // the pauses between attempts
	err := s.retry(ctx, isRefusal, func(left time.Duration) (err error) {
		// While the cluster's disks are full, a command that adds data gets a shorter timeout.
		if s.LacksRoom.Load() && !kv.AddsNoData(kv.Encode(command)) {
			// Wait briefly for the acceptors to truncate their logs. A refusal at the caller's deadline would look like
			// a timeout.
			left = min(left/2, 2*s.Settings.RequestTimeout)
		}
		result, err = s.Do(ctx, Call{Caller: by, Timeout: left}, command)
		return err
	})
	s.noteServed(result.Command.Slot, result.Revision)
	switch {
	case err != nil && isStoreFull(err):
		s.fullAt.Store(time.Now().UnixNano())
	case err == nil && s.fullAt.Load() != 0 && !kv.AddsNoData(kv.Encode(command)):
		s.ClearFull()
	}
	return result.Result, err
}

// Txn submits a transaction, or asks a learner if the transaction only reads. Simple puts, which have no condition, are
// sent as a kv.Txn, which may be bundled with concurrent puts. Anything else is sent as a kv.Flat, the transaction of
// etcd and Consul.
func (s *Store) Txn(ctx context.Context, by Caller, fresh Freshness, t kv.Txn) (kv.Result, error) {
	if t.ReadsOnly() {
		a, err := s.Ask(ctx, by, fresh, &Query{Kind: QueryRead, Txn: kv.Flat{Txn: t}})
		return kv.Result{Revision: a.Revision, Succeeded: a.Succeeded, Responses: a.Responses}, err
	}
	if p := onlyPut(t); p != nil && !p.Prev && len(p.Value) <= s.Limits().ValueBytes || s.hasOnlySimplePuts(&t) {
		return s.DoWithRetries(ctx, by, t)
	}
	return s.DoWithRetries(ctx, by, kv.Flat{Txn: t})
}

// hasOnlySimplePuts reports whether a transaction has only simple puts of ordinary keys, within the limits of a
// kv.Txn. Learners apply such a transaction without decoding it.
func (s *Store) hasOnlySimplePuts(t *kv.Txn) bool {
	return len(t.Fences)+len(t.If)+len(t.Else) == 0 && len(t.Then) <= s.Limits().Operations &&
		!slices.ContainsFunc(t.Then, func(o kv.Op) bool {
			if o.Put == nil || *o.Put != (kv.Put{Key: o.Put.Key, Value: o.Put.Value}) {
				return true
			}
			_, _, isAnnotation := kv.AnnotationOf(o.Put.Key)
			return isAnnotation || len(o.Put.Value) > s.Limits().ValueBytes
		})
}

// IsFull reports whether this node's last write was refused for lack of room, a minute ago at most.
func (s *Store) IsFull() bool { return time.Since(time.Unix(0, s.fullAt.Load())) < fullDuration }

// ClearFull makes IsFull false until the next such refusal.
func (s *Store) ClearFull() { s.fullAt.Store(0) }

// ErrConflict reports that the keys which an attempt read were changed before it wrote. The attempt has no effect.
var ErrConflict = errors.New("other writers keep changing these keys; nothing was changed, send it again")

// maxConflictPause bounds the pause between two attempts, which grows by a millisecond with each.
const maxConflictPause = 50 * time.Millisecond

// RetryConflicts repeats attempt while it returns ErrConflict, for at most RetryLimit.
func RetryConflicts(ctx context.Context, attempt func() error) error {
	end := time.Now().Add(RetryLimit)
	for pause := time.Millisecond; ; pause = min(pause+time.Millisecond, maxConflictPause) {
		err := attempt()
		// #nosec G404 -- it only spreads load
		if !errors.Is(err, ErrConflict) || time.Now().After(end) || !sleep.For(ctx, rand.N(pause)) {
			return err
		}
	}
}
