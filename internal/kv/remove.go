package kv

import (
	"slices"

	"github.com/tidwall/btree"

	"paxos/internal/base/trees"
)

// One command may delete a million keys, and all other commands wait for it. Cache misses cause most of the cost. So
// this file reads only a key's tree entry and its change (the record of its last put), and avoids the key's text and
// its value.
//
// Each deletion is recorded in the history, and as a mark: an entry in the tree that indexes old changes by key and
// revision (past.go).

// eachEntry visits the existing keys of a span, in order.
func (s *store) eachEntry(span Span, f func(keyEntry) bool) {
	if span.End == "" {
		if p, ok := trees.Of(s.keys).Get(keyPivot(span.Key)); ok {
			f(p)
		}
		return
	}
	end, endless := keyPivot(span.End), span.End == "\x00"
	trees.Of(s.keys).Ascend(keyPivot(span.Key), func(p keyEntry) bool { return (endless || p.before(end)) && f(p) })
}

// bulkThreshold is the number of keys from which a deletion spends a few extra searches to work in bulk.
const bulkThreshold = 1024

// appendEntry appends a key of span to list. When the list reaches bulkThreshold, it grows once to hold the whole span.
func (s *store) appendEntry(list []keyEntry, p keyEntry, span Span) []keyEntry {
	if len(list) == bulkThreshold {
		list = slices.Grow(list, s.count(span)-len(list))
	}
	return append(list, p)
}

// remove deletes an existing key.
func (s *store) remove(old *change) { s.removeAll([]keyEntry{keyEntryOf(old)}) }

// removeAll deletes existing keys. They must be sorted and distinct.
func (s *store) removeAll(entries []keyEntry) {
	if len(entries) == 0 {
		return
	}
	s.values -= countValues(entries)
	s.deleteEntries(entries)
	removed, atEnd := s.takeMarks(entries[0], len(entries))
	var hint btree.PathHint
	mark := func(p markEntry) {
		if atEnd {
			trees.Of(s.marks).Load(p)
		} else {
			trees.Of(s.marks).SetHint(p, &hint)
		}
	}
	for chunk := range slices.Chunk(entries, pieceSize) {
		s.moveAllToHistory(chunk)
		deletions := make([]change, len(chunk)) // one allocation, because compaction frees them together
		for i, p := range chunk {
			// The deletion shares the old change's text. That holds no extra memory, because the history keeps the old
			// change as long as the deletion.
			c, old := &deletions[i], p.change
			c.text, c.keySize, c.mod = old.text, old.keySize, s.revision+1
			s.addStep(c, old)
			if old.isMark() {
				mark(markEntry{p.inlineKey, old.mod, old})
			}
			mark(markEntry{p.inlineKey, c.mod, c})
		}
	}
	for _, p := range removed {
		trees.Of(s.marks).Set(p)
	}
}

// takeMarks prepares the tree of marks for the deletion of n keys from first on. If the tree has few marks from first
// on, takeMarks removes and returns them, and atEnd is true. The caller can then append the new marks without a search,
// and must put the removed ones back.
func (s *store) takeMarks(first keyEntry, n int) (removed []markEntry, atEnd bool) {
	if n < bulkThreshold {
		return nil, false
	}
	limit := n / 8
	trees.Of(s.marks).Ascend(markEntry{inlineKey: first.inlineKey, change: first.change}, func(p markEntry) bool {
		removed = append(removed, p)
		return len(removed) <= limit
	})
	if len(removed) > limit {
		return nil, false
	}
	for _, p := range removed {
		trees.Of(s.marks).Delete(p)
	}
	return removed, true
}

// moveAllToHistory accounts for the keys' changes and their deletions as history, and detaches the keys from their
// leases.
func (s *store) moveAllToHistory(entries []keyEntry) {
	leased := false
	for _, p := range entries { // a short loop lets the processor overlap its cache misses
		s.keyUsage.remove(p.change, s.onDisk)
		s.oldUsage.add(p.change, s.onDisk)
		s.oldUsage.add(&change{keySize: p.keySize}, s.onDisk)
		leased = leased || p.lease != 0
	}
	s.oldChanges += 2 * len(entries)
	if !leased {
		return
	}
	for _, p := range entries {
		if p.lease != 0 {
			s.detach(p.lease, p.key())
		}
	}
}

// countValues counts the keys in a sorted list that belong to the append-only log of values (values.go).
func countValues(list []keyEntry) (n int) {
	if list[len(list)-1].key() < valuePrefix || list[0].key() > valuePrefix+"\xff" {
		return 0
	}
	for _, p := range list {
		if isValue(p.key()) {
			n++
		}
	}
	return n
}

// deleteEntries removes keys from the tree of keys. If they are many and adjacent, it drops whole subtrees.
func (s *store) deleteEntries(entries []keyEntry) {
	first, last := entries[0], entries[len(entries)-1]
	if len(entries) >= bulkThreshold && s.rank(last.key())-s.rank(first.key()) == len(entries)-1 {
		trees.Of(s.keys).DeleteRange(first, last, &btree.DeleteRangeOptions{NoReturn: true, MaxInclusive: true})
		return
	}
	for _, p := range entries {
		trees.Of(s.keys).Delete(p)
	}
}
