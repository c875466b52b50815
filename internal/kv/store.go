package kv

import "paxos/internal/base/trees"

// store holds the keys and their history. Its trees are copied in O(1).
//
// A change is one put or deletion of one key. No command changes a key twice (see checkDuplicateKeys), so a key and a
// revision identify one change. A step is an entry of the history: a change, and the change that it replaced.
type store struct {
	revision  Revision
	compacted Revision
	sub       uint32 // counts the changes of the running command; 0 between commands
	gaps      gaps   // the revisions that were skipped for an import (skip.go)

	keys    trees.Tree[keyEntry]  // the existing keys
	changes trail                 // the history, in the order in which watchers read it
	marks   trees.Tree[markEntry] // indexes some old changes; reads of old revisions start there (past.go)

	leaseTable
	quotaTable

	values     int   // how many keys belong to the append-only log of values (values.go)
	keyUsage   usage // of the changes in keys
	oldChanges int   // the number of replaced changes and deletions
	oldUsage   usage // of the changes that oldChanges counts

	onDisk    bool // see MoveValues
	slotBytes int  // the size of this slot's changes, each at least minChangeBytes
}

func newStore() store {
	return store{
		revision:   1,
		keys:       trees.New(keyEntry.before),
		marks:      trees.New(markEntry.before),
		leaseTable: newLeaseTable(),
	}
}

func newTree[T any](compare func(a, b T) int) trees.Tree[T] {
	return trees.New(func(a, b T) bool { return compare(a, b) < 0 })
}

// freeze returns a copy that later changes of the store do not affect.
func (s *store) freeze() store {
	s.quotaTable.isShared = true
	f := *s
	f.keys, f.marks, f.changes = trees.Copy(s.keys), trees.Copy(s.marks), s.changes.freeze()
	f.leaseTable = s.leaseTable.freeze()
	return f
}

func (s *store) get(key string) *change {
	p, _ := trees.Of(s.keys).Get(keyPivot(key))
	return p.change
}

// put makes c the current change of its key, in the running command's revision. c needs only a key and a value; put
// sets its other fields. It returns the replaced change, or nil if the key is new.
func (s *store) put(c *change, lease LeaseID) (old *change) {
	next := s.revision + 1
	c.create, c.mod, c.version, c.lease = next, next, 1, lease
	was, had := trees.Of(s.keys).Set(keyEntryOf(c))
	if old = was.change; had {
		c.create, c.version = old.create, old.version+1
		s.moveToHistory(old)
	} else if isValue(c.key()) {
		s.values++
	}
	if lease != 0 {
		s.attach(lease, c.key())
	}
	s.addStep(c, old)
	s.keyUsage.add(c, s.onDisk)
	return old
}

// addStep appends c, which replaces old, to the history.
func (s *store) addStep(c, old *change) {
	c.sub = s.sub
	s.sub++
	s.slotBytes += max(c.size(), minChangeBytes)
	s.changes.add(c, old)
}

// undo reverts all changes of the running command.
func (s *store) undo() {
	for ; s.sub > 0; s.sub-- {
		last := s.changes.pop()
		c, old := last.change, last.old
		s.slotBytes -= max(c.size(), minChangeBytes)
		if c.deleted() {
			s.removeFromHistory(c)
		} else {
			s.keyUsage.remove(c, s.onDisk)
			trees.Of(s.keys).Delete(keyEntryOf(c))
			if c.lease != 0 {
				s.detach(c.lease, c.key())
			}
		}
		if old != nil {
			s.removeFromHistory(old)
			trees.Of(s.keys).Set(keyEntryOf(old))
			s.keyUsage.add(old, s.onDisk)
			if old.lease != 0 {
				s.attach(old.lease, old.key())
			}
		}
		if isValue(c.key()) {
			if c.deleted() {
				s.values++
			} else if old == nil {
				s.values--
			}
		}
	}
	s.dropEmptyLeases()
}

// moveToHistory moves a replaced change to the history.
func (s *store) moveToHistory(c *change) {
	s.keyUsage.remove(c, s.onDisk)
	if c.lease != 0 {
		s.detach(c.lease, c.key())
	}
	s.addToHistory(c)
}

// addToHistory accounts for an old change or a deletion, and indexes it if it is a mark (see past.go).
func (s *store) addToHistory(c *change) {
	s.oldChanges++
	s.oldUsage.add(c, s.onDisk)
	if c.isMark() {
		trees.Of(s.marks).Set(markEntryOf(c))
	}
}

func (s *store) removeFromHistory(c *change) {
	s.oldChanges--
	s.oldUsage.remove(c, s.onDisk)
	if c.isMark() {
		trees.Of(s.marks).Delete(markEntryOf(c))
	}
}

// endRevision ends a command. If the command changed keys, its changes become the next revision.
func (s *store) endRevision() {
	s.dropEmptyLeases()
	if s.sub > 0 {
		s.revision++
		s.sub = 0
	}
}

// sweep drops at most n steps below the compacted revision from the history, and frees the changes that no read can see
// any more. Its progress depends only on the history, so equal logs leave equal states.
func (s *store) sweep(n int) {
	swept := 0
	for ; swept < min(n, s.changes.length()); swept++ {
		first := s.changes.at(s.changes.first + uint32(swept))
		if first.mod >= s.compacted {
			break
		}
		if s.HasQuotas() {
			s.unchargeHistory(first)
		}
		if first.old != nil {
			s.removeFromHistory(first.old)
		}
		if first.deleted() {
			s.removeFromHistory(first.change)
		}
	}
	s.changes.drop(swept)
	s.dropCompactedGaps()
}

// needsSweep reports whether compacted steps remain to be swept.
func (s *store) needsSweep() bool {
	return s.changes.length() > 0 && s.changes.at(s.changes.first).mod < s.compacted
}

// has reports whether the span contains the key.
func (s Span) has(key string) bool {
	if s.End == "" {
		return key == s.Key
	}
	return key >= s.Key && !s.endsBefore(key)
}

// endsBefore reports whether the span ends before a key, which must be at or above the span's Key.
func (s Span) endsBefore(key string) bool {
	switch s.End {
	case "":
		return key != s.Key
	case "\x00":
		return false
	}
	return key >= s.End
}

// each visits the existing keys of a span, in order.
func (s *store) each(span Span, f func(*change) bool) {
	s.eachEntry(span, func(p keyEntry) bool { return f(p.change) })
}

// count returns the number of keys in a span, without visiting them.
func (s *store) count(span Span) int {
	switch span.End {
	case "":
		if s.get(span.Key) == nil {
			return 0
		}
		return 1
	case "\x00":
		return trees.Of(s.keys).Len() - s.rank(span.Key)
	}
	return max(0, s.rank(span.End)-s.rank(span.Key))
}

// rank returns the number of keys below key.
func (s *store) rank(key string) int {
	low, high := 0, trees.Of(s.keys).Len()
	for low < high {
		middle := int(uint(low+high) >> 1)
		if at, _ := trees.Of(s.keys).GetAt(middle); at.key() < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}
