package kv_test

import (
	"bytes"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A put with a TTL creates a lease for its key. The lease must end as soon as the key is replaced or deleted.

func putWithTTL(key string, ttl paxos.LogTime) kv.Txn {
	return kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: "1", TTL: ttl}}}}
}

// wantLeases checks the times to live of all leases.
func (f *limitTestbed) wantLeases(ttls ...paxos.LogTime) {
	f.t.Helper()
	ids := f.m.Leases()
	if len(ids) != len(ttls) {
		f.t.Fatalf("leases = %v, want %d of them", ids, len(ttls))
	}
	for i, id := range ids {
		if l, _ := f.m.Lease(id); l.TTL != ttls[i] || len(l.Keys) == 0 {
			f.t.Fatalf("got %+v, want a lease of %d ms with a key", l, ttls[i])
		}
	}
}

func TestPutWithTTLLeavesNoLeaseBehind(t *testing.T) {
	for name, next := range map[string]any{
		"put":           putMany(0, 1, "k%d", "plain"),
		"bundle":        kv.Bundle{{Body: kv.EncodePut("k0", nil)}},
		"delete":        kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "k0"}}}}},
		"delete prefix": kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}}}},
		"revoke":        kv.Revoke{ID: 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLimitTestbed(t, 1<<30)
			f.mustApply(putWithTTL("k0", 5000))
			f.mustApply(putWithTTL("k0", 9000))
			f.wantLeases(9000)

			var snapshot bytes.Buffer
			_, err := f.m.View().WriteTo(&snapshot)
			testutil.Must(t, err)
			state, err := kv.ReadState(&snapshot)
			testutil.Must(t, err, f.m.Restore(state))
			f.applyOne(2, withAdmitted(f.command(kv.Encode(next)), f.m.Applied()))
			f.wantLeases()
		})
	}
}

func TestPutWithTTLKeepsDueTimeThroughRetriesAndFailures(t *testing.T) {
	f := newLimitTestbed(t, 1<<30)
	f.applyWithKey("once", kv.Encode(putWithTTL("k", 5000)))
	first, _ := f.m.Lease(1)

	f.applyWithKey("once", kv.Encode(putWithTTL("k", 5000)))
	f.mustApply(kv.Txn{Then: []kv.Op{{Increment: &kv.Increment{Key: "k", By: 1}}}})
	failing := putWithTTL("k", 9000)
	failing.Then = append(failing.Then, kv.Op{Put: &kv.Put{Key: "missing", KeepValue: true}})
	if code := f.execute(failing); code != kv.FailNoKey {
		t.Fatalf("the transaction fails with %q, want FailNoKey", code)
	}
	f.wantLeases(5000)
	if now, _ := f.m.Lease(1); now.Due != first.Due {
		t.Errorf("the key expires at %d, want %d as before", now.Due, first.Due)
	}
}

func TestPutWithTTLIsChecked(t *testing.T) {
	leased := putWithTTL("k", 5000)
	leased.Then[0].Put.Lease = 7
	for want, txn := range map[string]kv.Txn{"is from 1000": putWithTTL("k", 999), "and a lease": leased} {
		err := kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(txn)})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
