package kv

import (
	"iter"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/paxos"
)

// The values of a large state live in files, the packs, which package internal/disk/packs manages. This file and
// root.go are that package's access to the state. No result may depend on where a value is, because each learner saves
// (writes new values to packs) at its own pace.

// MoveValues makes the state keep its values on disk, permanently, from the next slot on. Only learners propose it. It
// needs paxos.PacksVersion.
type MoveValues struct{}

// Change is one put or deletion of one key. Its methods are Head, Value, Read, Len, Compare, Location, Move and IsHole.
type Change = change

// Head holds all fields of a Change except its value. The Version of a deletion is 0.
type Head struct {
	Key         string
	Create, Mod Revision
	Version     uint64
	Lease       LeaseID
	Sub         uint32 // the position among the changes of the revision; it matters only within the Trail
	Size        uint32 // of the value
	Hash        uint64 // the xxHash64 of the value, or 0 if that is empty
}

// Pack holds values.
type Pack interface {
	// Load returns a value, or "" if it does not have the right bytes. Any goroutine may call it.
	Load(at *Location, size int) string
}

// Location says where a value is stored. A Location is never altered.
type Location struct {
	Pack          Pack
	Hash          uint64 // as in Head
	Offset, Index uint32 // for the use of Pack
}

// NewChange returns a change whose value is at a location.
func NewChange(h *Head, at *Location) *Change {
	c := keyOnly(h.Key)
	c.create, c.mod, c.version, c.lease, c.sub, c.valueSize = h.Create, h.Mod, h.Version, h.Lease, h.Sub, h.Size
	c.Move(at)
	return c
}

// OnDisk reports whether MoveValues has been applied.
func (v *View) OnDisk() bool { return v.onDisk }

// Changes returns all changes that the state keeps, in the order of their method Compare.
func (v *View) Changes() iter.Seq[*Change] { return v.eachChange }

// Trail is the uncompacted history of a View: the changes that watchers can still read, in the order in which they were
// made. Each change has a running number, which wraps around, so the methods compare differences of these numbers.
type Trail struct{ steps trail }

// Trail returns the trail of a frozen state. It does not keep the rest of the state alive.
func (v *View) Trail() *Trail { return &Trail{v.changes} }

// Has reports whether the trail contains c, which must be a change of the same state.
func (t *Trail) Has(c *Change) bool { return t.steps.has(c) }

// Continues reports whether t contains the last change of an earlier trail. Only then do Added and Dropped describe the
// difference between the two states.
func (t *Trail) Continues(earlier *Trail) bool {
	before, now := &earlier.steps, &t.steps
	last := before.end - 1
	return now.first-before.first < uint32(before.length()) && last-now.first < uint32(now.length()) &&
		now.at(last).change == before.at(last).change
}

// Added returns the changes that were made since an earlier trail, each with the change that it replaced, or nil.
func (t *Trail) Added(earlier *Trail) iter.Seq2[*Change, *Change] {
	return t.steps.between(earlier.steps.end, t.steps.end)
}

// Dropped returns the changes that compaction has removed from the trail since an earlier trail, each with the change
// that it replaced, or nil. The state no longer keeps the replaced changes, nor those dropped changes that are
// deletions.
func (t *Trail) Dropped(earlier *Trail) iter.Seq2[*Change, *Change] {
	return earlier.steps.between(earlier.steps.first, t.steps.first)
}

func (t *trail) between(from, to uint32) iter.Seq2[*change, *change] {
	return func(yield func(c, old *change) bool) {
		for place := from; place != to && yield(t.at(place).change, t.at(place).old); place++ {
		}
	}
}

// minChangeBytes is the least that a new change counts towards the next save, in bytes.
const minChangeBytes = 256

// endSlotOnDisk applies a MoveValues of this slot, and adds the slot's bytes to the count that makes the next save due.
// Freed bytes count too, because only a save returns them to the disk.
func (m *Machine) endSlotOnDisk() {
	changed := max(m.slotBytes, m.storedBefore-m.storedBytes())
	if m.hasMoveValues && !m.onDisk && m.Version() >= paxos.PacksVersion {
		m.separateValues()
		changed = m.storedBytes()
	}
	if m.hasMoveValues = false; m.onDisk {
		m.layer.CountIncrement(changed, leaseStoredBytes*trees.Of(m.leases).Len())
	}
}

// separateValues marks the state as being on disk, and rebuilds its trees from new changes, whose keys do not share an
// allocation with their values. A value's memory can then be freed once the value is in a pack. It takes about a second
// for a million changes.
func (v *View) separateValues() {
	old := v.store
	v.store = newStore()
	v.revision, v.compacted, v.gaps, v.onDisk = old.revision, old.compacted, old.gaps, true
	v.leases, v.due, v.lastLease, v.quotaTable = old.leases, old.due, old.lastLease, old.quotaTable
	builder, unchecked := &loader{View: v, changeRecords: trees.Of(old.keys).Len() + old.oldChanges}, &codec.Reader{}
	for source := range old.eachChange {
		c := keyOnly(strings.Clone(source.key())).withValue(source.Value(), source.knownItems())
		c.create, c.mod, c.version, c.lease, c.sub = source.create, source.mod, source.version, source.lease, source.sub
		builder.addChange(unchecked, c, !old.changes.has(source), builder.continuesKey(c))
	}
	_ = builder.endOfHistory() // the changes come from a valid state
}
