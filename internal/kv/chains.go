package kv

import (
	"slices"

	"github.com/tidwall/btree"

	"paxos/internal/base/trees"
)

// chainCursor walks the chains of versions, ordered by key and revision. A chain ends with an existing key, or with a
// deletion, which is among the marks (past.go). The store must not change meanwhile.
type chainCursor struct {
	last *change // of the current chain; nil after the last chain

	keys            btree.IterG[keyEntry]
	marks           btree.IterG[markEntry]
	hasKey, hasMark bool
}

// newChainCursor returns a cursor on which seek must be called first. The trees have no locks, so it needs no release.
// It is not a method, because the store's methods must not mention btree (see package trees).
func newChainCursor(s *store) *chainCursor {
	return &chainCursor{keys: trees.Of(s.keys).Iter(), marks: trees.Of(s.marks).Iter()}
}

// seek moves to the first chain of a key at or above key.
func (c *chainCursor) seek(key string) {
	c.hasKey, c.hasMark = c.keys.Seek(keyPivot(key)), c.marks.Seek(markPivot(key, 0))
	c.next()
}

func (c *chainCursor) next() {
	for c.hasMark && (!c.hasKey || c.marks.Item().key() <= c.keys.Item().key()) {
		c.last = c.marks.Item().change
		if c.hasMark = c.marks.Next(); c.last.deleted() {
			return
		}
	}
	if c.last = nil; c.hasKey {
		c.last = c.keys.Item().change
		c.hasKey = c.keys.Next()
	}
}

// eachChange visits all changes, ordered by key and revision.
func (s *store) eachChange(f func(*change) bool) {
	var versions []*change
	chains := newChainCursor(s)
	for chains.seek(""); chains.last != nil; chains.next() {
		versions = versions[:0]
		for c := chains.last; c != nil; c = s.previousVersion(c) {
			versions = append(versions, c)
		}
		for _, c := range slices.Backward(versions) {
			if !f(c) {
				return
			}
		}
	}
}
