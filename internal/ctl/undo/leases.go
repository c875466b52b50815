package undo

import (
	"context"
	"errors"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// leasePlan says what becomes of the keys that have one lease in the source. Exactly one of the fields is set.
type leasePlan struct {
	id      kv.LeaseID    // the keys are attached to this lease of the store
	grant   time.Duration // the writer grants a lease with this time to live, and then sets id instead
	expires time.Time     // the lease had one key, which gets a time to live that ends then
	whyNot  string        // the keys are left out, for this reason
}

// planLeases sets p.leases, and corrects the state of each item that has a lease in the source.
func (p *plan) planLeases(ctx context.Context) error {
	// found holds, for each lease of the source, a lease that an equal key has in the store, or 0.
	found := map[kv.LeaseID]kv.LeaseID{}
	for i := range p.items {
		it := &p.items[i]
		candidate := found[it.lease]
		if it.state == equal && (candidate == 0 || it.liveLease == it.lease) {
			candidate = it.liveLease
		}
		found[it.lease] = candidate
	}
	delete(found, 0)
	if len(found) == 0 {
		return nil
	}
	live, err := read(ctx, p.Env, p.cluster.Leases)
	if err != nil {
		return err
	}
	p.leases = map[kv.LeaseID]*leasePlan{}
	for id, candidate := range found {
		if _, exists := slices.BinarySearch(live.Leases, id); exists && (candidate == 0 || p.source.File == nil) {
			candidate = id
		} else if p.source.File == nil {
			candidate = 0
		}
		old, _ := p.source.State.Lease(id)
		switch mayJoin, err := p.mayJoin(ctx, &old, candidate, found[id] == candidate); {
		case err != nil:
			return err
		case mayJoin:
			p.leases[id] = &leasePlan{id: candidate}
		case p.source.File != nil:
			p.leases[id] = &leasePlan{grant: milliseconds(old.TTL)}
		default:
			p.leases[id] = p.planEndedLease(&old, paxos.LogTime(live.LogTime))
		}
	}
	for i := range p.items {
		if it := &p.items[i]; it.lease != 0 {
			it.state = p.leases[it.lease].stateOf(it)
		}
	}
	return nil
}

// stateOf returns the state of a key that has this lease in the source.
func (l *leasePlan) stateOf(it *item) keyState {
	switch {
	case it.state == equal && (l.grant != 0 || l.id != 0 && l.id != it.liveLease):
		return different
	case it.state == equal: // if the source's lease has ended, the key's owner has written the key again
		return equal
	case l.whyNot != "":
		return leaseEnded
	}
	return it.state
}

// planEndedLease plans for a lease that the keys cannot join. Only a key that had the lease to itself can return.
// now is the store's log time, or 0 from nodes that cannot restore a time to live.
func (p *plan) planEndedLease(lease *kv.LeaseInfo, now paxos.LogTime) *leasePlan {
	state := p.source.State
	var left time.Duration
	switch {
	case len(lease.Keys) > 1:
		return &leasePlan{whyNot: whySharedLease}
	case now == 0:
		return &leasePlan{whyNot: whyOldNodes}
	case !state.IsTimeToLive(lease.ID):
	case p.isRelated(): // a successor continues its ancestor's log time
		left = milliseconds(lease.Due) - milliseconds(max(now, state.Time()))
	case !p.source.Time.IsZero():
		left = milliseconds(lease.Due) - milliseconds(state.Time()) - max(time.Since(p.source.Time), 0)
	}
	if left < milliseconds(kv.MinTTL) {
		left = time.Duration(p.ttl)
	}
	if left == 0 {
		return &leasePlan{whyNot: whyNoTimeLeft}
	}
	return &leasePlan{expires: time.Now().Add(left)}
}

func milliseconds(t paxos.LogTime) time.Duration { return time.Duration(t) * time.Millisecond }

// mayJoin reports whether the keys of a lease of the source belong on the store's lease candidate, which may be 0.
// hasEqualKey says that one of them is already there. Otherwise the same id may name a lease that other keys use, as
// after an import for another tenant. Nobody may renew a lease without the right to write all its keys.
func (p *plan) mayJoin(ctx context.Context, old *kv.LeaseInfo, candidate kv.LeaseID, hasEqualKey bool) (bool, error) {
	switch {
	case candidate == 0 || p.isRelated():
		return candidate != 0, nil
	case candidate < kv.FirstUniqueLease && (!hasEqualKey || p.source.File == nil):
		return false, nil // every cluster counts its ids from 1
	}
	live, err := cli.WithinTimeout(ctx, p.Env, func(ctx context.Context) (client.Lease, error) {
		return p.cluster.Lease(ctx, candidate)
	})
	isForeign := func(key string) bool {
		_, found := slices.BinarySearch(old.Keys, key)
		return !found
	}
	switch {
	case errors.Is(err, client.ErrNotFound):
		return false, nil
	case hasEqualKey:
		return candidate == old.ID || live.TTL == int64(old.TTL), err
	}
	return !live.KeysHidden && !slices.ContainsFunc(live.Keys, isForeign), err
}

// grant grants a lease of etcd's snapshot, if that is still to do. It keeps the id if that is free, so that the lease's
// holder can renew it.
func (p *plan) grant(ctx context.Context, id kv.LeaseID) error {
	l := p.leases[id]
	if l == nil || l.grant == 0 {
		return nil
	}
	ctx, cancel := p.WithTimeout(ctx)
	defer cancel()
	granted, err := client.Leased{Lease: client.Lease{ID: id}}, p.cluster.GrantAs(ctx, id, l.grant)
	if cli.KindOf(err) == kv.FailLeaseExists {
		if granted, err = p.cluster.Grant(ctx, l.grant); err == nil {
			p.Warn("lease %v is in use here, so its keys get the lease %v", id, granted.ID)
		}
	}
	if err == nil {
		*l = leasePlan{id: granted.ID}
	}
	return err
}
