package catalog

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/flat"
)

// mostReaps is how many dependents a reaper examines at once.
const mostReaps = 16

// runReaper ends the dependents whose checks have failed. Every client service with a copy runs it, so none has to take
// over from another. It sleeps until the copy changes while there are dependents.
func (r *Registry) runReaper(ctx context.Context) {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	var busy sync.Map // of kv.LeaseID
	places := semaphore.NewWeighted(mostReaps)
	for {
		select {
		case <-r.mirror.dependentsChanged:
		case <-ctx.Done():
			return
		}
		var suspects []Dependent
		r.Look(func(t *Table) { suspects = t.suspects() })
		for _, d := range suspects {
			if _, running := busy.LoadOrStore(d.Lease, true); running {
				continue
			}
			jobs.Go(func() {
				r.reap(ctx, d, places)
				sleep.For(ctx, emptyPause) // the copy catches up; if d is still a suspect then, it gets another job
				busy.Delete(d.Lease)
				r.mirror.wakeReaper()
			})
		}
		sleep.For(ctx, r.timing.tick)
	}
}

// reap ends the leases of a suspect, if the store confirms that a check has failed. The copy may be old.
func (r *Registry) reap(ctx context.Context, d Dependent, places *semaphore.Weighted) {
	var ended bool
	withPlace(ctx, places, func() {
		var failed bool
		err := r.asUser(ctx, false, func(by store.Caller) (err error) {
			failed, err = r.hasFailed(ctx, by, d)
			return err
		})
		ended = err == nil && failed && r.revoke(ctx, d.Lease) == nil
	})
	if ended && d.DelayLease != 0 && sleep.For(ctx, d.Delay) {
		withPlace(ctx, places, func() { _ = r.revoke(ctx, d.DelayLease) }) // or the next job revokes it
	}
}

// hasFailed reports whether a dependent exists, and lacks a bond or a healthy check.
func (r *Registry) hasFailed(ctx context.Context, by store.Caller, d Dependent) (bool, error) {
	reads := []kv.Op{rangeOf(kv.Span{Key: d.key()})}
	for _, id := range d.Checks {
		reads = append(reads, rangeOf(kv.Span{Key: d.bondKey(id)}))
	}
	found, err := r.Store.Txn(ctx, by, flat.Linearizable, kv.Txn{Then: reads})
	if err != nil || len(found.Responses[0].KVs) == 0 {
		return false, err
	} else if len(keysOf(found.Responses[1:])) < len(d.Checks) {
		return true, nil
	}
	for _, id := range d.Checks {
		if now, err := r.readCondition(ctx, Caller{by, Node{Name: d.Node}}, id); err != nil || now != healthy {
			return err == nil, err
		}
	}
	return false, nil
}
