package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// ttlGrace is how much longer than its TTL the report of a TTL check stays valid. It is needed because HashiCorp Vault,
// which registers itself as a service, reports just before the deadline.
const ttlGrace = time.Second

// lookup says how to find an instance, one registration of a service. pointer is an index key whose value is the
// instance's key (see keys.go). guess is the probable value of the pointer, or "". A correct guess saves a read.
type lookup struct{ pointer, guess string }

// load returns an instance, or nil, and the caller's node, both from the same state. If there is no instance and no
// guess, it does not read the node.
func (r *Registry) load(ctx context.Context, by Caller, fresh store.Freshness,
	l lookup) (*Instance, nodeRecord, error) {
	for {
		reads := []kv.Op{rangeOf(kv.Span{Key: l.pointer})}
		if l.guess != "" {
			reads = append(reads, rangeOf(kv.Span{Key: publicNodeKey(by.Node.Name)}),
				rangeOf(kv.Span{Key: l.guess}), rangeOf(kv.Prefix(l.guess+"/")))
		}
		found, err := r.Store.Txn(ctx, by.Caller, fresh, kv.Txn{Then: reads})
		var node nodeRecord
		if err == nil && l.guess != "" {
			node = nodeFromResponse(found.Responses[1])
		}
		if err != nil || len(found.Responses[0].KVs) == 0 {
			return nil, node, err
		}
		if key := found.Responses[0].KVs[0].Value; key != l.guess {
			l.guess = key
			continue
		}
		if list := NewTable(keysOf(found.Responses[2:])).Sorted(); len(list) == 1 {
			return list[0], node, nil
		}
		return nil, node, fmt.Errorf("the catalog's key %q points to %q, which is missing or unreadable", l.pointer,
			l.guess)
	}
}

func keysOf(responses []kv.Response) (keys []kv.KeyValue) {
	for _, response := range responses {
		keys = append(keys, response.KVs...)
	}
	return keys
}

func rangeOf(s kv.Span) kv.Op { return kv.Op{Range: &kv.Range{Span: s}} }

// change passes an instance to edit and stores the result, unless edit returns its argument. nil stands for no
// instance. edit is called again if the instance or its node has changed meanwhile. The stored instance gets the
// current copy of its node.
func (r *Registry) change(ctx context.Context, by Caller, l lookup, edit func(*Instance) (*Instance, error)) error {
	return store.RetryConflicts(ctx, func() error {
		old, node, err := r.load(ctx, by, by.fresh, l)
		if err != nil {
			return err
		}
		by.fresh = store.Latest // after a conflict, the newest state is the least likely to conflict again
		updated, err := edit(old)
		if err != nil || updated == old {
			return err
		}
		if updated != nil {
			updated.Node = node.nodeOr(updated.Node)
			if err := updated.validate(); err != nil {
				return serve.Invalid(err, "")
			}
		}
		return r.commit(ctx, by.Caller, old, updated, modIs(publicNodeKey(by.Node.Name), node.mod))
	})
}

// commit replaces the instance old with updated in one transaction, if old is unchanged and the conditions hold. It
// grants the leases that the new instance needs, and revokes the leases that are no longer needed.
func (r *Registry) commit(ctx context.Context, by store.Caller, old, updated *Instance,
	conditions ...kv.Compare) error {
	err := r.grantLeases(ctx, by, updated)
	if err == nil {
		err = r.replace(ctx, by, old, updated, conditions)
	}
	if err == nil {
		r.mirror.wake()
		r.revokeLeases(ctx, by, old, updated)
	} else if !isOutage(err) && ctx.Err() == nil && r.Store.Life.Err() == nil { // it was certainly not applied
		r.revokeLeases(ctx, by, updated, old)
	}
	return err
}

