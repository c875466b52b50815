package kv_test

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A lease exists until its Expire is applied. A renewal after the due time but before the Expire succeeds, and the
// Expire then does nothing.
func TestLeaseCanBeRenewedUntilExpireIsApplied(t *testing.T) {
	b := newTestbed(t)
	do := func(time paxos.LogTime, sequence paxos.Sequence, command any) kv.Result {
		t.Helper()
		res, err := kv.DecodeResult(b.applyOne(time,
			paxos.Command{Session: 1, Sequence: sequence, Body: kv.Encode(command)}).Result)
		if err != nil || res.Failure != nil {
			t.Fatalf("%+v: %v %v", command, err, res.Failure)
		}
		return res
	}
	const ttl = 5000
	first := *do(1000, 1, kv.Grant{ID: 7, TTL: ttl}).Lease
	do(1000, 2, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "held", Value: "v", Lease: 7}}}})
	late := first.Due + 700
	renewed := do(late, 3, kv.KeepAlive{ID: 7}).Lease
	if renewed.Due != late+ttl || renewed.Renewal != first.Renewal+1 {
		t.Errorf("lease renewed at %d = %+v, want a full TTL from then on", late, renewed)
	}
	end := func(l kv.LeaseInfo) {
		b.apply(late+2*ttl, paxos.Command{Body: kv.Encode(kv.Expire{ID: 7, Renewal: l.Renewal, Due: l.Due})})
	}
	end(first)
	if _, exists := b.m.Get("held"); !exists {
		t.Error("an Expire from before the renewal deleted the key")
	}
	end(*renewed)
	if _, exists := b.m.Get("held"); exists {
		t.Error("an Expire after the renewal did not delete the key")
	}
}
