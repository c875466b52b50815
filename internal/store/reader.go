package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/human"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Reader reads from the state of a learner.
type Reader struct {
	*Shared
	Machine *kv.Machine // touched in the loop only
	Watches *WatchLimit
	// OnQuorumRead, if not nil, is called with how long each linearizable read waited for the acceptors, and whether
	// they answered.
	OnQuorumRead func(took time.Duration, answered bool)
	// LogTime estimates the current log time. Call it in the loop.
	LogTime func() paxos.LogTime
	// OwnLimit returns this learner's limit on the state.
	OwnLimit func() kv.Limit
	// Losses lists the lost values; call it in the loop. Supply repairs lost values (see packs.Shelf.Supply).
	Losses func() api.Losses
	Supply func(value string) (repaired int)

	users            atomic.Pointer[kv.Users] // nil until the loop's first iteration
	minUsersRevision atomic.Uint64            // see RequireRights
	applied          atomic.Uint64            // the first slot that was not applied when the loop's last turn ended
	revision         atomic.Uint64            // the revision at that time

	linearizable *serve.Gatherer[*Lookup]
	waiters      sync.Pool // of *lookupWaiter
}

// NewReader makes a reader; the loop must not run yet.
func NewReader(n *Shared, m *kv.Machine) *Reader {
	r := &Reader{Shared: n, Machine: m, Watches: &WatchLimit{Budget: &n.Budget}, LogTime: n.Learner.LogTime}
	r.Losses, r.Supply = func() api.Losses { return api.Losses{} }, func(string) int { return 0 }
	r.OwnLimit = func() kv.Limit { return kv.Limit{} }
	r.linearizable = serve.NewGatherer(n.Node, r.appendQuestions, refuseLookups)
	r.linearizable.HoldsAll = true
	r.waiters.New = newLookupWaiter
	n.Loop.AfterTurns(r.observeUsers)
	n.Loop.AfterTurns(func() {
		r.applied.Store(uint64(m.Applied()))
		r.revision.Store(uint64(m.Revision()))
	})
	return r
}

// Revision returns the revision of the learner's own state, which may lag. Any goroutine may call it.
func (r *Reader) Revision() kv.Revision { return kv.Revision(r.revision.Load()) }

// State returns a state that is as fresh as read demands. The state is frozen, so a long read does not delay the loop.
// If the caller is a tenant, State tells the request's ticket, which then paces its large reads.
func (r *Reader) State(ctx context.Context, read Read) (kv.UserView, Source, error) {
	view, source, err := r.state(ctx, read)
	if err != nil {
		return kv.UserView{}, source, err
	}
	user, err := r.viewAs(view, read.Caller)
	if err == nil {
		budget.TicketOf(ctx).SetTenant(user.Tenant())
	}
	return user, source, err
}

// state is State without the check of rights, which is left to the caller.
func (r *Reader) state(ctx context.Context, read Read) (*kv.View, Source, error) {
	defer budget.TimingOf(ctx).Begin().End(read.WaitsFor())
	l, err := r.lookUp(ctx, read, nil)
	return l.view, l.Source, err
}

// Key returns one key from a state that is as fresh as read demands. It does not freeze the state, so later writes need
// not copy the data that they change. Like State, it returns the source even if the caller may not read the key. Before
// it loads the value, it reserves memory in t, which may be nil.
func (r *Reader) Key(ctx context.Context, read Read, key string, t *budget.Ticket) (KeyRead, Source, error) {
	span := budget.TimingOf(ctx).Begin()
	l, err := r.lookUp(ctx, read, []KeyRead{{Key: key}})
	if span.End(read.WaitsFor()); err != nil {
		return KeyRead{}, Source{}, err
	}
	k := &l.Keys[0]
	if k.Denied != nil {
		return KeyRead{}, l.Source, k.Denied
	}
	// WholeAnswer does not wait: it fails if there is no room now.
	if err := t.WholeAnswer(int64(k.Stored.Len())); err != nil {
		return KeyRead{}, l.Source, err
	}
	k.KV, err = k.Stored.Read()
	return *k, l.Source, lostError(err)
}

// Find is like Key for many keys of one state, but loads no value. It stores the results in keys. After an error the
// caller must not touch keys, because the loop may still write to that slice.
func (r *Reader) Find(ctx context.Context, read Read, keys []KeyRead) (Source, error) {
	l, err := r.lookUp(ctx, read, keys)
	return l.Source, err
}

