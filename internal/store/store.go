package store

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/security/tokens"
	"paxos/paxos"
)

// Caller identifies the origin of a call, as far as the front end knows it.
type Caller struct {
	Address     string // from which the request came
	Operator    string // the name in an operator's certificate, or ""
	IsService   bool   // the connection has a client service's certificate
	kv.Identity        // zero if the store needs no users
	Token       string // proves the identity to learners
	// TokenKey is the key that has signed Token, if the caller has presented that token itself. See Shared.CheckToken.
	TokenKey tokens.KeyID
	// Unaudited keeps the caller's reads and commands out of the audit log, because a front end records the request.
	Unaudited bool
	Trace     *auditlog.Trace // how the caller has named the request, or nil
}

// Name returns the name under which the caller is queued for the budget: the user, or else the address.
func (c Caller) Name() string { return cmp.Or(c.User, c.Address) }

// As returns the caller with the identity and the token of a login.
func (c Caller) As(l Login) Caller {
	c.Identity, c.Token, c.TokenKey = l.Identity, l.Token, 0
	if l.FromToken {
		c.TokenKey = l.Key
	}
	return c
}

// Call has the options common to all writes.
type Call struct {
	Caller  Caller
	Key     string        // idempotency key, "" for none
	Timeout time.Duration // 0 stands for the node's default
}

// Store is what a front end holds: it writes, reads, watches and logs in for the users of one node. Its methods may be
// called concurrently.
//
// A method that takes a Call makes one attempt, as REST does, whose callers retry by themselves. It returns when the
// write is chosen and applied, or at its timeout. After a timeout the error's code is Unknown, or NotApplied if the
// command certainly has no effect. Query, too, makes one attempt.
//
// A method that takes a Caller, such as Ask, Txn or DoWithRetries, does what programs written for etcd and Consul
// expect: it retries while leaders change, and returns no older state than the store has served before.
type Store struct {
	*Shared
	Querier
	Reads  Reads
	Logins *LoginCache
	// Warn logs a line. It may be nil.
	Warn func(format string, args ...any)
	// IsPending reports whether the session still has a command in flight (see session.Session.IsPending). Set it
	// before the first command.
	IsPending func(paxos.Sequence) bool
	// Applied returns the highest watermark that a learner has reported to the session. Only the loop calls it. It may
	// be nil.
	Applied func() paxos.Slot

	window  *window
	batcher *batcher
	pacer   pacer
	waiters sync.Pool // of *commandWaiter
	// keepAlives counts the calls of Lease that are renewing a lease.
	keepAlives atomic.Int64
	renewals   renewals
	// fullAt is the Unix time in ns at which a write was last refused for lack of space, or 0 if a write has succeeded
	// since.
	fullAt atomic.Int64

	// The newest slot and revision that this node has served.
	seenSlot, seenRevision atomic.Uint64

	feeds       feeds
	sharedReads sharedReads
	tooLarge    tooLargeReads
	probes      singleflight.Group // lets concurrent calls of reachesQuorum share one probe
}

// NewAtLearner returns a store for the queries, watches and waits at a learner's own port. It cannot write or log in.
func NewAtLearner(r *Reader) *Store { return newReadOnly(r.Shared, r) }

func newReadOnly(n *Shared, q Querier) *Store {
	s := &Store{Shared: n, Querier: q}
	s.sharedReads.next, s.feeds.byUser = map[readKey]*sharedRead{}, map[feedUser]*feed{}
	return s
}

// New returns a store for a node whose loop runs a client service's session. q and reads reach the learners.
func New(n *Shared, q Querier, reads Reads) *Store {
	s := newReadOnly(n, q)
	s.Reads, s.Logins = reads, NewLoginCache(n, usersGuard{reads, n})
	s.IsPending = func(paxos.Sequence) bool { return false }
	s.batcher, s.window, s.waiters.New = newBatcher(n), newWindow(n.Budget.Shares.Session/2), newCommandWaiter
	s.renewals.queues = map[kv.Identity][]*renewal{}
	s.pacer.queues = map[string]*pacedQueue{}
	s.window.noWait.store, s.batcher.bypass.maxSize = s, n.Budget.Shares.Session/8
	return s
}

// Request is a command that was checked, and may be submitted.
type Request struct {
	Key       string
	Body      []byte // the output of kv.Encode
	mayBundle bool   // it may be part of a bundle
	urgent    bool   // it renews leases, so it skips the queue of writes (see window)
	by        Caller
}

