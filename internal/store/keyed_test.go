package store_test

import (
	"context"
	"testing"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// recordingReads records the freshness of each read of a place or a lease.
type recordingReads struct {
	store.Reads
	asked []store.Freshness
}

func (r *recordingReads) Place(ctx context.Context, read store.Read, q kv.Queue, p store.Place) (store.Place, error) {
	r.asked = append(r.asked, read.Freshness)
	return r.Reads.Place(ctx, read, q, p)
}

func (r *recordingReads) Lease(ctx context.Context, read store.Read, id kv.LeaseID) (store.Lease, error) {
	r.asked = append(r.asked, read.Freshness)
	return r.Reads.Lease(ctx, read, id)
}

func TestKeyedResultIsConfirmedOnlyIfItMayBeOld(t *testing.T) {
	s, _ := storetest.New(t)
	reads := &recordingReads{Reads: s.Reads}
	s.Reads = reads
	ctx, acquire := t.Context(), store.Acquire{Acquire: kv.Acquire{Queue: kv.Elections, Name: "e"}}
	leader, err := s.Acquire(ctx, store.Call{}, acquire)
	testutil.Must(t, err)
	for key, send := range map[string]func(store.Call) (paxos.Slot, error){
		"grant": func(call store.Call) (paxos.Slot, error) {
			r, err := s.Lease(ctx, call, kv.Grant{TTL: 60000})
			return r.Command.Slot, err
		},
		"lock": func(call store.Call) (paxos.Slot, error) {
			r, err := s.Acquire(ctx, call, store.Acquire{Acquire: kv.Acquire{Name: "l"}})
			return r.Command.Slot, err
		},
		"proclaim": func(call store.Call) (paxos.Slot, error) {
			r, err := s.Proclaim(ctx, call, kv.Proclaim{Queue: kv.Elections, Name: "e", Token: leader.Token})
			return r.Command.Slot, err
		},
	} {
		reads.asked = nil
		first, err := send(store.Call{Key: key})
		if err != nil || len(reads.asked) != 0 {
			t.Errorf("%s: the first request made the reads %+v, want none (%v)", key, reads.asked, err)
		}
		reads.asked = nil
		want := store.Freshness{Consistency: store.Session, Seen: first + 1} // the slot of the repeated command
		if _, err := send(store.Call{Key: key}); err != nil || len(reads.asked) != 1 || reads.asked[0] != want {
			t.Errorf("%s: the repeated request made the reads %+v, want %+v (%v)", key, reads.asked, want, err)
		}
	}
}
