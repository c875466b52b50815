package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

func txnOf(list ...kv.Op) kv.Txn { return kv.Txn{Then: list} }

func TestCheckRefusesInvalidCommands(t *testing.T) {
	deep := txnOf()
	for range kv.MaxDepth {
		inner := deep
		deep = txnOf(kv.Op{Txn: &inner})
	}
	wide := kv.Txn{If: make([]kv.Compare, 512), Else: make([]kv.Op, 513)}
	for i := range wide.If {
		wide.If[i].Key = "k"
	}
	for i := range wide.Else {
		wide.Else[i].Range = &kv.Range{Span: kv.Span{Key: "k"}}
	}
	for name, c := range map[string]struct {
		command any
		want    string
	}{
		"no key":     {txnOf(kv.Op{Put: &kv.Put{}}), "at least one byte"},
		"a long key": {txnOf(kv.Op{Append: &kv.ListAppend{Key: strings.Repeat("k", 4097), Item: "1"}}), "4097"},
		"a long end": {txnOf(kv.Op{Range: &kv.Range{Span: kv.Span{Key: "k", End: strings.Repeat("k", 4097)}}}),
			"end"},
		"a long value":       {txnOf(kv.Op{Put: &kv.Put{Key: "k", Value: strings.Repeat("k", 1<<20+1)}}), "1048577"},
		"a condition's key":  {kv.Txn{If: []kv.Compare{{}}}, "at least one byte"},
		"a deletion's key":   {txnOf(kv.Op{Delete: &kv.Delete{}}), "at least one byte"},
		"an invalid item":    {txnOf(kv.Op{Append: &kv.ListAppend{Key: "k", Item: "1 2"}}), "JSON"},
		"keep and change":    {txnOf(kv.Op{Put: &kv.Put{Key: "k", Value: "v", KeepValue: true}}), "both keep"},
		"keep another lease": {txnOf(kv.Op{Put: &kv.Put{Key: "k", Lease: 1, KeepLease: true}}), "both keep"},
		"an empty op":        {txnOf(kv.Op{}), "operations"},
		"too deep":           {deep, "too deep"},
		"too many ops":       {wide, "more than 1024"},
		"a limit below 0":    {txnOf(kv.Op{Range: &kv.Range{Span: kv.Span{Key: "k"}, Limit: -1}}), "limit"},
		"a fence's name":     {kv.Txn{Fences: []kv.Fence{{Lock: "a/b"}}}, "name"},
		"a lock's name":      {kv.Acquire{Name: "", TTL: hour}, "name"},
		"an election's name": {kv.Release{Name: strings.Repeat("n", 513)}, "name"},
		"a long Proclaim":    {kv.Proclaim{Name: "a", Value: strings.Repeat("k", 1<<20+1)}, "1048577"},
		"a short TTL":        {kv.Grant{TTL: 999}, "time to live"},
		"a long TTL":         {kv.Grant{TTL: kv.MaxTTL + 1}, "time to live"},
		"no TTL":             {kv.Acquire{Name: "a"}, "time to live"},
	} {
		err := kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(c.command)})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Check = %v, want an error with %q", name, err, c.want)
		}
	}
	strict := kv.Limits{KeyBytes: 3, ValueBytes: 4, Operations: 2}
	for command, ok := range map[*kv.Txn]bool{
		ptr(singlePut("abc", "abcd")): true, ptr(singlePut("abcd", "")): false, ptr(singlePut("a", "abcde")): false,
		ptr(txnOf(kv.Op{Txn: ptr(txnOf(kv.Op{Txn: ptr(txnOf())}))})):                         true,
		ptr(txnOf(kv.Op{Txn: ptr(txnOf(kv.Op{Txn: ptr(txnOf(kv.Op{Txn: ptr(txnOf())}))}))})): false,
	} {
		if err := strict.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(*command)}); (err == nil) != ok {
			t.Errorf("Check(%+v) = %v, want accepted: %v", command, err, ok)
		}
	}
}

