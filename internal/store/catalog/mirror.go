package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

const (
	// emptyPause is the pause between two reads of an empty catalog. A watch would bring every write of the store to
	// this client service, although nobody uses the catalog.
	emptyPause = time.Second
	// mirrorAge is how stale a learner's state may be before a read of the catalog tries another learner. An idle
	// learner that is not cut off confirms its state more often than that.
	mirrorAge = 3 * time.Second
	// refusedPause is the pause after the catalog's user was refused.
	refusedPause = 5 * time.Second
)

// mirror is a copy of the whole catalog, read from a learner that has caught up since its start. It stays unchanged
// while the store cannot be reached.
type mirror struct {
	changed chan struct{} // signalled after this client service has changed the catalog
	// dependentsChanged is signalled after a change to a table that has dependents, the leases that end when a check
	// fails. It wakes runReaper, which revokes them.
	dependentsChanged chan struct{}

	mu    sync.RWMutex
	table *Table // nil before the first read, and while the catalog's user is refused
}

func (m *mirror) wake() { notify(m.changed) }

func (m *mirror) wakeReaper() { notify(m.dependentsChanged) }

func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// apply applies events to the table, which must not be nil.
func (m *mirror) apply(events []kv.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range events {
		m.table.apply(&events[i].KV)
	}
	if len(events) > 0 && len(m.table.dependents.records) > 0 {
		m.wakeReaper()
	}
}

// set replaces the table with t, which may be nil, and returns the previous table.
func (m *mirror) set(t *Table) (old *Table) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, m.table = m.table, t
	if t != nil && len(t.dependents.records) > 0 {
		m.wakeReaper()
	}
	return old
}

// WithTable calls read with the copy of the catalog, which needs no quorum and may be stale. It reports false if there
// is no copy. read must not keep the table, and the copy does not advance until read returns.
func (r *Registry) WithTable(read func(*Table)) bool {
	r.mirror.mu.RLock()
	defer r.mirror.mu.RUnlock()
	if r.mirror.table != nil {
		read(r.mirror.table)
	}
	return r.mirror.table != nil
}

// Run maintains the copy of the catalog, competes to be the checker (the client service that runs the health checks),
// and revokes failed dependents, until ctx ends.
func (r *Registry) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { r.runChecker(ctx) })
	running.Go(func() { r.runReaper(ctx) })
	for ctx.Err() == nil {
		pause, err := emptyPause, r.follow(ctx)
		switch code := serve.CodeOf(err); {
		case code == kv.FailUnauthenticated || code == kv.FailDenied:
			pause, err = refusedPause, fmt.Errorf("%w: %w", errNoUser, err)
			// A refusal is not a problem if nobody uses the catalog or has configured it.
			if old := r.mirror.set(nil); old != nil && len(old.needChecker)+len(old.dependents.records) > 0 ||
				r.Settings.DNSListen != "" || r.User != (store.Credentials{}) {
				r.setProblem(&r.mirrorProblem, err)
			}
		case code == kv.FailResult:
			pause = refusedPause
			r.setProblem(&r.mirrorProblem, fmt.Errorf("DNS and health checks cannot read the catalog: %w", err))
		}
		select {
		case <-time.After(pause):
		case <-r.mirror.changed:
		case <-ctx.Done():
		}
	}
}

var errNoUser = errors.New("DNS or health checks are off, because they need a --catalog-user who may read and write " +
	"the prefix " + Prefix)

// Problem returns why DNS or the checker do not work at this client service, or nil. An outage is not such a reason.
func (r *Registry) Problem() error {
	return *cmp.Or(r.mirrorProblem.Load(), r.checkerProblem.Load(), new(error))
}

// setProblem stores err, which may be nil, and logs when a problem begins or ends.
func (r *Registry) setProblem(problem *atomic.Pointer[error], err error) {
	if err != nil && problem.Swap(&err) == nil {
		r.Log.Warnf("%v", err)
	} else if err == nil && problem.Swap(nil) != nil {
		r.Log.Infof("the trouble with DNS or health checks is over")
	}
}

// asCatalogUser calls do as the catalog's user.
func (r *Registry) asCatalogUser(ctx context.Context, audited bool, do func(store.Caller) error) error {
	call := r.Store.NewAttempts(store.Caller{Unaudited: !audited}, r.user())
	for call.Next(ctx) {
		call.Err = do(call.By)
	}
	return call.Err
}

// follow reads the whole catalog into the mirror. If the catalog is not empty, follow then applies its changes until
// the watch fails. It returns only the error of the read.
func (r *Registry) follow(ctx context.Context) error {
	span, dependents := kv.Catalog.Span(kv.Prefix(Prefix)), kv.Prefix(dependentsKey)
	return r.asCatalogUser(ctx, false, func(by store.Caller) error {
		fresh := store.Within(mirrorAge, store.KnownAge)
		found, err := r.Store.Txn(ctx, by, fresh, kv.Txn{Then: []kv.Op{rangeOf(span), rangeOf(dependents)}})
		if err != nil {
			return err
		}
		r.setProblem(&r.mirrorProblem, nil)
		keys := keysOf(found.Responses)
		if r.mirror.set(NewTable(keys)); len(keys) > 0 {
			r.watch(ctx, by, found.Revision+1, span, dependents)
		}
		return nil
	})
}

// watch applies the changes of spans to the mirror, from a revision on. It returns when the login has ended, the
// history is compacted, or no learner answers. In each case the caller reads the catalog again.
func (r *Registry) watch(ctx context.Context, by store.Caller, from kv.Revision, spans ...kv.Span) {
	set := r.Store.NewWatchSet()
	defer set.Close()
	var err error
	for _, span := range spans {
		if _, _, err = set.Add(ctx, by, store.Watch{Span: span, From: from}); err != nil {
			return
		}
	}
	for err == nil && ctx.Err() == nil {
		var d store.Delivery
		if d, err = set.Next(ctx); d.Err != nil {
			return
		}
		r.mirror.apply(d.Events)
		if d.Watcher == nil && err == nil {
			select {
			case <-set.Ready():
			case <-ctx.Done():
			}
		}
	}
}
