package query_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

var (
	someKey   = kv.KeyValue{Key: "k\xff", Value: "v", Create: 2, Mod: 3, Version: 4, Lease: 5}
	someQuery = &query.Query{Kind: query.History, Txn: query.Range(&kv.Range{Span: kv.Prefix("a"), Limit: 1}).Txn,
		Span: kv.Prefix("b"), Revision: 2, Prev: true, Users: 3, Lease: 4, Keys: true, Name: "n", Position: 5,
		WholeBytes: 6, Wanted: &query.Wanted{Values: []string{"a", "b"}, Prevs: []string{""}, NoPuts: true}}
	someAnswer = query.Answer{
		Revision: 1, Applied: 2, Compacted: 3, Users: 4, UsersEnabled: true, Succeeded: true,
		Responses: []kv.Response{{KVs: []kv.KeyValue{someKey}, Count: 5, More: true},
			{Txn: &kv.TxnResponse{Succeeded: true, Responses: []kv.Response{{Count: 6}}}}},
		Events: []kv.Event{{KV: someKey}, {Type: kv.DeleteEvent, Prev: &someKey}},
		Next:   7, Gap: true,
		Leases:      []store.Lease{{LeaseInfo: kv.LeaseInfo{ID: 8, TTL: 9, Keys: []string{"k"}}, Remaining: 10}},
		Names:       []string{"ann"},
		Permissions: []kv.Permission{{Span: kv.Prefix("c"), Access: kv.MayWrite}},
		Number:      11,
		OnDisk:      true, Position: 12,
	}
)

func TestCodecRoundTripsEveryField(t *testing.T) {
	q, err := query.ReadQuery(someQuery.Append(nil))
	if diff := cmp.Diff(someQuery, q); err != nil || diff != "" {
		t.Error(err, diff)
	}
	a, err := query.ReadAnswer(someAnswer.Append(nil))
	if diff := cmp.Diff(someAnswer, a); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

func FuzzForms(f *testing.F) {
	f.Add(someQuery.Append(nil))
	f.Add(someAnswer.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		check := func(form interface{ Append([]byte) []byte }, err error) {
			if err == nil && !bytes.Equal(form.Append(nil), b) || err != nil && !errors.Is(err, query.ErrFormat) {
				t.Fatalf("%q is read as %+v: %v", b, form, err)
			}
		}
		check(query.ReadQuery(b))
		a, err := query.ReadAnswer(b)
		check(&a, err)
	})
}