// CheckCommand returns an error if a command is malformed or too large. mayBundle reports whether the command may be
// part of a kv.Bundle.
func CheckCommand(c paxos.Command, limits kv.Limits) (mayBundle bool, err error) {
	if limit := limits.ValueBytes + serve.BodyMargin; len(c.Body) > limit {
		return false, kv.Oversize("the command's body has %d bytes, at most %d are allowed", len(c.Body), limit)
	}
	if len(c.Key) > paxos.MaxKeyBytes {
		return false, kv.Oversize("an idempotency key is UTF-8 of at most %d bytes, but this one has %d",
			paxos.MaxKeyBytes, len(c.Key))
	}
	return limits.Examine(c)
}

// Check validates an encoded command, and returns it as a Request.
func (s *Store) Check(call Call, body []byte) (Request, error) { return check(call, body, s.Limits()) }

// check implements Store.Check. The command has no session and sequence number yet, so it is checked with placeholders.
func check(call Call, body []byte, limits kv.Limits) (Request, error) {
	command := paxos.Command{Session: 1, Sequence: 1, Key: call.Key, Body: body}
	mayBundle, err := CheckCommand(command, limits)
	if err != nil {
		return Request{}, serve.Invalid(err, "")
	}
	return Request{Key: call.Key, Body: body, mayBundle: mayBundle, by: call.Caller}, nil
}

// CheckFlat is Check for a kv.Flat, the transaction of the APIs of etcd and Consul. A conditional put may share a
// bundle if its Else is empty or is one read of a single key (see kv.Flat.MayBundle).
func (s *Store) CheckFlat(call Call, t kv.Flat) (Request, error) {
	r, err := s.Check(call, kv.Encode(t))
	r.mayBundle = call.Key == "" && t.MayBundle()
	return r, err
}

// newRequest encodes and checks a command. As a fast path, it validates a single put by looking at its fields. Any
// other command is parsed again by check, which also produces the error.
func newRequest(call Call, command any, limits kv.Limits) (Request, error) {
	body, valueBytes := kv.Encode(command), limits.ValueBytes
	t, plain := command.(kv.Txn)
	if flat, is := command.(kv.Flat); is {
		t, valueBytes = flat.Txn, limits.FlatValueBytes()
	}
	if p := onlyPut(t); p != nil && call.Key == "" && len(body) <= limits.ValueBytes+serve.BodyMargin &&
		p.TTL == 0 && p.Key != "" && len(p.Key) <= limits.KeyBytes && !kv.Reserved(p.Key) &&
		len(p.Value) <= valueBytes && !(p.KeepValue && p.Value != "") && !(p.KeepLease && p.Lease != 0) {
		return Request{Body: body, mayBundle: plain && *p == kv.Put{Key: p.Key, Value: p.Value}, by: call.Caller}, nil
	}
	return check(call, body, limits)
}

// onlyPut returns the put of a transaction that has nothing else, or nil.
func onlyPut(t kv.Txn) *kv.Put {
	if len(t.Fences)+len(t.If)+len(t.Else) > 0 || len(t.Then) != 1 {
		return nil
	}
	return t.Then[0].Put
}

// result is what a submitted command ends with: its fate (applied, not applied or unknown), or the loop's error.
type result struct {
	settled paxos.Settled
	err     error
}

// commandWaiter is the Receiver on which submit waits for the result of one command.
type commandWaiter struct{ waiter[result] }

func (w *commandWaiter) Settle(s *paxos.Settled, err error) { w.values <- result{*s, err} }

func newCommandWaiter() any { return &commandWaiter{newWaiter(result{err: context.DeadlineExceeded})} }

// submitOnce is like submit, but does not repeat the command.
func (s *Store) submitOnce(ctx context.Context, r Request, timeout time.Duration, noWait bool) (paxos.Settled, error) {
	times := budget.TimingOf(ctx)
	times.SetSubject(r.Body, nil)
	defer times.Begin().End(timing.Quorum)
	w := s.waiters.Get().(*commandWaiter)
	left, ok := s.start(ctx, s.submission(r, timeout, noWait, w), timeout)
	if !ok {
		s.waiters.Put(w)
		return serve.OverloadedFate, nil
	}
	w.timer.Reset(left + s.Settings.RequestTimeout)
	got, reusable, err := w.wait(ctx)
	if reusable {
		s.waiters.Put(w)
	}
	if err == nil {
		err = got.err
	}
	if got.settled.LearnerTicks > 0 {
		times.Add(timing.Durations{timing.Learner: s.LearnerTime(&got.settled)})
	}
	return got.settled, err
}

// LearnerTime returns how long a chosen command has waited for a learner to apply it.
func (s *Store) LearnerTime(settled *paxos.Settled) time.Duration {
	return time.Duration(settled.LearnerTicks) * s.Settings.Tick
}

