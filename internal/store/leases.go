package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/random"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// RenewalsEvery is the time between two slots with renewals while renewals overlap. Each slot costs a sync at every
// acceptor, so a short wait saves most of them. It is a hundredth of the shortest time to live.
const RenewalsEvery = 10 * time.Millisecond

// Lease is a lease with its remaining time in ms.
type Lease struct {
	kv.LeaseInfo
	Remaining paxos.LogTime
	// KeysHidden reports that the lease has keys that the caller may not read.
	KeysHidden bool
}

// leaseAt returns a lease with the time that remains at a log time.
func leaseAt(l kv.LeaseInfo, now paxos.LogTime) Lease {
	if now >= l.Due {
		return Lease{LeaseInfo: l}
	}
	return Lease{LeaseInfo: l, Remaining: min(l.Due-now, l.TTL)}
}

// NoLeaseError returns the error for a read of a lease that does not exist.
func NoLeaseError(id kv.LeaseID) error {
	return serve.NewError(NoLease, fmt.Sprintf("there is no lease %v", id), "it has ended, or never was")
}

// LeaseResult is the result of a command about a lease.
type LeaseResult struct {
	Lease
	Command  serve.Command
	Revision kv.Revision
}

// Lease grants, renews or revokes a lease: the command is a kv.Grant, a kv.KeepAlive
// or a kv.Revoke.
func (s *Store) Lease(ctx context.Context, call Call, command any) (LeaseResult, error) {
	deadline := time.Now().Add(s.Timeout(call.Timeout))
	if _, isRenewal := command.(kv.KeepAlive); isRenewal {
		// Overlapping renewals wait for the same instant, and so share a slot. They cannot share a kv.Renew, whose
		// result has only whole seconds. Each caller must also be able to look up its own command's outcome.
		defer s.keepAlives.Add(-1)
		if s.keepAlives.Add(1) > 1 {
			sleep.For(ctx, tuning.UntilNext(RenewalsEvery))
		}
	}
	applied, err := s.Do(ctx, call, command)
	if err != nil {
		return LeaseResult{}, err
	}
	out := LeaseResult{Command: applied.Command, Revision: applied.Revision}
	if applied.Lease != nil {
		out.Lease = Lease{LeaseInfo: *applied.Lease, Remaining: applied.Lease.TTL}
	}
	if revoked, ok := command.(kv.Revoke); ok {
		out.ID, out.Remaining = revoked.ID, 0
		return out, nil
	}
	fresh, mayBeOld := s.freshnessOfResult(ctx, applied.Command)
	if !mayBeOld {
		return out, nil
	}
	current, err := s.Reads.Lease(ctx, Read{Caller: call.Caller, Freshness: fresh, Timeout: time.Until(deadline)},
		out.ID)
	var e *serve.Error
	switch {
	case err == nil:
		out.Remaining = current.Remaining
		return out, nil
	case errors.As(err, &e) && e.Code == NoLease:
		e = serve.NewError(NoLease, fmt.Sprintf("lease %v has ended", out.ID),
			"grant a new lease; a request with the same Idempotency-Key gets this answer again")
	default:
		e = serve.NewError(serve.Unknown, fmt.Sprintf("lease %v was granted or renewed, "+
			"but no learner reported its remaining time before the timeout", out.ID),
			"send it again with the same Idempotency-Key, or see /lease/"+out.ID.String())
	}
	return out, applied.attachTo(e)
}

// NewLeaseID returns a random id between 2^62 and 2^63. etcd's clients see a large positive number, which cannot be
// mistaken for a TTL or recur in another cluster, and the store's own ids never count that high.
func NewLeaseID() kv.LeaseID { return kv.LeaseID(random.ID()>>2 | 1<<62) }
