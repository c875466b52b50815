package packs

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/base/codec"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
)

// layout describes the file of a pack.
type layout struct {
	size, headsAt int64
	count         int // number of changes
	headsHash     uint64
}

// bitset has a bit for each change of a pack.
type bitset []byte

func newBitset(n int) bitset { return make(bitset, (n+7)/8) }

func (b bitset) has(i uint32) bool { return b[i/8]&(1<<(i%8)) != 0 }
func (b bitset) set(i uint32)      { b[i/8] |= 1 << (i % 8) }
func (b bitset) clear(i uint32)    { b[i/8] &^= 1 << (i % 8) }

func (l layout) note(kept bitset) []byte {
	return append(codec.PutID(codec.PutUint(codec.PutUint(nil, uint64(l.headsAt)), l.count), l.headsHash), kept...)
}

func readNote(f snapshot.File) (layout, bitset, error) {
	r := codec.NewReader(f.Note)
	l := layout{f.Size, int64(r.Uint32("offset of the heads")), int(r.Uint32("changes")), r.ID("hash of the heads")}
	kept := bitset(r.Rest())
	if l.headsAt > l.size || l.size > math.MaxUint32 || len(kept) != (l.count+7)/8 {
		r.Fail("a note that contradicts itself")
	}
	return l, kept, r.End(kv.ErrFormat)
}

func appendHead(b []byte, h *kv.Head) []byte {
	b = codec.PutUint(codec.PutUint(codec.PutUint(codec.PutBytes(b, h.Key), h.Mod), h.Sub), h.Create)
	return codec.PutID(codec.PutUint(codec.PutUint(codec.PutUint(b, h.Version), h.Lease), h.Size), h.Hash)
}

// readHead returns the key separately, so that a dead change costs no memory.
func readHead(r *codec.Reader) (key []byte, _ kv.Head) {
	return r.Bytes("key"), kv.Head{
		Mod:     kv.Revision(r.Uint("mod revision")),
		Sub:     r.Uint32("position"),
		Create:  kv.Revision(r.Uint("create revision")),
		Version: r.Uint("version"),
		Lease:   kv.LeaseID(r.Uint("lease")),
		Size:    r.Uint32("size"),
		Hash:    r.ID("hash"),
	}
}

// summand returns what a change adds to the root's sum. The change's position within its revision counts only if the
// change is in the kv.Trail, because a backup does not keep the positions of other changes.
func summand(c *kv.Change, inTrail bool) uint64 {
	h, position := c.Head(), uint64(0)
	if inTrail {
		position = uint64(h.Sub) + 1
	}
	var b [64]byte
	for i, n := range [...]uint64{xxhash.Sum64String(h.Key), uint64(h.Mod), position, uint64(h.Create), h.Version,
		uint64(h.Lease), uint64(h.Size), h.Hash} {
		binary.LittleEndian.PutUint64(b[8*i:], n)
	}
	return xxhash.Sum64(b[:])
}

// headBytes is about the size of a head without its key.
const headBytes = 24

// weight returns about how many bytes a change takes in a pack.
func weight(c *kv.Change) int64 { return int64(c.Len()) + headBytes }
