package consul

import (
	"strings"

	"paxos/kv"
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
	return list
}

// writes are the operations that bring the store to the state of a draft that was played.
func (d *draft) writes() (list []kv.Op) {
	for _, prefix := range d.deleted {
		for _, names := range d.piecesOf(prefix) {
			keys := kv.FlatSpan(names)
			list = append(list, deleteOf(keys), deleteOf(kv.Lasting.Span(keys)), deleteOf(kv.Leased.Span(keys)))
		}
	}
	for _, name := range d.names {
		if k := d.keys[name]; k.changed {
			list = k.appendWrites(list)
		}
	}
	return list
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
