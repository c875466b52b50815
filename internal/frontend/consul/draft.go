package consul

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"paxos/internal/kv"
)

// A draft is an in-memory copy of the part of the store that a Consul transaction touches. The operations are simulated
// on it in order, and each sees the effects of the earlier ones. Only the final state of each key is written to the
// store. A tree is all keys with one prefix.
//
// A Consul key is stored as up to three keys (see entry.go): the key itself, an annotation with its flags and its
// lock's holder, and a guard. The guard blocks the lock for a while after the holder's session has expired (Consul's
// lock delay). An index is Consul's name for a revision.
type draft struct {
	operations      []operation
	names           []string // the names of the keys, sorted
	keys            map[string]*draftKey
	sessionIDs      []string            // the sessions named by lock operations
	sessions        map[string]*session // the sessions in sessionIDs; nil if missing
	deletedPrefixes []string
	delays          []kv.Compare // the running lock delays in the deleted trees; see findDelays
	// revision is the index of the transaction's writes. It is MaxUint64 until the store has reported the real one.
	revision index
}

// draftKey is one key of a draft.
type draftKey struct {
	key, annotation, guard kv.KeyValue // as they were read; zero if missing
	before                 keyState
	keyState
	changed bool
	// isReadDependency says that an operation depends on the value or the ModifyIndex that was read. The draft's writes
	// are then conditional on that ModifyIndex (see conditions).
	isReadDependency bool
}

// keyState is a key as Consul shows it, and the leases with which it is stored.
type keyState struct {
	entry
	lease      kv.LeaseID // the lease of the key itself
	guardLease kv.LeaseID // 0 for no guard
}

func newDraft(operations []operation) *draft {
	d := &draft{
		operations: operations,
		keys:       map[string]*draftKey{},
		sessions:   map[string]*session{},
		revision:   math.MaxUint64,
	}
	for _, o := range operations {
		if !o.isTree() {
			d.keys[o.Key] = &draftKey{}
		}
		if o.Verb == verbLock && isSessionID(o.Session) && !slices.Contains(d.sessionIDs, o.Session) {
			d.sessionIDs = append(d.sessionIDs, o.Session)
		}
	}
	d.names = slices.Sorted(maps.Keys(d.keys))
	return d
}

// keyRanges returns the reads of the draft's keys and sessions. Pass their responses to load.
func (d *draft) keyRanges() (list []kv.Op) {
	for _, name := range d.names {
		key := keySpan(name)
		list = append(list, rangeOp(key), rangeOp(kv.Lasting.Span(key)), rangeOp(kv.Leased.Span(key)))
	}
	for _, id := range d.sessionIDs {
		list = append(list, rangeOp(sessionSpan(id)))
	}
	return list
}

// treeRanges returns the reads for the get-tree operations. Pass their responses to simulate.
func (d *draft) treeRanges() (list []kv.Op) {
	for _, o := range d.operations {
		if o.Verb == verbGetTree {
			list = append(list, entryRanges(treeSpan(o.Key))...)
		}
	}
	return list
}

// load fills the draft from the responses to keyRanges, and returns the remaining responses.
func (d *draft) load(responses []kv.Response) (rest []kv.Response, err error) {
	for _, name := range d.names {
		k := d.keys[name]
		k.key, k.annotation, k.guard = onlyKey(responses[0]), onlyKey(responses[1]), onlyKey(responses[2])
		responses = responses[3:]
		k.before = keyState{lease: k.key.Lease, guardLease: k.guard.Lease}
		if k.before.entry, err = entryOf(name, &k.key, &k.annotation); err != nil {
			return nil, err
		}
		if k.annotation.Lease != 0 && k.before.Session == "" {
			k.before.guardLease = 0 // the session is alive, but another API has deleted its key
		}
	}
	for i, id := range d.sessionIDs {
		if d.sessions[id], err = onlySession(responses[i]); err != nil {
			return nil, err
		}
	}
	return responses[len(d.sessionIDs):], nil
}

// simulate runs all operations, starting from the state that was loaded. trees are the responses to treeRanges.
func (d *draft) simulate(trees []kv.Response) (out txnOutcome, _ error) {
	d.deletedPrefixes = nil
	for _, k := range d.keys {
		k.keyState, k.changed = k.before, false
	}
	for i := range d.operations {
		switch o := &d.operations[i]; o.Verb {
		case verbGetTree:
			stored, err := entriesOf(trees)
			if err != nil {
				return txnOutcome{}, err
			}
			out.results, trees = append(out.results, d.tree(o.Key, stored)...), trees[2:]
		case verbDeleteTree:
			d.deleteTree(o.Key)
		default:
			k := d.keys[o.Key]
			if why := d.failureReason(k, o); why != "" {
				noSession := o.Verb == verbLock && d.sessions[o.Session] == nil
				out.failures = append(out.failures, failure{i, why, noSession})
			} else if result, has := d.apply(k, o); has {
				out.results = append(out.results, result)
			}
		}
	}
	return out, nil
}

