package consul

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/consul/api"
)

// kvModel is a minimal reference implementation of Consul's key table.
type kvModel map[string]api.KVPair

func (m kvModel) tree(prefix string) (list api.KVPairs) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		if strings.HasPrefix(name, prefix) {
			list = append(list, new(m[name]))
		}
	}
	return list
}

func (m kvModel) allows(o *api.KVTxnOp) bool {
	old, exists := m[o.Key]
	switch o.Verb {
	case api.KVCAS:
		return old.ModifyIndex == o.Index
	case api.KVDeleteCAS:
		return !exists || old.ModifyIndex == o.Index
	case api.KVCheckIndex:
		return exists && old.ModifyIndex == o.Index
	case api.KVLock:
		return old.Session == "" || old.Session == o.Session
	case api.KVUnlock, api.KVCheckSession:
		return old.Session == o.Session
	case api.KVGet:
		return exists
	case api.KVCheckNotExists:
		return !exists
	}
	return true
}

// apply applies an operation that the model allows. before is the model's state before the transaction.
func (m kvModel) apply(o *api.KVTxnOp, before kvModel, index uint64) api.KVPairs {
	old, exists := m[o.Key]
	pair := old
	pair.Key = o.Key
	switch o.Verb {
	case api.KVGet, api.KVGetOrEmpty:
		return api.KVPairs{&pair}
	case api.KVGetTree:
		return m.tree(o.Key)
	case api.KVDelete, api.KVDeleteCAS, api.KVCheckNotExists:
		delete(m, o.Key)
		return nil
	case api.KVDeleteTree:
		maps.DeleteFunc(m, func(name string, _ api.KVPair) bool { return strings.HasPrefix(name, o.Key) })
		return nil
	case api.KVSet, api.KVCAS, api.KVLock, api.KVUnlock:
		pair.Value, pair.Flags = o.Value, o.Flags
		if o.Verb == api.KVLock && old.Session == "" {
			pair.Session, pair.LockIndex = o.Session, old.LockIndex+1
		} else if o.Verb == api.KVUnlock {
			pair.Session = ""
		}
		if !exists || !cmp.Equal(pair, old) {
			pair.CreateIndex, pair.ModifyIndex = index, index
		}
		if first, was := before[o.Key]; was {
			pair.CreateIndex = first.CreateIndex
		}
		m[o.Key] = pair
	}
	pair.Value = nil
	return api.KVPairs{&pair}
}

func randomOperation(rng *rand.Rand, m kvModel, sessions []string) *api.KVTxnOp {
	names := []string{"\x00", "a", "a/b", "a/c", "l", "locks/", "locks/x", "locks0", "values/x", "z"}
	prefixes := []string{"", "a", "a/", "l", "locks.", "locks/", "locks0", "values/"}
	verbs := slices.Concat(writeVerbs, readVerbs, []verb{verbSet, verbSet, verbSet, verbLock, verbLock})
	o := &api.KVTxnOp{
		Verb:    api.KVOp(verbs[rng.IntN(len(verbs))]),
		Key:     names[rng.IntN(len(names))],
		Value:   []byte{byte(rng.IntN(2))},
		Flags:   rng.Uint64N(2),
		Session: sessions[rng.IntN(len(sessions))],
	}
	if o.Index = m[o.Key].ModifyIndex; rng.IntN(8) == 0 {
		o.Index = 1<<64 - 1
	}
	if strings.HasSuffix(string(o.Verb), "-tree") {
		o.Key = prefixes[rng.IntN(len(prefixes))]
	}
	return o
}

func TestTransactionsMatchAModel(t *testing.T) {
	n, m, rng := newNode(t), kvModel{}, rand.New(rand.NewPCG(1, 2))
	sessions := []string{n.createSession(api.SessionEntry{}), n.createSession(api.SessionEntry{Behavior: "delete"})}
	for step := range 1000 {
		var operations api.KVTxnOps
		var results api.KVPairs
		var failed, gotFailed []int
		next, index := maps.Clone(m), uint64(n.Store.Revision()+1)
		for length := rng.IntN(7); len(operations) < length; {
			o := randomOperation(rng, m, sessions)
			if next.allows(o) {
				results = append(results, next.apply(o, m, index)...)
			} else if rng.IntN(4) == 0 {
				failed = append(failed, len(operations))
			} else {
				continue
			}
			operations = append(operations, o)
		}
		if failed == nil {
			m = next
		} else {
			results = nil
		}
		done, response, _, err := n.kv.Txn(operations, nil)
		n.must(err)
		for _, e := range response.Errors {
			gotFailed = append(gotFailed, e.OpIndex)
		}
		for _, r := range results { // a key that is only set and deleted again makes no revision
			now := uint64(n.Store.Revision())
			r.CreateIndex, r.ModifyIndex = min(r.CreateIndex, now), min(r.ModifyIndex, now)
		}
		all, _, err := n.kv.List("", nil)
		n.must(err)
		diff := cmp.Diff(results, append(api.KVPairs(nil), response.Results...)) + cmp.Diff(failed, gotFailed) +
			cmp.Diff(m.tree(""), all)
		if diff != "" || done != (failed == nil) {
			t.Fatalf("step %d, %s: %v\n%s", step, toJSON(operations), done, diff)
		}
	}
}

func TestTheLongestTransactionFitsOneCommand(t *testing.T) {
	n := newNode(t)
	operations := api.KVTxnOps{{Verb: api.KVDeleteTree}}
	for i := range maxTxnOperations - 1 {
		id := n.createSession(api.SessionEntry{})
		operations = append(operations, &api.KVTxnOp{Verb: api.KVLock, Key: fmt.Sprint("k", i), Session: id})
	}
	if done, response, _, err := n.kv.Txn(operations, nil); !done || len(response.Results) != maxTxnOperations-1 {
		t.Errorf("Txn = %+v, %v; want a result for each lock", response, err)
	}
}
