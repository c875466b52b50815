package kv

import (
	"slices"
	"sort"
)

// step is an entry of the trail: a change (a put or deletion), and the change that it replaced, or nil if the key was
// new.
type step struct {
	*change
	old *change
}

// trail is the history: a queue of changes, in the order in which they were made. Compacted changes are swept (removed)
// from its front. Each step links to the previous change of its key, so only a few changes of a key need an index entry
// (see past.go).
//
// The steps are stored in arrays of a fixed size, the pieces. A place is the running number of a step. A copy of a
// trail shares the pieces, and reads only between its own bounds. The state machine appends beyond those bounds, and
// copies the first piece before it clears dropped steps there.
type trail struct {
	first, end uint32 // the bounds, as places; they wrap around
	base       uint32 // the place at which head begins
	head       *piece
	rest       []*piece
	shared     bool // a copy of the trail may read head
}

const pieceSize = 256

type piece [pieceSize]step

func (t *trail) length() int { return int(t.end - t.first) }

// at returns the step at a place between the bounds.
func (t *trail) at(place uint32) *step {
	n := place - t.base
	if n < pieceSize {
		return &t.head[n]
	}
	return &t.rest[n/pieceSize-1][n%pieceSize]
}

// add appends a change.
func (t *trail) add(c, old *change) {
	switch n := int(t.end - t.base); {
	case t.head == nil:
		t.head = new(piece)
	case n == pieceSize*(1+len(t.rest)):
		t.rest = append(t.rest, new(piece))
	}
	c.place = t.end
	t.end++
	*t.at(c.place) = step{c, old}
}

// pop removes the last step, which no copy of the trail may have seen.
func (t *trail) pop() step {
	t.end--
	last := t.at(t.end)
	s := *last
	*last = step{}
	if n := len(t.rest); n > 0 && t.end == t.base+uint32(n)*pieceSize {
		t.rest[n-1], t.rest = nil, t.rest[:n-1]
	}
	return s
}

// drop removes the first n steps.
func (t *trail) drop(n int) {
	if n == 0 {
		return
	}
	t.first += uint32(n)
	if passed := int(t.first-t.base) / pieceSize; passed > 0 {
		t.base += uint32(passed) * pieceSize
		if passed > len(t.rest) {
			t.head, t.rest = nil, nil
			return
		}
		t.head, t.shared = t.rest[passed-1], true
		t.rest = slices.Clone(t.rest[passed:]) // a subslice would keep the dropped pieces alive
	}
	if t.shared {
		own := *t.head
		t.head, t.shared = &own, false
	}
	clear(t.head[:t.first-t.base])
}

// has reports whether the trail still contains c, which must be a change of the same store.
func (t *trail) has(c *change) bool {
	if t.first == t.end {
		return false
	}
	first := t.at(t.first)
	return c.mod > first.mod || c.mod == first.mod && c.sub >= first.sub
}

// from returns the place of the first change at or above a revision.
func (t *trail) from(revision Revision) uint32 {
	return t.first + uint32(sort.Search(t.length(), func(i int) bool { return t.at(t.first+uint32(i)).mod >= revision }))
}

// freeze returns a read-only copy that shares the pieces.
func (t *trail) freeze() trail {
	t.shared = true
	return *t
}

// thaw makes a copy of a trail writable. It copies the last piece, to which other copies may append too.
func (t *trail) thaw() {
	t.shared = true
	t.rest = slices.Clone(t.rest)
	last := &t.head
	if n := len(t.rest); n > 0 {
		last = &t.rest[n-1]
	}
	if *last == nil {
		return
	}
	own := new(piece) // copy only up to the end: another machine may be writing beyond it
	begin := t.base + uint32(len(t.rest))*pieceSize
	copy(own[:], (*last)[:t.end-begin])
	*last = own
}
