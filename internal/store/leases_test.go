package store_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/tuning"
	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestLeaseReadReportsTheTimeThatRemains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := storetest.New(t)
		granted, err := s.Lease(t.Context(), store.Call{}, kv.Grant{TTL: 5000})
		testutil.Must(t, err)
		<-time.After(1500 * time.Millisecond)
		if l, err := r.Lease(t.Context(), store.Read{}, granted.ID); err != nil || l.Remaining != 3500 {
			t.Errorf("Lease = %+v, %v; want 3500 ms to remain", l, err)
		}
	})
}

func TestKeepAlivesWaitForEachOtherOnlyIfTheyOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl paxos.LogTime = 1500
		s, _ := storetest.New(t)
		granted, err := s.Lease(t.Context(), store.Call{}, kv.Grant{TTL: ttl})
		testutil.Must(t, err)
		renew := func(wantAt time.Time) {
			r, err := s.Lease(t.Context(), store.Call{}, kv.KeepAlive{ID: granted.ID})
			if err != nil || r.TTL != ttl || !time.Now().Equal(wantAt) {
				t.Errorf("renewal at %v = %+v, %v; want it at %v", time.Now(), r, err, wantAt)
			}
		}
		<-time.After(tuning.UntilNext(store.RenewalsEvery))
		next := time.Now().Add(store.RenewalsEvery)
		var running sync.WaitGroup
		release := blockLoop(t, s)
		running.Go(func() { renew(time.Now()) })
		synctest.Wait()
		for range 3 {
			running.Go(func() { renew(next) })
			synctest.Wait()
			release()
			release = func() {}
			<-time.After(store.RenewalsEvery / 4)
		}
		running.Wait()
		renew(time.Now())
	})
}
