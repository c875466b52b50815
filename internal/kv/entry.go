package kv

import (
	"encoding/binary"
)

// inlineKey holds the first 15 bytes of a key and its length up to 16, and sorts as the key does. Trees keep it beside
// the pointer to the change (the record of a put or deletion), so that comparing short keys fetches neither the change
// nor the key from memory.
//
// Keys with a longer common prefix, such as those of Kubernetes, need both fetches. A string in place of inlineKey
// would make their search a third faster, but that of short keys 60 % slower. An entry with both would be larger than
// keyEntryHeap, the size with which memory is accounted.
type inlineKey [2]uint64

const inlineKeyBytes = 15

func inlineKeyOf(key string) inlineKey {
	var b [inlineKeyBytes + 1]byte
	copy(b[:inlineKeyBytes], key)
	b[inlineKeyBytes] = byte(min(len(key), inlineKeyBytes+1))
	return inlineKey{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:])}
}

func (f inlineKey) less(other inlineKey) bool {
	return f[0] < other[0] || f[0] == other[0] && f[1] < other[1]
}

// isComplete reports whether f contains the whole key.
func (f inlineKey) isComplete() bool { return byte(f[1]) <= inlineKeyBytes }

// keyEntry is an entry in the tree of existing keys. It points to the key's latest change.
type keyEntry struct {
	inlineKey
	*change
}

func keyEntryOf(c *change) keyEntry { return keyEntry{inlineKeyOf(c.key()), c} }

// before orders entries by key. It runs about a dozen times for each put, so inlineKey.less is written out here.
func (p keyEntry) before(other keyEntry) bool {
	if p.inlineKey[0] != other.inlineKey[0] {
		return p.inlineKey[0] < other.inlineKey[0]
	}
	if p.inlineKey[1] != other.inlineKey[1] {
		return p.inlineKey[1] < other.inlineKey[1]
	}
	return !p.isComplete() && p.key() < other.key()
}

// markEntry is an entry in the tree of marks: the old changes at which a read of an old revision starts (see past.go).
type markEntry struct {
	inlineKey
	mod Revision
	*change
}

func markEntryOf(c *change) markEntry { return markEntry{inlineKeyOf(c.key()), c.mod, c} }

func (p markEntry) before(other markEntry) bool {
	if p.inlineKey != other.inlineKey {
		return p.inlineKey.less(other.inlineKey)
	}
	if !p.isComplete() {
		if a, b := p.key(), other.key(); a != b {
			return a < b
		}
	}
	return p.mod < other.mod
}

// keyPivot and markPivot return the entries with which to search the two trees.
func keyPivot(key string) keyEntry { return keyEntryOf(keyOnly(key)) }

func markPivot(key string, revision Revision) markEntry {
	return markEntry{inlineKeyOf(key), revision, keyOnly(key)}
}
