package query_test

import (
	"bytes"
	"encoding/hex"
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
		Span: kv.Prefix("b"), Revision: 2, Prev: true, UsersRevision: 3, Lease: 4, HiddenKeys: true, Name: "n",
		Position: 5, WholeBytes: 6,
		Wanted: &query.Wanted{Values: []string{"a", "b"}, Prevs: []string{""}, NoPuts: true}}
	someAnswer = query.Answer{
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
	for want, q := range map[string]*query.Query{
		"020f01200000010301610162010000000001620163020103000000000000000401016e050601020161016201000100": someQuery,

		"01060120000000000000000000000000000000000000012f000600": {Kind: query.Read, Separator: "/", PageBytes: 6},
		"0406012000000000000000000000000000000000040100":         {Kind: query.Lease, Lease: 4, LeaseKeys: true},
	} {
		form := q.Append(nil)
		got, err := query.ReadQuery(form)
		if diff := cmp.Diff(q, got); hex.EncodeToString(form) != want || err != nil || diff != "" {
			t.Errorf("wrote %x, want %s; read back: %v %s", form, want, err, diff)
		}
	}
}

func TestAnswerKeepsItsBinaryForm(t *testing.T) {
	for kind, c := range map[query.Kind]struct {
		answer query.Answer
		want   string
	}{
		query.Status: {someAnswer, "0102030401010201026bff0176020304000000000000000505010000000001010100060000020002" +
			"6bff0176020304000000000000000500010000000000000000000000000001026bff0176020304000000000000000507010100" +
			"00000000000008090a01016b0103616e6e0101630164020b0c"},
		query.Hash: {query.Answer{Checksum: 11}, "000000000000000000000000000b"},
	} {
		form := c.answer.Append(nil)
		got, err := query.ReadAnswer(kind, form)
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
			if err == nil && !bytes.Equal(form.Append(nil), b) || err != nil && !errors.Is(err, query.ErrFormat) {
				t.Fatalf("%q is read as %+v: %v", b, form, err)
			}
		}
		check(query.ReadQuery(b))
		a, err := query.ReadAnswer(query.Status, b)
		check(&a, err)
	})
}
