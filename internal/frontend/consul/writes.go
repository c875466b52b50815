package consul

import (
	"strings"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// conditions hold while playing the draft again would write the same. They leave out the value of a key that is only
// overwritten, so plain PUTs of one key do not conflict with each other.
func (d *draft) conditions() (list []kv.Compare) {
	equal := func(s kv.Span, target kv.Target, n uint64) {
		list = append(list, kv.Compare{Span: s, Target: target, Relation: kv.Equal, Number: n})
	}
	for _, name := range d.names {
		k, key := d.keys[name], keySpan(name)
		if k.observed {
			equal(key, kv.TargetMod, uint64(k.key.Mod))
		} else {
			equal(key, kv.TargetCreate, uint64(k.key.Create))
			equal(key, kv.TargetLease, uint64(k.key.Lease))
		}
		equal(kv.Lasting.Span(key), kv.TargetMod, uint64(k.annotation.Mod))
		equal(kv.Leased.Span(key), kv.TargetMod, uint64(k.guard.Mod))
	}
	for _, id := range d.ids {
		equal(sessionSpan(id), kv.TargetLease, uint64(leaseOf(id)))
	}
	return append(list, d.delays...)
}

// writes are the operations that bring the store to the state of a draft that was played.
func (d *draft) writes() (list []kv.Op) {
	for _, prefix := range d.deleted {
		for _, names := range d.piecesOf(prefix) {
			keys := kv.FlatSpan(names)
			list = append(list, deleteOf(keys), deleteOf(kv.Lasting.Span(keys)))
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

// rightsProbe returns an operation that changes nothing, and needs the rights of the draft's writes. Without it, a
// write that would change nothing would be allowed to everybody who may read. If the changed keys are written too, it
// leaves them out. It returns nil if there is nothing to check.
func (d *draft) rightsProbe(by store.Caller, written bool) []kv.Op {
	var needs []kv.Op
	for _, o := range d.operations {
		switch {
		case by.User == "" || !o.isWrite():
		case o.isTree():
			if !written {
				needs = append(needs, deleteOf(treeSpan(o.Key)))
			}
		case !written || !d.keys[o.Key].changed:
			needs = append(needs, deleteOf(keySpan(o.Key)))
		}
	}
	for _, id := range d.ids {
		if by.User != "" && d.sessions[id] != nil { // only its owner may lock with a session
			needs = append(needs, kv.Op{Put: &kv.Put{Key: sessionSpan(id).Key, Lease: leaseOf(id)}})
		}
	}
	if needs == nil {
		return nil
	}
	// The store checks the rights of both branches, and this condition never holds.
	never := kv.Compare{Span: sessionSpan(""), Target: kv.TargetVersion, Relation: kv.Less}
	return []kv.Op{{Txn: &kv.Txn{If: []kv.Compare{never}, Then: needs}}}
}

// piecesOf gives the spans of names by which a tree is deleted. One command must not put a key and delete a span that
// has it, so the pieces leave out the keys that are set afterwards.
func (d *draft) piecesOf(prefix string) (list []kv.Span) {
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

func deleteOf(s kv.Span) kv.Op { return kv.Op{Delete: &kv.Delete{Span: s}} }

// putOf replaces a key. Keeping its lease needs no right to the other keys of that lease.
func putOf(s kv.Span, old *kv.KeyValue, value string, lease kv.LeaseID) kv.Op {
	if lease != 0 && lease == old.Lease {
		return kv.Op{Put: &kv.Put{Key: s.Key, Value: value, KeepLease: true}}
	}
	return kv.Op{Put: &kv.Put{Key: s.Key, Value: value, Lease: lease}}
}

func (k *draftKey) appendWrites(list []kv.Op) []kv.Op {
	key := keySpan(k.Key)
	if k.exists() {
		list = append(list, putOf(key, &k.key, string(k.Value), k.lease))
	} else {
		list = append(list, deleteOf(key))
	}
	switch x := k.extras(); {
	case x == extras{} && k.annotation.Create != 0:
		list = append(list, deleteOf(kv.Lasting.Span(key)))
	case x != k.before.extras():
		list = append(list, putOf(kv.Lasting.Span(key), &k.annotation, encode(x), leaseOf(x.Session)))
	}
	switch {
	case k.guardLease == k.guard.Lease:
	case k.guardLease == 0:
		list = append(list, deleteOf(kv.Leased.Span(key)))
	default:
		list = append(list, putOf(kv.Leased.Span(key), &k.guard, "", k.guardLease))
	}
	return list
}