// ValueLost is the code of a read that includes a value which no learner has.
const ValueLost serve.Code = "value-lost"

// lostError converts a *kv.MissingError, and returns any other error unchanged.
func lostError(err error) error {
	missing, ok := errors.AsType[*kv.MissingError](err)
	if !ok {
		return err
	}
	return serve.NewError(ValueLost, err.Error(), "start all learners; if none has the value, overwrite or delete "+
		"the key, without asking for its previous value, or run "+RestoreCommand(missing.Change.Head().Key))
}

// RestoreCommand returns the command that takes the lost value of a key from a backup or another source.
func RestoreCommand(key string) string {
	return "paxosctl restore --exact --prefix " + human.Quote(key) + " SOURCE..."
}

// lookUp runs a Lookup of keys, or of the whole state if keys is nil, and waits for its result.
func (r *Reader) lookUp(ctx context.Context, read Read, keys []KeyRead) (Lookup, error) {
	read.Timeout, read.Consistency = r.Timeout(read.Timeout), cmp.Or(read.Consistency, Linearizable)
	if read.Consistency == Session && read.Seen != 0 {
		if err := r.AwaitSlot(ctx, read.Seen, read.Timeout); err != nil {
			return Lookup{}, err
		}
	}
	w := r.waiters.Get().(*lookupWaiter)
	w.Read, w.Keys = read, keys
	w.timer.Reset(read.Timeout + r.Settings.RequestTimeout)
	r.Start(ctx, &w.Lookup)
	answered, reusable, err := w.wait(ctx)
	if err == nil && !answered {
		err = context.DeadlineExceeded
	}
	if err != nil { // the loop may still write to w, so w is not reused
		w.reportWait(time.Since(w.Begun), false)
		return Lookup{}, r.ReadError(paxos.ReadIs{}, err, "")
	}
	err = w.Finish()
	got := w.Lookup
	if err != nil {
		got = Lookup{}
	}
	if reusable {
		w.Reset()
		r.waiters.Put(w)
	}
	return got, err
}

// Applied returns the current state, whatever its age. It fails if the learner is so far behind that the slots after
// its state are truncated.
func (r *Reader) Applied(ctx context.Context, by Caller) (kv.UserView, error) {
	var current struct { // Inspect may still write to it after an error
		view   *kv.View
		behind string
	}
	if err := r.Inspect(ctx, func() { current.view, current.behind = r.Machine.View(), r.Behind() }); err != nil {
		return kv.UserView{}, r.Stuck(err)
	}
	if current.behind != "" {
		return kv.UserView{}, serve.BehindError(current.behind)
	}
	return r.viewAs(current.view, by)
}

// AwaitSlot waits until a slot is applied.
func (r *Reader) AwaitSlot(ctx context.Context, slot paxos.Slot, timeout time.Duration) error {
	if paxos.Slot(r.applied.Load()) > slot { // the usual case, which needs no turn of the loop
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := r.Loop.Await(ctx, func() bool { return r.Machine.Applied() > slot }); err != nil {
		return serve.NewError(serve.NotAppliedYet, fmt.Sprintf("slot %d is not applied at %s yet", slot, r.Settings.ID),
			"try again, or wait longer with ?timeout=")
	}
	return nil
}

// StateError converts the failure of a read from view to an error.
func StateError(view kv.UserView, f *kv.Failure) *serve.Error {
	e := FailureError(f)
	if f.Code == kv.FailCompacted {
		e.Extra = view.Compacted()
	}
	return e
}

// Lease implements Reads.
func (r *Reader) Lease(ctx context.Context, read Read, id kv.LeaseID) (Lease, error) {
	l, _, err := r.LeaseFrom(ctx, read, id)
	return l, err
}

// LeaseFrom is like Lease, and also returns the source.
func (r *Reader) LeaseFrom(ctx context.Context, read Read, id kv.LeaseID) (Lease, Source, error) {
	view, source, err := r.State(ctx, read)
	if err != nil {
		return Lease{}, source, err
	}
	l, found := view.Lease(id)
	if !found {
		return Lease{}, source, NoLeaseError(id)
	}
	lease := leaseAt(l, source.LogTime)
	lease.KeysHidden = view.MayReadLease(id) != nil
	return lease, source, nil
}
