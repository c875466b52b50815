package rest

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// The Go API that front ends use returns the same results, whether the state is in this process or at a remote learner.
func TestLeaseReadIsTheSameAtClientServiceAndLearner(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := w.client.server.writes.Store()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	lease, err := s.Lease(ctx, store.Call{}, kv.Grant{TTL: 60000})
	testutil.Must(t, err)
	type leaseReader interface {
		Lease(context.Context, store.Read, kv.LeaseID) (store.Lease, error)
	}
	for name, reads := range map[string]leaseReader{"at the learner": w.learner.server.parts.Reader,
		"from the client service": s.Reads} {
		read := store.Read{Timeout: 10 * time.Second}
		if l, err := reads.Lease(ctx, read, lease.ID); err != nil || l.TTL != 60000 || l.Remaining == 0 {
			t.Errorf("%s: Lease gave %+v, %v", name, l, err)
		}
		_, err = reads.Lease(ctx, read, 99)
		var e *serve.Error
		if !errors.As(err, &e) || e.Code != store.NoLease {
			t.Errorf("%s: a lease that is not there gave %v", name, err)
		}
	}
}
