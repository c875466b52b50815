package catalog

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/store"
)

// maxReaps is how many dependents a reaper examines at once.
const maxReaps = 16

// runReaper revokes the dependents whose checks have failed. A Dependent is a lease that must end when a health check
// fails. Every client service with a copy of the catalog (r.mirror) runs a reaper, so no failover is needed. The reaper
// wakes only when the copy changes and has dependents.
func (r *Registry) runReaper(ctx context.Context) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	var busy sync.Map // of kv.LeaseID
	sem := semaphore.NewWeighted(maxReaps)
	for {
		select {
		case <-r.mirror.dependentsChanged:
		case <-ctx.Done():
			return
		}
		var candidates []Dependent
		r.WithTable(func(t *Table) { candidates = t.probablyFailed() })
		for _, d := range candidates {
			if _, running := busy.LoadOrStore(d.Lease, true); running {
				continue
			}
			jobs.Go(func() {
				r.reap(ctx, d, sem)
				// Wait for the copy to catch up, as long as between two reads of an empty catalog. If d then still
				// looks failed, it is retried.
				sleep.For(ctx, emptyPause)
				busy.Delete(d.Lease)
				r.mirror.wakeReaper()
			})
		}
		sleep.For(ctx, r.timing.tick)
	}
}

// reap revokes the leases of a dependent that looks failed in the copy, if the store confirms that a check has failed.
// The confirmation is needed because the copy may be stale.
func (r *Registry) reap(ctx context.Context, d Dependent, sem *semaphore.Weighted) {
	var ended bool
	withSemaphore(ctx, sem, func() {
		var failed bool
		err := r.asCatalogUser(ctx, false, func(by store.Caller) (err error) {
			failed, err = r.hasFailed(ctx, by, d)
			return err
		})
		ended = err == nil && failed && r.revoke(ctx, d.Lease) == nil
	})
	// A dependent may have a second lease, which must end d.Delay after the first. Consul's lock delay uses it.
	if ended && d.DelayLease != 0 && sleep.For(ctx, d.Delay) {
		withSemaphore(ctx, sem, func() { _ = r.revoke(ctx, d.DelayLease) }) // on failure, the next job retries
	}
}

// hasFailed reports whether a dependent exists, and lacks a marker or a healthy check. Each of its checks has a marker
// key, which is deleted when the check fails, so that even a brief failure is noticed.
func (r *Registry) hasFailed(ctx context.Context, by store.Caller, d Dependent) (bool, error) {
	reads := []kv.Op{rangeOf(kv.Span{Key: d.key()})}
	for _, id := range d.Checks {
		reads = append(reads, rangeOf(kv.Span{Key: d.markerKey(id)}))
	}
	found, err := r.Store.Txn(ctx, by, store.Latest, kv.Txn{Then: reads})
	if err != nil || len(found.Responses[0].KVs) == 0 {
		return false, err
	} else if len(keysOf(found.Responses[1:])) < len(d.Checks) {
		return true, nil
	}
	for _, id := range d.Checks {
		state, err := r.readHealth(ctx, Caller{Caller: by, Node: Node{Name: d.Node}}, id)
		if err != nil || state != healthy {
			return err == nil, err
		}
	}
	return false, nil
}