func ptr[T any](v T) *T { return &v }

// Only the maintenance commands that learners propose may lack a session.
// The second byte of a body is its operation (commands.go): 5 is ExpireSession, 6 Txn, 10 Expire and 11 Compact.
func TestCheckRequiresSessionExceptForMaintenance(t *testing.T) {
	for _, body := range sampleBodies() {
		command := paxos.Command{Sequence: 1, Body: body}
		op := body[1]
		isMaintenance := op == 5 || op == 10 || op == 11
		if err := kv.Check(command); (err == nil) != isMaintenance {
			t.Errorf("operation %d without a session: %v", op, err)
		}
		command.Session = 1
		if err := kv.Check(command); err != nil && op != 6 { // transactions are random
			t.Errorf("operation %d: %v", op, err)
		}
	}
	if kv.Check(paxos.Command{Sequence: 1, Body: kv.Encode(kv.Compact{Revision: 3})}) == nil {
		t.Error("a user's compaction needs a session")
	}
}

// The second byte of a body is its operation (commands.go): 1 is Append, 6 Txn, 7 Grant, 12 Acquire, 14 Proclaim and 16
// Bundle.
func TestAddsNoDataClassifiesCommands(t *testing.T) {
	for _, body := range sampleBodies() {
		if op := body[1]; op != 6 {
			if want := op != 1 && op != 7 && op != 12 && op != 14 && op != 16; kv.AddsNoData(body) != want {
				t.Errorf("AddsNoData of operation %d = %v, want %v", op, !want, want)
			}
		}
	}
	del, read := kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: "k"}}}, kv.Op{Range: &kv.Range{Span: kv.Span{Key: "k"}}}
	write := kv.Op{Put: &kv.Put{Key: "k"}}
	for command, want := range map[*kv.Txn]bool{
		ptr(txnOf(del, read)): true, ptr(txnOf(del, write)): false, {Else: []kv.Op{write}}: false,
		ptr(txnOf(kv.Op{Txn: ptr(txnOf(del))})):   true,
		ptr(txnOf(kv.Op{Txn: ptr(txnOf(write))})): false, ptr(txnOf(kv.Op{Increment: &kv.Increment{Key: "k"}})): false,
		ptr(txnOf(kv.Op{Append: &kv.ListAppend{Key: "k", Item: "1"}})): false,
	} {
		if kv.AddsNoData(kv.Encode(*command)) != want {
			t.Errorf("AddsNoData(%+v) = %v, want %v", command, !want, want)
		}
	}
	if kv.AddsNoData([]byte{1, 99}) || kv.AddsNoData(nil) {
		t.Error("AddsNoData is true for a body that cannot be decoded")
	}
}

func TestCheckRefusesWritesToReservedKeys(t *testing.T) {
	for _, key := range []string{"values/00000000000000000002-000000", "locks/l/x", "elections/e/x"} {
		for _, op := range []kv.Op{{Put: &kv.Put{Key: key}}, {Increment: &kv.Increment{Key: key, By: 1}}, {Append: &kv.ListAppend{Key: key, Item: "1"}}} {
			for _, body := range [][]byte{kv.Encode(kv.Txn{Then: []kv.Op{op}}), kv.Encode(kv.Txn{Else: []kv.Op{{Txn: &kv.Txn{Else: []kv.Op{op}}}}})} {
				if err := kv.Check(paxos.Command{Session: 1, Sequence: 1,
					Body: body}); err == nil || !strings.Contains(err.Error(), "reserved for the store") {
					t.Errorf("write to %s: Check = %v, want it refused as reserved", key, err)
				}
			}
		}
		deletion := kv.Encode(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: key}}}}})
		if err := kv.Check(paxos.Command{Session: 1, Sequence: 1, Body: deletion}); err != nil {
			t.Errorf("%s cannot be deleted: %v", key, err)
		}
	}
}