// start hands a command to the loop, and returns the rest of its timeout. A command first waits for room in the window,
// which limits the bytes in flight. A small command may skip that wait, through the bypass (see bypass.go). start
// reports false if the command was not submitted.
func (s *Store) start(ctx context.Context, sub Submission, timeout time.Duration) (left time.Duration, ok bool) {
	if left, ok = timeout, s.batcher.bypass.enter(&sub); !ok {
		sub, left, ok = s.awaitWindow(ctx, sub, timeout)
	}
	if ok {
		s.batcher.submit(ctx, left, sub)
	}
	return left, ok
}

func (s *Store) submission(r Request, timeout time.Duration, noWait bool, to Receiver) Submission {
	if noWait {
		timeout = serve.MaxTimeout
	}
	return Submission{Request: r, Ticks: s.Settings.TicksUntil(timeout), NoWait: noWait, Receiver: to}
}

// CommandResult is the result of a command, with the command's position in the log.
type CommandResult struct {
	kv.Result
	Command serve.Command
}

// Do encodes a command with kv.Encode, submits it, and waits for its result. It fails if the state machine refuses the
// command.
func (s *Store) Do(ctx context.Context, call Call, command any) (CommandResult, error) {
	a, err := s.doUnchecked(ctx, call, command)
	if err == nil && a.Failure != nil {
		err = a.failure()
	}
	return a, err
}

// doUnchecked is like Do, but returns the state machine's failures in the result instead of as errors.
func (s *Store) doUnchecked(ctx context.Context, call Call, command any) (CommandResult, error) {
	r, err := newRequest(call, command, s.Limits())
	if err != nil {
		return CommandResult{}, err
	}
	switch command.(type) {
	case kv.KeepAlive, kv.Renew:
		r.urgent = true
	}
	if t, flat := command.(kv.Flat); flat && call.Key == "" && t.MayBundle() {
		r.mayBundle = true
		if a, err := s.await(ctx, r, call); err != nil || a.Failure == nil || a.Failure.Code != kv.FailResult {
			return a, err
		}
		r.mayBundle = false // the bundle had no room for this result, and nothing changed: retry alone
	}
	return s.await(ctx, r, call)
}

func (s *Store) await(ctx context.Context, r Request, call Call) (CommandResult, error) {
	settled, err := s.submit(ctx, r, s.Timeout(call.Timeout), false)
	return s.commandResult(&settled, err, call.Key)
}

// commandResult converts the fate of a command to a result or an error.
func (s *Store) commandResult(settled *paxos.Settled, err error, key string) (CommandResult, error) {
	if err != nil {
		return CommandResult{}, s.LoopError(err, paxos.KindPropose)
	}
	if settled.Fate == paxos.FateNotApplied && settled.Reason == paxos.Overloaded && s.LacksRoom.Load() {
		settled.Reason = paxos.DiskFull // the commands before this one wait for room
	}
	if e := serve.OutcomeError(settled, key); e != nil {
		return CommandResult{}, e
	}
	result, err := kv.DecodeResult(settled.Outcome.Result)
	if err != nil {
		return CommandResult{}, serve.NewError(serve.Internal, err.Error(), "")
	}
	if result.Failure != nil && result.Failure.Code == kv.FailUnauthenticated {
		s.UsersSeen.Store(true)
	}
	return CommandResult{result, commandOf(settled, key)}, nil
}

// freshnessOfResult reports whether a result may be that of an earlier request with the same idempotency key, and so be
// out of date. It also returns the freshness of a read that sees the state after this request.
//
// A repeated key returns the slot of the first request. But a learner reports every outcome with a watermark above the
// slot of this request's own command. So if the highest watermark is just above the result's slot, this request's own
// command is in that slot, and the result is new.
func (s *Store) freshnessOfResult(ctx context.Context, c serve.Command) (fresh Freshness, mayBeOld bool) {
	if c.Key == "" {
		return freshnessAfter(c.Slot), false
	}
	var watermark paxos.Slot
	if s.Applied == nil || s.Inspect(ctx, func() { watermark = s.Applied() }) != nil || watermark <= c.Slot {
		return Freshness{}, true
	}
	return freshnessAfter(watermark - 1), watermark-1 > c.Slot
}

func commandOf(settled *paxos.Settled, key string) serve.Command {
	return serve.Command{CommandName: settled.Name, Key: key, Slot: settled.Outcome.Slot,
		Position: settled.Outcome.Position}
}

// failure returns the error of a command that the state machine refused.
func (a *CommandResult) failure() error { return a.attachTo(FailureError(a.Failure)) }

// attachTo attaches the command to e, and returns e.
func (a *CommandResult) attachTo(e *serve.Error) error {
	e.Command = &a.Command
	return e
}
