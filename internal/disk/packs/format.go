package packs

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/base/codec"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
)

// A pack is a file of changes, and a change is one version of a key. The file holds the values of all its changes, and
// then their heads. A head is a change without its value:
//
//	0                       headsAt                size
//	+-------+-------+-------+------+------+--------+
//	| value | value |  ...  | head | head |  ...   |
//	+-------+-------+-------+------+------+--------+
//
//	head:  | key | mod | sub | create | version | lease | size of the value | hash of the value |
//
// The file does not describe itself. The root, which is the snapshot file that lists the packs, has a note for each
// pack. The note says where the heads begin, and has a bit for each change, which is set if the state keeps the change:
//
//	note:  | headsAt | number of changes | hash of all heads | bits |
//
// mod and create are revisions, and sub is the change's position among the changes of revision mod. The package comment
// has the encoding of the fields.

// layout describes the file of a pack.
type layout struct {
	size, headsAt int64  // the file's size, and the offset of its first head, in bytes
	count         int    // number of changes
	headsHash     uint64 // hash of all bytes from headsAt on
}

// bitset has a bit for each change of a pack.
type bitset []byte

func newBitset(n int) bitset { return make(bitset, (n+7)/8) }

func (b bitset) has(i uint32) bool { return b[i/8]&(1<<(i%8)) != 0 }
func (b bitset) set(i uint32)      { b[i/8] |= 1 << (i % 8) }
func (b bitset) clear(i uint32)    { b[i/8] &^= 1 << (i % 8) }

// encodeNote returns the note that a root stores for this pack.
func (l layout) encodeNote(kept bitset) []byte {
	return append(codec.PutID(codec.PutUint(codec.PutUint(nil, uint64(l.headsAt)), l.count), l.headsHash), kept...)
}

// decodeNote returns the layout of a pack, and the set of its changes that the state keeps.
func decodeNote(f snapshot.File) (layout, bitset, error) {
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

// readHead decodes one head. It returns the key separately, as bytes, so that no string is allocated for a change that
// the state no longer keeps.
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

// changeChecksum returns a hash of a change's head. A root stores the sum of these hashes over all kept changes.
//
// inTrail says whether the change is in the kv.Trail, the recent history that watchers can still read. Only then does
// the hash cover the change's position within its revision, because a backup does not keep the positions of other
// changes.
func changeChecksum(c *kv.Change, inTrail bool) uint64 {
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

// headBytes estimates the encoded size of a head, without its key.
const headBytes = 24

// changeSize estimates how many bytes a change takes in a pack.
func changeSize(c *kv.Change) int64 { return int64(c.Len()) + headBytes }
