package model

import "sync"

// visitedSet is the set of all states seen, as keys of 128 bits. It is a sharded hash table with open addressing. Each
// entry also has 64 bits of its parent's key, which is enough to rebuild a trace.
type visitedSet struct{ shards [256]shard }

type shard struct {
	mu    sync.Mutex
	cells []cell
	count int
}

type cell struct {
	key    key
	parent uint64
}

func newVisited() *visitedSet {
	v := &visitedSet{}
	for i := range v.shards {
		v.shards[i].cells = make([]cell, 64)
	}
	return v
}

// add records a state, with the lower half of its parent's key, and reports whether the state is new.
func (v *visitedSet) add(k key, parent uint64) bool {
	s := &v.shards[k.lo>>56]
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.find(k)
	if c.key == k {
		return false
	}
	*c = cell{k, parent}
	if s.count++; s.count*4 >= len(s.cells)*3 {
		s.grow()
	}
	return true
}

// find returns the cell of k, or the empty cell where it belongs.
func (s *shard) find(k key) *cell {
	mask := uint64(len(s.cells) - 1)
	for i := k.lo & mask; ; i = (i + 1) & mask {
		if c := &s.cells[i]; c.key == k || c.key == (key{}) {
			return c
		}
	}
}

func (s *shard) grow() {
	old := s.cells
	s.cells = make([]cell, 2*len(old))
	for _, c := range old {
		if c.key != (key{}) {
			*s.find(c.key) = c
		}
	}
}

// parent returns the parent of a state. Both are identified by the lower halves of their keys.
func (v *visitedSet) parent(lo uint64) uint64 {
	s := &v.shards[lo>>56]
	mask := uint64(len(s.cells) - 1)
	for i := lo & mask; ; i = (i + 1) & mask {
		if c := &s.cells[i]; c.key.lo == lo || c.key == (key{}) {
			return c.parent
		}
	}
}