// tree returns the entries with a prefix: the stored entries, with the draft's changes applied.
func (d *draft) tree(prefix string, stored []entry) []entry {
	list := slices.DeleteFunc(stored, func(e entry) bool { return d.keys[e.Key] != nil || d.isDeleted(e.Key) })
	for _, name := range d.names {
		if k := d.keys[name]; strings.HasPrefix(name, prefix) {
			if k.isReadDependency = k.isReadDependency || !k.changed; k.exists() {
				list = append(list, k.entry)
			}
		}
	}
	slices.SortFunc(list, func(a, b entry) int { return strings.Compare(a.Key, b.Key) })
	return list
}

func (d *draft) isDeleted(name string) bool {
	return slices.ContainsFunc(d.deletedPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// deleteTree deletes the keys with a prefix. No entry of d.deletedPrefixes is ever a prefix of another.
func (d *draft) deleteTree(prefix string) {
	inTree := func(name string) bool { return strings.HasPrefix(name, prefix) }
	if !d.isDeleted(prefix) {
		d.deletedPrefixes = append(slices.DeleteFunc(d.deletedPrefixes, inTree), prefix)
	}
	for name, k := range d.keys {
		if inTree(name) {
			k.remove()
		}
	}
}

// failureReason returns why an operation on one key fails, or "" if it succeeds. Programs look for parts of these
// texts.
func (d *draft) failureReason(k *draftKey, o *operation) string {
	k.isReadDependency = k.isReadDependency || o.Verb != verbSet && o.Verb != verbDelete
	needsKey := o.Verb == verbGet || o.Verb == verbCheckIndex || o.Verb == verbCheckSession
	needsIndex := o.Verb == verbCAS || o.Verb == verbCheckIndex || o.Verb == verbDeleteCAS && k.exists()
	switch {
	case o.lacksSession():
		return "missing session: use the ID that PUT /v1/session/create returned"
	case needsKey && !k.exists():
		return fmt.Sprintf("key %q doesn't exist", o.Key)
	case o.Verb == verbCheckNotExists && k.exists():
		return fmt.Sprintf("key %q exists", o.Key)
	case needsIndex && (k.ModifyIndex != o.Index || k.changed && k.exists()): // no caller knows the new index
		return fmt.Sprintf("%s of key %q failed, index is stale", o.Verb, o.Key)
	case (o.Verb == verbUnlock || o.Verb == verbCheckSession) && k.Session != o.Session:
		return fmt.Sprintf("%s of key %q failed, lock isn't held by session %.40q", o.Verb, o.Key, o.Session)
	case o.Verb != verbLock:
		return ""
	case d.sessions[o.Session] == nil:
		return fmt.Sprintf("invalid session %.40q: it has ended, or never existed", o.Session)
	case k.Session != "" && k.Session != o.Session:
		return fmt.Sprintf("lock of key %q failed, lock is already held", o.Key)
	case k.Session == "" && k.guardLease != 0:
		return fmt.Sprintf("lock of key %q failed due to lock delay", o.Key)
	}
	return ""
}

// apply applies an operation on one key that has passed failureReason, and returns its result if it has one.
func (d *draft) apply(k *draftKey, o *operation) (result entry, has bool) {
	switch o.Verb {
	case verbGet, verbGetOrEmpty:
		return k.entry, true
	case verbCheckNotExists:
		return entry{}, false
	case verbDelete, verbDeleteCAS:
		k.remove()
		return entry{}, false
	case verbSet, verbCAS, verbLock, verbUnlock:
		d.set(k, o)
	}
	result = k.entry
	result.Value = ""
	return result, true
}

// set applies a set, cas, lock or unlock to a key. If that would change nothing, the key is not written, and the result
// then depends on what was read.
func (d *draft) set(k *draftKey, o *operation) {
	next := k.keyState
	next.Value, next.Flags = entryValue(o.Value), o.Flags
	switch {
	case o.Verb == verbLock && k.Session == "":
		holder := d.sessions[o.Session]
		next.Session, next.LockIndex, next.guardLease = o.Session, k.LockIndex+1, holder.delayLease()
		if holder.Behavior == behaviorDelete {
			next.lease = leaseOf(o.Session)
		}
	case o.Verb == verbUnlock:
		next.Session, next.guardLease = "", 0
		if next.lease == leaseOf(o.Session) {
			next.lease = 0
		}
	}
	if k.exists() && next == k.keyState {
		k.isReadDependency = true
		return
	}
	// One command cannot delete a key and put it, so a key that is set again keeps its CreateIndex.
	next.CreateIndex, next.ModifyIndex = cmp.Or(k.before.CreateIndex, d.revision), d.revision
	k.keyState, k.changed = next, true
}

// remove deletes a key and its lock. A lock delay that is running after its holder's end continues.
func (k *draftKey) remove() {
	if !k.exists() {
		return
	}
	if k.Session != "" {
		k.guardLease = 0
	}
	k.keyState, k.changed = keyState{entry: entry{Key: k.Key}, guardLease: k.guardLease}, true
}
