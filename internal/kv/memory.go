package kv

import "paxos/internal/base/trees"

// What the parts of a state take on the heap of a 64-bit process, in bytes. A tree's nodes count as half full, as they
// are after keys arrive in order. TestSizesMatchTheHeap compares the sums with the heap.
//
// From paxos.LimitVersion on, these numbers decide which commands are refused. They must be the same at all learners,
// so they are not taken from the runtime, and changing one needs a new cluster version.
const (
	changeHeap     = 80 // a put or deletion and its entry in the history, without key and value
	keyEntryHeap   = 52 // an entry in the tree of keys
	markHeap       = 68 // an entry in the index of old changes (past.go)
	attachmentHeap = 52 // an entry in the tree of leased keys
	locationHeap   = 40 // a value's Location on disk, and the entry by which its pack finds the change
	leaseHeap      = 88 // a lease and its entries in two trees

	// deletionHeap is how much a key grows when it is deleted, until the deletion is compacted.
	deletionHeap = changeHeap + markHeap - keyEntryHeap
)

// allocationSize returns about how many bytes Go's allocator uses for an object of n bytes. It has about eight sizes
// for each power of two, and gives whole pages to large objects.
func allocationSize(n int) int {
	const smallest, largest, page = 16, 32 << 10, 8 << 10
	unit := smallest
	if n > largest {
		unit = page
	}
	for unit < page && 16*unit <= n {
		unit *= 2
	}
	return (n + unit - 1) &^ (unit - 1)
}

// heapBytes returns the bytes that a change takes once it is saved. A deletion shares the key of the change before it.
func (c *change) heapBytes(onDisk bool) int {
	fixed, text := changeHeap, c.Len()
	if onDisk {
		fixed, text = changeHeap+locationHeap, int(c.keySize)
	}
	if c.deleted() {
		return fixed
	}
	return fixed + allocationSize(text)
}

// usage sums the sizes of changes.
type usage struct {
	stored int // the sum of change.size
	heap   int // the sum of change.heapBytes
	values int // the sum of change.valueSize
}

func (u *usage) add(c *change, onDisk bool) {
	*u = usage{u.stored + c.size(), u.heap + c.heapBytes(onDisk), u.values + int(c.valueSize)}
}

func (u *usage) remove(c *change, onDisk bool) {
	*u = usage{u.stored - c.size(), u.heap - c.heapBytes(onDisk), u.values - int(c.valueSize)}
}

// historyHeap returns the bytes of memory that compaction can free.
func (s *store) historyHeap() int { return s.oldUsage.heap + markHeap*trees.Of(s.marks).Len() }

// HistoryBytes returns what History.Bytes bounds: the memory of the history and its values, wherever they are.
func (s *store) HistoryBytes() int {
	if s.onDisk {
		return s.historyHeap() + s.oldUsage.values
	}
	return s.historyHeap()
}

// dataHeap returns the bytes of all keys and leases, and of the history.
func (s *store) dataHeap() int {
	return s.keyUsage.heap + keyEntryHeap*trees.Of(s.keys).Len() + attachmentHeap*trees.Of(s.attached).Len() +
		leaseHeap*trees.Of(s.leases).Len() + s.historyHeap()
}

// chargedBytes returns the bytes that count towards the limit. Deletes are never refused, so each key pays for its
// deletion in advance.
func (s *store) chargedBytes() int {
	if s.onDisk {
		return s.dataHeap() + (deletionHeap+locationHeap)*trees.Of(s.keys).Len()
	}
	return s.dataHeap() + deletionHeap*trees.Of(s.keys).Len()
}

// Sizes estimates how much the state holds.
type Sizes struct {
	Keys            int
	Revisions       uint64 // revisions that can be read, besides the present one
	HistoryBytes    int    // memory that compaction can free
	StateBytes      int    // memory of the whole state
	ChargedBytes    int    // bytes that count towards a Limit: keys, leases, history, and deleting all keys
	StoredBytes     int    // an upper bound for the size of a snapshot
	Sessions        int
	IdempotencyKeys int
	Leases          int
}

// Sizes takes constant time, because each change updates the counts.
func (v *View) Sizes() Sizes {
	table := v.log.Header()
	return Sizes{
		Keys:            trees.Of(v.keys).Len(),
		Revisions:       v.keptRevisions(),
		HistoryBytes:    v.historyHeap(),
		StateBytes:      v.dataHeap() + v.log.HeapBytes(),
		ChargedBytes:    v.chargedBytes(),
		StoredBytes:     v.storedBytes() + v.log.StoredBytes(),
		Sessions:        table.Sessions,
		IdempotencyKeys: table.Keys,
		Leases:          trees.Of(v.leases).Len(),
	}
}

// keptRevisions counts the revisions that can be read, besides the present one. Revisions that an import skipped do not
// count.
func (s *store) keptRevisions() uint64 { return s.gaps.countUsed(max(s.compacted, 1), s.revision) }

// leaseStoredBytes is what a lease counts in storedBytes.
const leaseStoredBytes = 128

// storedBytes estimates the store's part of a snapshot. It decides when one is due, so all releases must agree on it.
func (v *View) storedBytes() int {
	return v.oldUsage.stored + v.keyUsage.stored + leaseStoredBytes*trees.Of(v.leases).Len()
}
