package kv_test

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"

	"paxos/internal/kv"
)

// naiveStore is a simple model of the store. It keeps a complete map of the keys for every revision.
type naiveStore struct {
	past      []map[string]kv.KeyValue // past[i] is revision i+1
	events    []kv.Event               // each with Prev
	compacted kv.Revision
	leases    map[kv.LeaseID]bool
}

func newNaiveStore() *naiveStore {
	return &naiveStore{past: []map[string]kv.KeyValue{{}}, leases: map[kv.LeaseID]bool{}}
}

func (n *naiveStore) revision() kv.Revision { return kv.Revision(len(n.past)) }

func (n *naiveStore) current() map[string]kv.KeyValue { return n.past[len(n.past)-1] }

// draft is a revision that is being made.
type draft struct {
	*naiveStore
	keys   map[string]kv.KeyValue
	events []kv.Event
	fail   string
}

func (n *naiveStore) newDraft() *draft { return &draft{naiveStore: n, keys: maps.Clone(n.current())} }

// commit makes the draft the store's next revision, if it changes anything.
func (d *draft) commit() {
	if len(d.events) > 0 {
		d.naiveStore.past = append(d.past, d.keys)
		d.naiveStore.events = append(d.naiveStore.events, d.events...)
	}
}

func (d *draft) put(key, value string, lease kv.LeaseID) kv.KeyValue {
	k := kv.KeyValue{Key: key, Value: value, Lease: lease, Create: d.revision() + 1, Mod: d.revision() + 1, Version: 1}
	e := kv.Event{Type: kv.PutEvent}
	if old, ok := d.keys[key]; ok {
		k.Create, k.Version = old.Create, old.Version+1
		e.Prev = &old
	}
	d.keys[key], e.KV = k, k
	d.events = append(d.events, e)
	return k
}

func (d *draft) remove(key string) {
	old := d.keys[key]
	delete(d.keys, key)
	d.events = append(d.events, kv.Event{Type: kv.DeleteEvent, KV: kv.KeyValue{Key: key, Mod: d.revision() + 1}, Prev: &old})
}

func spanContains(s kv.Span, key string) bool {
	if s.End == "" {
		return key == s.Key
	}
	return key >= s.Key && (s.End == "\x00" || key < s.End)
}

func keysInSpan(keys map[string]kv.KeyValue, s kv.Span) (list []kv.KeyValue) {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if spanContains(s, key) {
			list = append(list, keys[key])
		}
	}
	return list
}

func (n *naiveStore) read(r kv.Range, now map[string]kv.KeyValue) (kv.RangeResult, string) {
	res := kv.RangeResult{Revision: n.revision()}
	if r.Revision > n.revision() {
		return res, kv.FailFuture
	}
	if r.Revision != 0 {
		if r.Revision < n.compacted {
			return res, kv.FailCompacted
		}
		now = n.past[r.Revision-1]
	}
	res.KVs = keysInSpan(now, r.Span)
	res.Count = len(res.KVs)
	if r.NoCount {
		res.Count = 0
	}
	if r.CountOnly {
		res.KVs = nil
		return res, ""
	}
	if r.Limit > 0 && len(res.KVs) > r.Limit {
		res.KVs, res.More = res.KVs[:r.Limit], true
	}
	if r.KeysOnly {
		for i := range res.KVs {
			res.KVs[i].Value = ""
		}
	}
	return res, ""
}

// txn returns the result without its revision, or the code of the failure.
func (n *naiveStore) txn(t kv.Txn) (res kv.Result, code string) {
	for _, ops := range [][]kv.Op{t.Then, t.Else} {
		if _, conflict := collectWrites(ops); conflict {
			return kv.Result{}, kv.FailDuplicateKey
		}
	}
	d := n.newDraft()
	initial := n.current()
	inner := d.executeTxn(t, initial)
	if d.fail != "" {
		return kv.Result{}, d.fail
	}
	d.commit()
	return kv.Result{Succeeded: inner.Succeeded, Responses: inner.Responses}, ""
}

// executeTxn executes a possibly nested transaction. Conditions see initial, the keys before the outermost transaction.
func (d *draft) executeTxn(t kv.Txn, initial map[string]kv.KeyValue) *kv.TxnResponse {
	res := &kv.TxnResponse{Succeeded: true}
	for _, c := range t.If {
		res.Succeeded = res.Succeeded && compareHolds(c, initial)
	}
	ops := t.Else
	if res.Succeeded {
		ops = t.Then
	}
	for _, o := range ops {
		res.Responses = append(res.Responses, d.executeOp(o, initial))
	}
	return res
}

func compareHolds(c kv.Compare, keys map[string]kv.KeyValue) bool {
	list := keysInSpan(keys, c.Span)
	if len(list) == 0 {
		if c.Target == kv.TargetValue {
			return false
		}
		list = []kv.KeyValue{{}}
	}
	for _, k := range list {
		number := map[kv.Target]uint64{kv.TargetVersion: k.Version, kv.TargetCreate: uint64(k.Create), kv.TargetMod: uint64(k.Mod),
			kv.TargetLease: uint64(k.Lease)}[c.Target]
		less, equal := number < c.Number, number == c.Number
		if c.Target == kv.TargetValue {
			less, equal = k.Value < c.Value, k.Value == c.Value
		}
		if ok := map[kv.Relation]bool{kv.Equal: equal, kv.NotEqual: !equal, kv.Less: less, kv.Greater: !less && !equal}[c.Relation]; !ok {
			return false
		}
	}
	return true
}

