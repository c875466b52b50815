package kv

import (
	"fmt"
	"slices"

	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// View is the state after some slot. It is immutable, so any goroutine may read it while the Machine applies more
// slots. The only exception is the View that a Machine embeds.
type View struct {
	log rsm.State // sessions, members, version and log time
	store
	learnerLimits
	users   *Users
	authors authors
	// ancestors is set only in the first state of a cluster (ancestors.go). Views share the list.
	ancestors []paxos.ClusterID
}

func newView() View {
	return View{log: rsm.NewState(), store: newStore(), users: newUsers()}
}

// freeze returns an immutable copy of v.
func (v *View) freeze() *View {
	f := *v
	f.store, f.log = v.store.freeze(), v.log.Freeze()
	return &f
}

// thaw returns a writable copy of v. It does not write to v, so others may thaw or read v at the same time. A
// copy-on-write copy of a tree writes to the original's top-level struct, so thaw first copies that struct with
// trees.Head.
func (v *View) thaw() View {
	t := *v
	t.keys, t.marks = trees.Head(v.keys), trees.Head(v.marks)
	t.leases, t.due, t.attached = trees.Head(v.leases), trees.Head(v.due), trees.Head(v.attached)
	t.store, t.log = t.store.freeze(), v.log.Thaw()
	t.changes.thaw()
	t.authors = slices.Clip(v.authors)
	return t
}

// Applied returns the applied watermark: every slot below it is applied.
func (v *View) Applied() paxos.Slot { return v.log.Applied() }

// Time returns the time of the log, in milliseconds.
func (v *View) Time() paxos.LogTime { return v.log.Time() }

// Version returns the cluster's version, which decides the formats that may be used.
func (v *View) Version() paxos.Number { return v.log.Version() }

// IsComparable reports whether every learner has this same state after its slot, whatever its options are, so that
// learners may compare their states. See rsm.State.IsComparable.
func (v *View) IsComparable() bool { return v.log.IsComparable() }

// StoredBytes returns about the size of the keys and their history in a snapshot.
func (v *View) StoredBytes() int { return v.storedBytes() }

// Empty reports whether nothing was ever stored.
func (v *View) Empty() bool { return v.revision == 1 }

// Users returns the users and roles.
func (v *View) Users() *Users { return v.users }

// Revision returns the store's revision, which is 1 before the first write.
func (v *View) Revision() Revision { return v.revision }

// Compacted returns the revision below which the history is gone, or 0 if nothing is compacted.
func (v *View) Compacted() Revision { return v.compacted }

func failure(code, format string, args ...any) *Failure {
	return &Failure{Code: code, Detail: fmt.Sprintf(format, args...)}
}
