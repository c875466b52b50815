package store_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/kv"
	"paxos/internal/store"
)

var (
	someKey   = kv.KeyValue{Key: "k\xff", Value: "v", Create: 2, Mod: 3, Version: 4, Lease: 5}
	someQuery = &store.Query{Kind: store.QueryHistory,
		Txn:  store.RangeQuery(&kv.Range{Span: kv.Prefix("a"), Limit: 1}).Txn,
		Span: kv.Prefix("b"), Revision: 2, Prev: true, UsersRevision: 3, Lease: 4, HiddenKeys: true, Name: "n",
		Position: 5, WholeBytes: 6,
		Wanted: &store.Wanted{Values: []string{"a", "b"}, Prevs: []string{""}, NoPuts: true}}
	someAnswer = store.Answer{
		Revision: 1, Applied: 2, Compacted: 3, UsersRevision: 4, UsersEnabled: true, Succeeded: true,
		Responses: []kv.Response{{KVs: []kv.KeyValue{someKey}, Count: 5, More: true},
			{Txn: &kv.TxnResponse{Succeeded: true, Responses: []kv.Response{{Count: 6}}}}},
		Events: []kv.Event{{KV: someKey}, {Type: kv.DeleteEvent, Prev: &someKey}},
		Next:   7, Gap: true,
		Leases:      []store.Lease{{LeaseInfo: kv.LeaseInfo{ID: 8, TTL: 9, Keys: []string{"k"}}, Remaining: 10}},
		Names:       []string{"ann"},
		Permissions: []kv.Permission{{Span: kv.Prefix("c"), Access: kv.MayWrite}},
		StateBytes:  11,
		OnDisk:      true, Position: 12,
	}
)

// The forms in these two tests are those of release 7, whose nodes run beside these.

func TestQueryKeepsItsBinaryForm(t *testing.T) {
	for want, q := range map[string]*store.Query{
		"020f01200000010301610162010000000001620163020103000000000000000401016e050601020161016201000100": someQuery,

		"01060120000000000000000000000000000000000000012f000600": {Kind: store.QueryRead, Separator: "/", PageBytes: 6},
		"0406012000000000000000000000000000000000040100":         {Kind: store.QueryLease, Lease: 4, LeaseKeys: true},
	} {
		form := q.Append(nil)
		got, err := store.ReadQuery(form)
		if diff := cmp.Diff(q, got); hex.EncodeToString(form) != want || err != nil || diff != "" {
			t.Errorf("wrote %x, want %s; read back: %v %s", form, want, err, diff)
		}
	}
}

func TestAnswerKeepsItsBinaryForm(t *testing.T) {
	for kind, c := range map[store.QueryKind]struct {
		answer store.Answer
		want   string
	}{
		store.QueryStatus: {someAnswer, "0102030401010201026bff017602030400000000000000050501000000000101010006" +
			"00000200026bff0176020304000000000000000500010000000000000000000000000001026bff01760203040000000000000005" +
			"0701010000000000000008090a01016b0103616e6e0101630164020b0c"},
		store.QueryHash: {store.Answer{Checksum: 11}, "000000000000000000000000000b"},
	} {
		form := c.answer.Append(nil)
		got, err := store.ReadAnswer(kind, form)
		if diff := cmp.Diff(c.answer, got); hex.EncodeToString(form) != c.want || err != nil || diff != "" {
			t.Errorf("wrote %x, want %s; read back: %v %s", form, c.want, err, diff)
		}
	}
}

func FuzzForms(f *testing.F) {
	f.Add(someQuery.Append(nil))
	f.Add(someAnswer.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		check := func(form interface{ Append([]byte) []byte }, err error) {
			if err == nil && !bytes.Equal(form.Append(nil), b) || err != nil && !errors.Is(err, store.ErrQueryFormat) {
				t.Fatalf("%q is read as %+v: %v", b, form, err)
			}
		}
		check(store.ReadQuery(b))
		a, err := store.ReadAnswer(store.QueryStatus, b)
		check(&a, err)
	})
}