// replace submits the transaction of commit. It also ends the leases that depend on a check that fails or disappears
// with this change (see Dependent). If the transaction's conditions fail, it returns store.ErrConflict, unless the
// cause is that another instance has one of the check ids.
func (r *Registry) replace(ctx context.Context, by store.Caller, old, updated *Instance,
	conditions []kv.Compare) error {
	t := transition(old, updated)
	if len(t.Then) == 0 && by.User == "" {
		return nil
	} else if len(t.Then) == 0 { // a delete that changes nothing, but checks the right to write
		t.Then = []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: Span(old.Name).Key}}}}
	}
	t.If = append(t.If, conditions...)
	t.Then = append(t.Then,
		deleteMarkersOps(cmp.Or(updated, old).Node.Name, old.ownHealthByID(), updated.ownHealthByID())...)
	result, err := r.Store.DoWithRetries(ctx, by, kv.Flat{Txn: t})
	if err != nil {
		return err
	} else if result.Succeeded {
		r.revokeDependents(ctx, result)
		return nil
	}
	for _, existing := range keysOf(result.Responses) {
		for _, id := range updated.checkIDs() {
			if existing.Key == checkPointer(updated.Node.Name, id) && existing.Value != updated.key() {
				return serve.Invalid(fmt.Errorf("field CheckID: another service on node %s has the check %.100q",
					updated.Node.Name, id), "")
			}
		}
	}
	return store.ErrConflict
}

// grantLeases grants a lease for each TTL check that has a result but no lease yet. The result expires with the lease.
func (r *Registry) grantLeases(ctx context.Context, by store.Caller, i *Instance) error {
	for at := 0; i != nil && at < len(i.Checks); at++ {
		if ttl, result := i.Checks[at].TTL, &i.Results[at]; ttl != 0 && result.Reported != "" && result.lease == 0 {
			result.lease = store.NewLeaseID()
			grant := kv.Grant{ID: result.lease, TTL: paxos.LogTime((ttl + ttlGrace).Milliseconds())}
			if _, err := r.Store.DoWithRetries(ctx, by, grant); err != nil {
				return err
			}
		}
	}
	return nil
}

// revokeLeases revokes the leases of TTL checks that the instance former has, but the instance kept does not.
func (r *Registry) revokeLeases(ctx context.Context, by store.Caller, former, kept *Instance) {
	for at := 0; former != nil && at < len(former.Checks); at++ {
		lease := former.Results[at].lease
		if former.Checks[at].TTL != 0 && lease != 0 &&
			(kept == nil || !slices.ContainsFunc(kept.Results, func(r Result) bool { return r.lease == lease })) {
			_, _ = r.Store.DoWithRetries(ctx, by, kv.Revoke{ID: lease}) // if this fails, the lease expires
		}
	}
}

// record is the content of a key. The zero value is a key that must not exist.
type record struct {
	value string
	lease kv.LeaseID
}

// records returns all keys of an instance.
func (i *Instance) records() map[string]record {
	if i == nil {
		return nil
	}
	key := i.key()
	all := map[string]record{key: {encode(i.Definition), i.Lease}, servicePointer(i.Node.Name, i.ID): {key, i.Lease}}
	for at, c := range i.Checks {
		var result record
		if i.Results[at].Reported != "" {
			if result = (record{encode(i.Results[at]), i.Lease}); c.TTL != 0 {
				result.lease = i.Results[at].lease
			}
		}
		all[resultKey(key, c.ID)] = result
	}
	for _, id := range i.checkIDs() {
		all[checkPointer(i.Node.Name, id)] = record{key, i.Lease}
	}
	return all
}

func encode(v any) string {
	b, _ := json.Marshal(v) // v is always a struct of numbers and strings
	return string(b)
}

// transition returns the transaction that replaces the instance old with updated. It writes in key order, so that a
// watcher gets a definition before its results. If its conditions fail, it reads the pointers that it would have added.
func transition(old, updated *Instance) (t kv.Txn) {
	if old != nil {
		t.If = append(t.If, modIs(old.key(), old.Mod))
		for at, c := range old.Checks {
			t.If = append(t.If, modIs(resultKey(old.key(), c.ID), old.Results[at].mod))
		}
	}
	before, changes := old.records(), map[string]record{}
	for key := range before {
		changes[key] = record{}
	}
	maps.Copy(changes, updated.records())
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		prev, had := before[key]
		switch next := changes[key]; {
		case had && next == prev:
		case next == record{}:
			t.Then = append(t.Then, kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}})
		default:
			t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: key, Value: next.value, Lease: next.lease}})
		}
		if kind, _, _ := kv.AnnotationOf(key); kind == kv.Public && !had {
			t.If, t.Else = append(t.If, modIs(key, 0)), append(t.Else, rangeOf(kv.Span{Key: key}))
		}
	}
	return t
}

// modIs returns the condition that a key was last changed at revision mod. A mod of 0 requires the key to be absent.
func modIs(key string, mod kv.Revision) kv.Compare {
	return kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetMod, Relation: kv.Equal, Number: uint64(mod)}
}
