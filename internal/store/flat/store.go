// Package flat adapts the store to the behaviour that programs written for etcd and Consul expect: a call waits while
// leaders change, no read returns an older state than this node has served before, renewals of leases share commands,
// and watchers share one feed of events. REST's watches and waits for locks use that feed too.
//
// The package knows neither API. The front ends in internal/frontend/edge turn names into keys (kv.FlatKey) and call
// it. It writes through internal/store, and asks learners through a query.Source.
package flat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"paxos/internal/base/budget"
	"paxos/internal/base/random"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
	"paxos/internal/store/logins"
	"paxos/internal/store/query"
	"paxos/paxos"
)

const (
	// RetryLimit is how long a call without a deadline is retried. etcd uses the same value.
	RetryLimit = 7 * time.Second
	// retryPause is the pause between two attempts.
	retryPause = 25 * time.Millisecond
	// fullDuration is how long the disks count as full after a write was refused for lack of space.
	fullDuration = time.Minute
)

// Options are the dependencies of a Store.
type Options struct {
	Writes *store.Store
	Source query.Source
	Logins *logins.Cache
	// Warn logs a line. It may be nil.
	Warn func(format string, args ...any)
	// OpenState streams one frozen state of the source's learner, in the binary form of package kv.
	OpenState func(context.Context, store.Caller, store.Source) (io.ReadCloser, error)
}

// Store serves the callers of one client service. Its methods may be called concurrently. Their errors are
// *serve.Error.
type Store struct {
	Options
	node   *store.Node
	limits kv.Limits

	// The newest slot and revision that this node has served.
	seenSlot, seenRevision atomic.Uint64

	// fullAt is the Unix time in ns at which a write was last refused for lack of space, or 0 if a write has succeeded
	// since.
	fullAt   atomic.Int64
	renewals renewals
	feeds    feeds
	shared   sharedReads
	tooLarge tooLargeReads
	probes   singleflight.Group // lets concurrent calls of reachesQuorum share one probe
}

// New makes a store.
func New(o Options) *Store { return newStore(o.Writes.Node, o) }

// NewAtLearner returns a store for the watches and waits at a learner's own port. It cannot write or log in.
func NewAtLearner(r *store.Reader) *Store {
	return newStore(r.Node, Options{Source: query.Learner{Reader: r}})
}

func newStore(n *store.Node, o Options) *Store {
	s := &Store{Options: o, node: n, limits: n.Limits()}
	s.renewals.queues = map[kv.Identity][]*renewal{}
	s.shared.next = map[readKey]*sharedRead{}
	s.feeds.byUser = map[feedUser]*feed{}
	return s
}

// Revision returns the newest revision that this node has served, at least 1.
func (s *Store) Revision() kv.Revision { return kv.Revision(max(s.seenRevision.Load(), 1)) }

func (s *Store) noteServed(slot paxos.Slot, revision kv.Revision) {
	storeMax(&s.seenSlot, uint64(slot))
	storeMax(&s.seenRevision, uint64(revision))
}

func storeMax(n *atomic.Uint64, to uint64) {
	for old := n.Load(); old < to && !n.CompareAndSwap(old, to); old = n.Load() {
	}
}

// CodeOf returns the code of an error, "" if it has none.
func CodeOf(err error) serve.Code {
	if e, ok := errors.AsType[*serve.Error](err); ok {
		return e.Code
	}
	return ""
}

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
	stopwatch := s.node.Lag.Start()
	defer stopwatch.Stop()
	for left := timeout; ; left = timeout - stopwatch.Elapsed() {
		err := try(left)
		if err == nil {
			return nil
		}
		e, ok := errors.AsType[*serve.Error](err)
		if !ok || s.node.IsIsolated() || !retryable(e) || timeout-stopwatch.Elapsed() < 2*retryPause || !s.pause(ctx) {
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
	case <-s.node.Life.Done():
	}
	return false
}

