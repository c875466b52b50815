package etcd

import (
	"testing"

	"paxos/internal/kv"
)

// differences lists every intended difference between our machine and etcd, with the reason. In each row, the results
// of the last step differ. Random runs avoid these cases (see dropFieldsEtcdOmits and evadesDuplicateCheck).
var differences = []struct {
	what, why    string
	steps        []step
	theirs, ours result
}{
	{
		what: "etcd omits the lease from a keys-only read",
		why:  "etcd 3.7 answers it from an index without leases; earlier releases and our store omit only the value",
		steps: []step{
			{kind: doGrant, lease: 1, ttl: longTTL},
			{kind: doPut, txn: txnOf(kv.Op{Put: &kv.Put{Key: "a", Value: "v", Lease: 1}})},
			{kind: doRange, read: kv.Range{Span: kv.Span{Key: "a"}, KeysOnly: true}},
		},
		theirs: result{Revision: 2, Responses: []kv.Response{{KVs: []kv.KeyValue{{Key: "a", Create: 2, Mod: 2,
			Version: 1}}, Count: 1}}},
		ours: result{Revision: 2, Responses: []kv.Response{{KVs: []kv.KeyValue{{Key: "a", Create: 2, Mod: 2,
			Version: 1, Lease: 1}}, Count: 1}}},
	},
	{
		what: "etcd lets a transaction put a key and delete an open-ended range that contains it",
		why: "etcd refuses a put and a delete of one key, but overlooks ranges without an end; " +
			"in our store, a key cannot change twice in one revision",
		steps: []step{{kind: doTxn, txn: txnOf(kv.Op{Put: &kv.Put{Key: "b"}},
			kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: "a", End: "\x00"}}})}},
		theirs: result{Revision: 2, Succeeded: true, Responses: []kv.Response{{}, {Count: 1}}},
		ours:   failureResult(kv.FailDuplicateKey),
	},
	{
		what: "etcd lets a nested transaction delete a key that an earlier one puts",
		why:  "etcd checks only the deletes before the put, and not those after it",
		steps: []step{{kind: doTxn, txn: txnOf(nested(kv.Op{Put: &kv.Put{Key: "a"}}),
			nested(kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: "a"}}}))}},
		theirs: result{Revision: 2, Succeeded: true, Responses: []kv.Response{
			{Txn: &kv.TxnResponse{Succeeded: true, Responses: []kv.Response{{}}}}, {Txn: &kv.TxnResponse{Succeeded: true, Responses: []kv.Response{{Count: 1}}}}}},
		ours: failureResult(kv.FailDuplicateKey),
	},
	{
		what:   "etcd lets a store that was never compacted be compacted at revision 0, once",
		why:    "etcd's compacted revision starts at -1; the compaction removes nothing",
		steps:  []step{{kind: doCompact}},
		theirs: result{Revision: 1},
		ours:   failureResult(kv.FailCompacted),
	},
}

func txnOf(ops ...kv.Op) kv.Txn { return kv.Txn{Then: ops} }
func nested(ops ...kv.Op) kv.Op { return kv.Op{Txn: &kv.Txn{Then: ops}} }

func withoutLeases(kvs []kv.KeyValue) {
	for i := range kvs {
		kvs[i].Lease = 0
	}
}

// dropFieldsEtcdOmits removes from our answer the fields that etcd omits.
func dropFieldsEtcdOmits(s step, a result) {
	if s.kind == doRange && s.read.KeysOnly && len(a.Responses) == 1 {
		withoutLeases(a.Responses[0].KVs)
	}
	dropFieldsInOps(branch(s.txn, a.Succeeded), a.Responses)
}

func dropFieldsInOps(ops []kv.Op, responses []kv.Response) {
	for i, op := range ops {
		if i >= len(responses) {
			return
		}
		if op.Range != nil && op.Range.KeysOnly {
			withoutLeases(responses[i].KVs)
		}
		if nested := responses[i].Txn; op.Txn != nil && nested != nil {
			dropFieldsInOps(branch(*op.Txn, nested.Succeeded), nested.Responses)
		}
	}
}

func branch(t kv.Txn, succeeded bool) []kv.Op {
	if succeeded {
		return t.Then
	}
	return t.Else
}

// writeSet lists the keys that some branch of a transaction may change.
type writeSet struct {
	puts []string
	dels []kv.Span
}

func writeSetOf(ops []kv.Op) writeSet {
	var all writeSet
	for _, op := range ops {
		switch {
		case op.Put != nil:
			all.puts = append(all.puts, op.Put.Key)
		case op.Delete != nil:
			all.dels = append(all.dels, op.Delete.Span)
		case op.Txn != nil:
			for _, ops := range [][]kv.Op{op.Txn.Then, op.Txn.Else} {
				r := writeSetOf(ops)
				all.puts, all.dels = append(all.puts, r.puts...), append(all.dels, r.dels...)
			}
		}
	}
	return all
}

// evadesDuplicateCheck reports whether the operations put and delete a key in one of the two
// ways that etcd overlooks.
func evadesDuplicateCheck(ops []kv.Op) bool {
	for i, op := range ops {
		own := writeSetOf(ops[i : i+1])
		for j, other := range ops {
			sibling := op.Txn != nil && other.Txn != nil && i < j
			for _, d := range writeSetOf(ops[j : j+1]).dels {
				if i != j && (sibling || d.End == "\x00") && deletesAny(d, own.puts) {
					return true
				}
			}
		}
		if op.Txn != nil && (evadesDuplicateCheck(op.Txn.Then) || evadesDuplicateCheck(op.Txn.Else)) {
			return true
		}
	}
	return false
}

func deletesAny(s kv.Span, keys []string) bool {
	for _, k := range keys {
		if k == s.Key || s.End != "" && k > s.Key && (s.End == "\x00" || k < s.End) {
			return true
		}
	}
	return false
}

func TestTheMachineDiffersFromEtcdOnlyAsListed(t *testing.T) {
	for _, d := range differences {
		t.Run(d.what, func(t *testing.T) {
			theirs, ours := newStores(t)
			var a, b result
			for _, s := range d.steps {
				var err error
				if a, err = theirs.do(s); err != nil {
					t.Fatal(err)
				}
				if b, err = ours.do(s); err != nil {
					t.Fatal(err)
				}
			}
			if d := diff(a, d.theirs); d != "" {
				t.Errorf("etcd (-got +listed):\n%s", d)
			}
			if d := diff(b, d.ours); d != "" {
				t.Errorf("ours (-got +listed):\n%s", d)
			}
		})
	}
}