func (d *draft) failWith(code string) kv.Response {
	if d.fail == "" {
		d.fail = code
	}
	return kv.Response{}
}

func (d *draft) executeOp(o kv.Op, initial map[string]kv.KeyValue) (res kv.Response) {
	switch {
	case o.Put != nil:
		old, ok := d.keys[o.Put.Key]
		value, lease := o.Put.Value, o.Put.Lease
		if lease != 0 && !d.leases[lease] {
			return d.failWith(kv.FailNoLease)
		}
		if o.Put.KeepValue {
			value = old.Value
		}
		if o.Put.KeepLease {
			lease = old.Lease
		}
		if !ok && (o.Put.KeepValue || o.Put.KeepLease) {
			return d.failWith(kv.FailNoKey)
		}
		if o.Put.Prev && ok {
			res.KVs = []kv.KeyValue{old}
		}
		d.put(o.Put.Key, value, lease)
	case o.Delete != nil:
		list := keysInSpan(d.keys, o.Delete.Span)
		for _, k := range list {
			d.remove(k.Key)
		}
		if res.Count = len(list); o.Delete.Prev {
			res.KVs = list
		}
	case o.Range != nil:
		r, code := d.read(*o.Range, d.keys)
		if code != "" {
			return d.failWith(code)
		}
		res = kv.Response{KVs: r.KVs, Count: r.Count, More: r.More}
	case o.Increment != nil:
		old, ok := d.keys[o.Increment.Key]
		n, number := new(big.Int).SetString(old.Value, 10)
		if !ok {
			n, number = new(big.Int), true
		}
		if !number || !n.IsInt64() {
			return d.failWith(kv.FailNotANumber)
		}
		if n.Add(n, big.NewInt(o.Increment.By)); !n.IsInt64() {
			return d.failWith(kv.FailOverflow)
		}
		res.KVs = []kv.KeyValue{d.put(o.Increment.Key, n.String(), old.Lease)}
	case o.Append != nil:
		old, ok := d.keys[o.Append.Key]
		var list []json.RawMessage
		if ok && (json.Unmarshal([]byte(old.Value), &list) != nil || list == nil) {
			return d.failWith(kv.FailNotAList)
		}
		var texts []string
		for _, item := range append(list, json.RawMessage(o.Append.Item)) {
			texts = append(texts, string(item))
		}
		value := "[" + strings.Join(texts, ",") + "]"
		if o.Append.Limit > 0 && len(value) > o.Append.Limit {
			return d.failWith(kv.FailTooLarge)
		}
		bare := d.put(o.Append.Key, value, old.Lease)
		bare.Value = ""
		res = kv.Response{KVs: []kv.KeyValue{bare}, Count: len(texts), More: true}
	case o.Txn != nil:
		res.Txn = d.executeTxn(*o.Txn, initial)
	}
	return res
}

// modelKeys lists all keys that the random commands use.
var modelKeys = []string{"a", "b", "ba", "c", "d\xff", "e"}

// keyWrites records, for each of modelKeys, whether a list of operations may put or delete it.
type keyWrites struct{ put, deleted map[string]bool }

// collectWrites returns the writes of ops. conflict is true if a key may be put twice, or both put and deleted.
func collectWrites(ops []kv.Op) (all keyWrites, conflict bool) {
	all = keyWrites{map[string]bool{}, map[string]bool{}}
	for _, o := range ops {
		opWrites := keyWrites{map[string]bool{}, map[string]bool{}}
		switch {
		case o.Put != nil:
			opWrites.put[o.Put.Key] = true
		case o.Increment != nil:
			opWrites.put[o.Increment.Key] = true
		case o.Append != nil:
			opWrites.put[o.Append.Key] = true
		case o.Delete != nil:
			for _, key := range modelKeys {
				opWrites.deleted[key] = spanContains(o.Delete.Span, key)
			}
		case o.Txn != nil:
			for _, branch := range [][]kv.Op{o.Txn.Then, o.Txn.Else} {
				inner, conflict := collectWrites(branch)
				if conflict {
					return all, true
				}
				for _, key := range modelKeys {
					opWrites.put[key] = opWrites.put[key] || inner.put[key]
					opWrites.deleted[key] = opWrites.deleted[key] || inner.deleted[key]
				}
			}
		}
		for _, key := range modelKeys {
			if opWrites.put[key] && (all.put[key] || all.deleted[key]) || opWrites.deleted[key] && all.put[key] {
				return all, true
			}
			all.put[key] = all.put[key] || opWrites.put[key]
			all.deleted[key] = all.deleted[key] || opWrites.deleted[key]
		}
	}
	return all, false
}