// orStopping replaces a temporary error by serve.Stopping if the node is stopping.
func (s *Store) orStopping(err error) error {
	if e, ok := errors.AsType[*serve.Error](err); ok && s.node.Life.Err() != nil && (isTemporary(e) || isRefusal(e)) {
		return &serve.Error{Code: serve.Stopping, Detail: fmt.Sprintf("%s is stopping", s.node.Settings.ID)}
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

// Ask queries a learner, and records the query in the audit log. A range with a limit returns fewer keys if they do not
// fit into memory.
func (s *Store) Ask(ctx context.Context, by store.Caller, fresh Freshness, q *query.Query) (query.Answer, error) {
	a, err := s.askWithinMemory(ctx, by, fresh, q)
	if err != nil && fresh != Linearizable && CodeOf(err) == kv.FailFuture { // another node may have that revision
		a, err = s.askWithinMemory(ctx, by, Linearizable, q)
	}
	if s.node.Audit != nil && !by.Unaudited {
		s.Writes.AuditRequest(auditEntryOf(by, q, a.Revision), err)
	}
	return a, err
}

func auditEntryOf(by store.Caller, q *query.Query, revision kv.Revision) auditlog.Entry {
	e := by.AuditEntry(q.Kind.String())
	if q.Kind == query.Read {
		e = store.CommandEntry(by, kv.Encode(q.Txn))
	} else {
		e.Subject = q.Name
	}
	if q.Span != (kv.Span{}) {
		e.Verb, e.Keys = query.History.String(), []auditlog.Key{auditlog.KeyOf(q.Span)}
	}
	e.Revision = paxos.Number(revision)
	return e
}

// askLearners queries learners until one answers, ctx ends, or the timeout passes.
func (s *Store) askLearners(ctx context.Context, options queryOptions, q *query.Query) (a query.Answer, _ error) {
	// Start with a short timeout, so that a silent learner does not use up all the time. Double it after a slow
	// failure, because a large answer may need longer.
	timeout := s.node.Timeout(0)
	err := s.retryFor(ctx, options.timeout, isTemporaryOrBusy, func(left time.Duration) (err error) {
		read := store.Read{Caller: options.by, Timeout: min(timeout, left)}
		begun := time.Now()
		if a, err = s.queryFresh(ctx, read, options.fresh, q); err != nil && time.Since(begun) > timeout/2 {
			timeout *= 2
		}
		if options.lackedSlot != nil && CodeOf(err) == serve.NotAppliedYet {
			options.lackedSlot.Store(true)
		}
		return err
	})
	if err == nil {
		s.noteServed(a.Applied-1, a.Revision)
	} else if store.IsUnauthenticated(err) {
		s.node.UsersSeen.Store(true)
	}
	return a, err
}

// Probe returns the error with which a read would fail now, or nil. It is not audited.
func (s *Store) Probe(ctx context.Context, fresh Freshness) error {
	if _, err := s.ask(ctx, store.Caller{}, fresh, &query.Query{}); !store.IsUnauthenticated(err) {
		return err
	}
	return nil
}

// Do encodes a command with kv.Encode, submits it, and waits for its result. It fails if the command is refused, or if
// its outcome is unknown.
func (s *Store) Do(ctx context.Context, by store.Caller, command any) (kv.Result, error) {
	var result store.CommandResult
	defer budget.TimingOf(ctx).Begin().End(timing.Quorum) // the pauses between attempts
	err := s.retry(ctx, isRefusal, func(left time.Duration) (err error) {
		// While the cluster's disks are full, a command that adds data gets a shorter timeout.
		if s.node.LacksRoom.Load() && !kv.AddsNoData(kv.Encode(command)) {
			// Wait briefly for the acceptors to truncate their logs. A refusal at the caller's deadline would look like
			// a timeout.
			left = min(left/2, 2*s.node.Settings.RequestTimeout)
		}
		result, err = s.Writes.Do(ctx, store.Call{Caller: by, Timeout: left}, command)
		return err
	})
	s.noteServed(result.Command.Slot, result.Revision)
	switch {
	case err != nil && store.IsStoreFull(err):
		s.fullAt.Store(time.Now().UnixNano())
	case err == nil && s.fullAt.Load() != 0 && !kv.AddsNoData(kv.Encode(command)):
		s.ClearFull()
	}
	return result.Result, err
}

// Txn submits a transaction, or asks a learner if the transaction only reads. Simple puts, which have no condition, are
// sent as a kv.Txn, which may be bundled with concurrent puts. Anything else is sent as a kv.Flat, the transaction of
// etcd and Consul.
func (s *Store) Txn(ctx context.Context, by store.Caller, fresh Freshness, t kv.Txn) (kv.Result, error) {
	if t.ReadsOnly() {
		a, err := s.Ask(ctx, by, fresh, &query.Query{Kind: query.Read, Txn: kv.Flat{Txn: t}})
		return kv.Result{Revision: a.Revision, Succeeded: a.Succeeded, Responses: a.Responses}, err
	}
	if p := store.OnlyPut(t); p != nil && !p.Prev && len(p.Value) <= s.limits.ValueBytes || s.hasOnlySimplePuts(&t) {
		return s.Do(ctx, by, t)
	}
	return s.Do(ctx, by, kv.Flat{Txn: t})
}

// hasOnlySimplePuts reports whether a transaction has only simple puts of ordinary keys, within the limits of a
// kv.Txn. Learners apply such a transaction without decoding it.
func (s *Store) hasOnlySimplePuts(t *kv.Txn) bool {
	return len(t.Fences)+len(t.If)+len(t.Else) == 0 && len(t.Then) <= s.limits.Operations &&
		!slices.ContainsFunc(t.Then, func(o kv.Op) bool {
			if o.Put == nil || *o.Put != (kv.Put{Key: o.Put.Key, Value: o.Put.Value}) {
				return true
			}
			_, _, isAnnotation := kv.AnnotationOf(o.Put.Key)
			return isAnnotation || len(o.Put.Value) > s.limits.ValueBytes
		})
}

// IsFull reports whether this node's last write was refused for lack of room, a minute ago at most.
func (s *Store) IsFull() bool { return time.Since(time.Unix(0, s.fullAt.Load())) < fullDuration }

// ClearFull makes IsFull false until the next such refusal.
func (s *Store) ClearFull() { s.fullAt.Store(0) }

// Call runs one operation as the user whom its credentials prove. If the store refuses the login, nothing has
// changed, so the call logs in again and repeats the operation once:
//
//	call := s.NewCall(origin, proof)
//	for call.Next(ctx) {
//		result, call.Err = s.Do(ctx, call.By, command)
//	}
type Call struct {
	Proof store.Credentials
	By    store.Caller
	Err   error // of the last attempt, or of the login

	store *Store
	// origin is the caller before it is identified. begun is set by the first Next, and repeated by the second.
	origin          store.Caller
	begun, repeated bool
}

// NewCall returns a call before its first attempt.
func (s *Store) NewCall(origin store.Caller, proof store.Credentials) Call {
	return Call{Proof: proof, store: s, origin: origin}
}

// Next sets By, and reports whether to attempt the operation. It also makes the request queue for the memory budget
// under its user's name.
func (c *Call) Next(ctx context.Context) bool {
	attempt := c.next(ctx)
	if attempt && c.By.User != "" {
		budget.TicketOf(ctx).SetUser(c.By.User)
	}
	return attempt
}

// next implements Next. The first attempt uses a cached login if there is one, and otherwise logs in. A second attempt
// follows only if the store has refused that login. Even a new one may have ended while the operation waited.
func (c *Call) next(ctx context.Context) bool {
	s := c.store
	if !c.begun {
		c.begun = true
		if login, known := s.Logins.Known(c.Proof); known {
			c.By = c.origin.As(login)
			return true
		}
	} else if c.repeated || c.Err == nil || !store.IsUnauthenticated(c.Err) {
		return false
	} else {
		c.repeated = true
		s.Logins.Forget(c.Proof)
	}
	defer budget.TimingOf(ctx).Begin().End(timing.Learner)
	c.Err = s.retry(ctx, isTemporary, func(time.Duration) error {
		login, err := s.Logins.Login(ctx, c.Proof)
		c.By = c.origin.As(login)
		return err
	})
	if c.Err != nil {
		s.auditLogin(c.origin, c.Proof, c.Err)
	}
	return c.Err == nil
}

// NewLeaseID returns a random id between 2^62 and 2^63. etcd's clients see a large positive number, which cannot be
// mistaken for a TTL or recur in another cluster, and the store's own ids never count that high.
func NewLeaseID() kv.LeaseID { return kv.LeaseID(random.ID()>>2 | 1<<62) }

// Login checks credentials, and returns a new token. The login has no user if the store needs none.
func (s *Store) Login(ctx context.Context, origin store.Caller, proof store.Credentials) (login store.Login, _ error) {
	defer budget.TimingOf(ctx).Begin().End(timing.Learner)
	err := s.retry(ctx, isTemporary, func(time.Duration) (err error) {
		login, err = s.Logins.NewToken(ctx, proof, store.SharedToken)
		return err
	})
	s.auditLogin(origin.As(login), proof, err)
	return login, err
}

func (s *Store) auditLogin(by store.Caller, proof store.Credentials, err error) {
	if s.node.Audit != nil && !by.Unaudited && (err != nil || proof.HasPassword()) {
		s.Writes.AuditRequest(by.AuditEntry("login"), err)
	}
}
