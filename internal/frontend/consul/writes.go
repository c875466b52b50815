package consul

import (
	"strings"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// A draft is an in-memory copy of the keys that a Consul transaction touches, on which its operations were simulated.
// This file turns it into one transaction of the store. A Consul key is stored as up to three keys: the key itself, a
// kv.Lasting annotation with its flags and its lock's holder (the extras), and a kv.Leased annotation, the guard, which
// enforces the lock delay. A tree is all keys with one prefix.

// conditions returns the comparisons that hold as long as simulating the draft again would produce the same writes.
// They omit the value of a key that is only overwritten, so plain PUTs of one key do not conflict with each other. They
// also require that the draft's sessions still exist, and that the lock delays in its deleted trees are unchanged.
func (d *draft) conditions() (list []kv.Compare) {
	equal := func(s kv.Span, target kv.Target, n uint64) {
		list = append(list, kv.Compare{Span: s, Target: target, Relation: kv.Equal, Number: n})
	}
	for _, name := range d.names {
		k, key := d.keys[name], keySpan(name)
		if k.isReadDependency {
			equal(key, kv.TargetMod, uint64(k.key.Mod))
		} else {
			equal(key, kv.TargetCreate, uint64(k.key.Create))
			equal(key, kv.TargetLease, uint64(k.key.Lease))
		}
		equal(kv.Lasting.Span(key), kv.TargetMod, uint64(k.annotation.Mod))
		equal(kv.Leased.Span(key), kv.TargetMod, uint64(k.guard.Mod))
	}
	for _, id := range d.sessionIDs {
		equal(sessionSpan(id), kv.TargetLease, uint64(leaseOf(id)))
	}
	return append(list, d.delays...)
}

// writes returns the operations that bring the store to the draft's state after simulate.
func (d *draft) writes() (list []kv.Op) {
	for _, prefix := range d.deletedPrefixes {
		for _, names := range d.splitTreeDelete(prefix) {
			keys := kv.FlatSpan(names)
			list = append(list, deleteOp(keys), deleteOp(kv.Lasting.Span(keys)))
			list = append(list, d.deleteGuards(kv.Leased.Span(keys))...)
		}
	}
	for _, name := range d.names {
		if k := d.keys[name]; k.changed {
			list = k.appendWrites(list)
		}
	}
	return list
}

// permissionCheck returns an operation that changes nothing, but needs the same rights as the draft's writes. Without
// it, anybody who may read could send a write that happens to change nothing. If writesApplied is set, the operation
// omits the keys that the real writes cover. It returns nil if there is nothing to check.
func (d *draft) permissionCheck(caller store.Caller, writesApplied bool) []kv.Op {
	var writes []kv.Op
	for _, o := range d.operations {
		switch {
		case caller.User == "" || !o.isWrite():
		case o.isTree():
			if !writesApplied {
				writes = append(writes, deleteOp(treeSpan(o.Key)))
			}
		case !writesApplied || !d.keys[o.Key].changed:
			writes = append(writes, deleteOp(keySpan(o.Key)))
		}
	}
	for _, id := range d.sessionIDs {
		if caller.User != "" && d.sessions[id] != nil { // only its owner may lock with a session
			writes = append(writes, kv.Op{Put: &kv.Put{Key: sessionSpan(id).Key, Lease: leaseOf(id)}})
		}
	}
	if writes == nil {
		return nil
	}
	// The store checks the rights of both branches, and this condition never holds.
	never := kv.Compare{Span: sessionSpan(""), Target: kv.TargetVersion, Relation: kv.Less}
	return []kv.Op{{Txn: &kv.Txn{If: []kv.Compare{never}, Then: writes}}}
}

// splitTreeDelete returns the spans of names that delete a tree. One command must not put a key and delete a span that
// contains it, so the spans skip the keys that the transaction sets afterwards.
func (d *draft) splitTreeDelete(prefix string) (list []kv.Span) {
	rest := kv.Prefix(prefix)
	for _, name := range d.names {
		if !strings.HasPrefix(name, prefix) || !d.keys[name].exists() {
			continue
		}
		if rest.Key < name {
			list = append(list, kv.Span{Key: rest.Key, End: name})
		}
		rest.Key = name + "\x00"
	}
	return append(list, rest)
}

func deleteOp(s kv.Span) kv.Op { return kv.Op{Delete: &kv.Delete{Span: s}} }

// putOp returns a put of a key. It uses KeepLease if the lease is unchanged, which needs no right to the other keys of
// that lease.
func putOp(s kv.Span, old *kv.KeyValue, value string, lease kv.LeaseID) kv.Op {
	if lease != 0 && lease == old.Lease {
		return kv.Op{Put: &kv.Put{Key: s.Key, Value: value, KeepLease: true}}
	}
	return kv.Op{Put: &kv.Put{Key: s.Key, Value: value, Lease: lease}}
}

// appendWrites appends the operations that store a changed Consul key: the key itself, and its annotation and its guard
// if they have changed.
func (k *draftKey) appendWrites(list []kv.Op) []kv.Op {
	key := keySpan(k.Key)
	if k.exists() {
		list = append(list, putOp(key, &k.key, string(k.Value), k.lease))
	} else {
		list = append(list, deleteOp(key))
	}
	switch x := k.extras(); {
	case x == extras{} && k.annotation.Create != 0:
		list = append(list, deleteOp(kv.Lasting.Span(key)))
	case x != k.before.extras():
		list = append(list, putOp(kv.Lasting.Span(key), &k.annotation, toJSON(x), leaseOf(x.Session)))
	}
	switch {
	case k.guardLease == k.guard.Lease:
	case k.guardLease == 0:
		list = append(list, deleteOp(kv.Leased.Span(key)))
	default:
		list = append(list, putOp(kv.Leased.Span(key), &k.guard, "", k.guardLease))
	}
	return list
}
