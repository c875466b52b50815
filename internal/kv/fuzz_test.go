package kv_test

import (
	"bytes"
	"errors"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// sampleBodies returns one command of each kind, and several transactions.
func sampleBodies() [][]byte {
	list := [][]byte{kv.Append("x"), kv.Burn(paxos.CommandName{Session: 1, Sequence: 2}), kv.BurnKey("k")}
	for _, c := range []any{kv.Open{}, kv.Touch{}, kv.ExpireSession{Session: 3, Used: 400}, kv.Grant{ID: 5, TTL: 6000}, kv.KeepAlive{ID: 7}, kv.Revoke{ID: 8},
		kv.Expire{ID: 9, Renewal: 10, Due: 1100}, kv.Compact{Revision: 12, Automatic: true},
		kv.Acquire{Queue: kv.Elections, Name: "n", Lease: 13, TTL: 1400, Value: "v"},
		kv.Bundle{{Key: "call-1", Body: kv.EncodePut("a", []byte("1"))}, {Key: "k", Body: kv.EncodePut("b", nil)}, {Key: "call-1", Body: kv.EncodePut("a", []byte("2"))}},
		kv.Release{Queue: kv.Locks, Name: "n", Token: 15}, kv.Proclaim{Queue: kv.Elections, Name: "n", Token: 16, Value: "w"}} {
		list = append(list, kv.Encode(c))
	}
	for seed := range uint64(8) {
		g := generator{paxos.Dice(seed)}
		t := g.txn(1, 9)
		t.Fences = []kv.Fence{{Lock: "l", Token: 300}}
		list = append(list, kv.Encode(t))
	}
	return list
}

// sampleFlatBodies returns commands of the front ends for etcd and Consul.
func sampleFlatBodies() [][]byte {
	sorted := &kv.Range{Span: kv.Prefix(""), Sort: kv.Sort{By: kv.SortByMod}, Filter: kv.Filter{MaxCreate: 9}}
	return [][]byte{kv.Encode(kv.Renew{IDs: []kv.LeaseID{1, 2}}),
		kv.Encode(kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Range: sorted}, {Delete: &kv.Delete{Span: kv.Prefix("l")}}}}})}
}

// FuzzCommand checks that a body that decodes is encoded to the same bytes again, and can be applied.
func FuzzCommand(f *testing.F) {
	for _, b := range append(sampleBodies(), sampleFlatBodies()...) {
		f.Add(b)
	}
	for _, c := range []any{kv.EndToken{User: "u", Token: kv.TokenID{Expires: 1, Nonce: 2}, Now: 3},
		kv.DeleteUser{Name: "u", Now: 4}, kv.RevokeCertificate{User: "u", Key: kv.Fingerprint{5}, Now: 6},
		kv.KeepRootLogin(kv.ChangePassword{Name: "u", Hash: "h", KeepOld: 7, Proof: 8})} {
		f.Add(kv.Encode(c))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		again, err := kv.Reencode(body)
		if err != nil {
			if errors.As(err, new(*paxos.NewerError)) {
				return
			}
			if !errors.Is(err, kv.ErrUnknownCommand) || kv.AddsNoData(body) {
				t.Fatal(err)
			}
			return
		}
		if !bytes.Equal(again, body) {
			t.Fatalf("%q came back as %q", body, again)
		}
		// Any command that decodes can be applied, with the same effect at every machine.
		first, second := newTestbed(t), newTestbed(t)
		_ = kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: body})
		_ = kv.AddsNoData(body)
		for _, session := range []paxos.SessionID{0, 1} {
			c := paxos.Command{Session: session, Sequence: 90000, Admitted: first.m.Applied(), Body: body}
			first.applyOne(5*hour, c)
			second.applyOne(5*hour, c)
		}
		if !bytes.Equal(first.encodedState(), second.encodedState()) {
			t.Fatal("two machines differ")
		}
		checkRoundTrip(t, first.m)
	})
}

// sampleResults returns results that together use every field.
func sampleResults() []kv.Result {
	key := kv.KeyValue{Key: "k", Value: "v", Create: 2, Mod: 300, Version: 4, Lease: 5}
	return []kv.Result{{}, {Revision: 7, Succeeded: true}, {Failure: &kv.Failure{Code: kv.FailFenced, Detail: "no"}},
		{Lease: &kv.LeaseInfo{ID: 1, TTL: 2000, Due: 3000, Renewal: 4, Keys: []string{"a", ""}}},
		{Place: &kv.Place{Name: "n", Key: "k", Token: 5, Lease: 6, Value: "v", Ahead: 7}},
		{Responses: []kv.Response{{}, {KVs: []kv.KeyValue{key, {}}, Count: 3, More: true},
			{Txn: &kv.TxnResponse{Succeeded: true, Responses: []kv.Response{{}}}}}}}
}

func FuzzResult(f *testing.F) {
	for _, r := range sampleResults() {
		f.Add(kv.EncodeResult(r))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := kv.DecodeResult(b)
		if err != nil {
			if !errors.Is(err, kv.ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		if again := kv.EncodeResult(r); !bytes.Equal(again, b) {
			t.Fatalf("%q came back as %q", b, again)
		}
	})
}

func FuzzState(f *testing.F) {
	f.Add(newTestbed(f).encodedState())
	b := newTestbed(f)
	b.applyOne(1, withKey(appendCommand(1, 1, "a"), "k"))
	b.apply(1, paxos.Command{Session: 1, Sequence: 2, Body: kv.Encode(kv.Acquire{Name: "n", TTL: 5000, Value: "v"})},
		paxos.Command{Session: 1, Sequence: 3, Body: kv.BurnKey("b")}, paxos.Command{Session: 1, Sequence: 4, Body: kv.Encode(kv.Compact{Revision: 3})})
	b.apply(1)
	f.Add(b.encodedState())
	f.Fuzz(func(t *testing.T, written []byte) {
		v, err := kv.Read(bytes.NewReader(written))
		if err != nil {
			if !errors.Is(err, kv.ErrFormat) && !errors.As(err, new(*paxos.NewerError)) {
				t.Fatal(err)
			}
			return
		}
		var again bytes.Buffer
		if _, err := v.WriteTo(&again); err != nil || !bytes.Equal(again.Bytes(), written) {
			t.Fatal("Read accepted a state that WriteTo encodes differently", err)
		}
		m := kv.New()
		if err := m.Restore(v); errors.As(err, new(*paxos.NewerError)) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
		// A state that Read accepts must be able to apply commands.
		for i, body := range append(sampleBodies(), m.Chores(m.Time()+day, kv.History{Revisions: 1, Bytes: 1})...) {
			_, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: paxos.Value{Commands: []paxos.Command{{Session: 1, Sequence: paxos.Sequence(i), Body: body}}}})
			if err != nil {
				t.Fatal(err)
			}
		}
		_, _, _ = m.Events(0, kv.Prefix(""), 10, 0, true)
		m.Values(0, 0, 10)
	})
}
