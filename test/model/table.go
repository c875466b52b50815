package model

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
	"sync/atomic"
)

// key is 128 bits of a SHA-256. Values with the same key count as equal: among 10^9 values the odds of a collision are
// below 10^-20.
type key struct{ hi, lo uint64 }

func keyOf(b []byte) key {
	sum := sha256.Sum256(b)
	return key{binary.BigEndian.Uint64(sum[:8]), binary.BigEndian.Uint64(sum[8:16])}
}

func (k key) append(b []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, k.hi), k.lo)
}

// mixWith mixes k with a number, so that a sum of such keys identifies their set.
func (k key) mixWith(salt uint64) key {
	salt = (salt + 1) * 0x9e3779b97f4a7c15
	return key{mix64(k.hi ^ salt), mix64(k.lo ^ salt<<1)}
}

func (k key) plus(o key) key { return key{k.hi + o.hi, k.lo + o.lo} }

// mix64 is the finaliser of MurmurHash3, a permutation of 64-bit numbers.
func mix64(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}

const (
	chunkBits = 10
	chunkSize = 1 << chunkBits
	maxChunks = 1 << 16
)

// table interns values: it gives each distinct key an ID, from 1 on. A lookup by ID takes no lock. The IDs depend on
// the order of arrival, so no result of the search may depend on them.
type table[T any] struct {
	mu     sync.RWMutex
	ids    map[key]uint32
	chunks [maxChunks]atomic.Pointer[[chunkSize]T]
	count  atomic.Uint32
}

func (t *table[T]) get(id uint32) *T { return &t.chunks[id>>chunkBits].Load()[id&(chunkSize-1)] }

func (t *table[T]) find(k key) (uint32, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	id, ok := t.ids[k]
	return id, ok
}

// intern returns the ID of the value with this key. fill creates the value if it is new.
func (t *table[T]) intern(k key, fill func(*T)) uint32 {
	if id, ok := t.find(k); ok {
		return id
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if id, ok := t.ids[k]; ok {
		return id
	}
	if t.ids == nil {
		t.ids = map[key]uint32{}
	}
	id := t.count.Load() + 1
	if id>>chunkBits >= maxChunks {
		panic("model: a table is full: the bounds are too wide for this program")
	}
	chunk := &t.chunks[id>>chunkBits]
	if chunk.Load() == nil {
		chunk.Store(new([chunkSize]T))
	}
	fill(t.get(id))
	t.count.Store(id)
	t.ids[k] = id
	return id
}

// memo is a hash table with open addressing that maps a node's steps to their results. Readers take no lock, and there
// is one writer at a time.
type memo struct {
	mu    sync.Mutex
	cells atomic.Pointer[[]atomic.Uint64] // step<<32 | result; 0 is empty
	used  int
}

// cellIndex returns the first cell to probe for a step, by multiplicative hashing.
func cellIndex(step uint32, mask int) int { return int(step*0x9e3779b1>>7) & mask }

func (m *memo) get(step uint32) (uint32, bool) {
	cells := m.cells.Load()
	if cells == nil {
		return 0, false
	}
	mask := len(*cells) - 1
	for i := cellIndex(step, mask); ; i = (i + 1) & mask {
		c := (*cells)[i].Load()
		if c == 0 {
			return 0, false
		}
		if uint32(c>>32) == step {
			return uint32(c), true
		}
	}
}

func (m *memo) put(step, result uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	cells := m.cells.Load()
	if cells == nil || m.used*4 >= len(*cells)*3 {
		size := 8
		if cells != nil {
			size = 2 * len(*cells)
		}
		grown := make([]atomic.Uint64, size)
		if cells != nil {
			for i := range *cells {
				if c := (*cells)[i].Load(); c != 0 {
					insertCell(grown, c)
				}
			}
		}
		cells = &grown
		m.cells.Store(cells)
	}
	if insertCell(*cells, uint64(step)<<32|uint64(result)) {
		m.used++
	}
}

// insertCell inserts a cell. It returns false if the cell was already there.
func insertCell(cells []atomic.Uint64, c uint64) bool {
	mask := len(cells) - 1
	for i := cellIndex(uint32(c>>32), mask); ; i = (i + 1) & mask {
		old := cells[i].Load()
		if old>>32 == c>>32 && old != 0 {
			return false
		}
		if old == 0 {
			cells[i].Store(c)
			return true
		}
	}
}
