package packs

import (
	"io"

	"paxos/internal/kv"
)

// Loose is a file of values outside a learner's set of packs, such as a tool's temporary file. It implements kv.Pack.
type Loose struct{ File io.ReaderAt }

// At returns the location of the value at an offset, which may exceed 4 GiB: its high 32 bits are stored in Index.
func (f *Loose) At(offset int64, hash uint64) *kv.Location {
	return &kv.Location{Pack: f, Hash: hash, Offset: uint32(offset), Index: uint32(offset >> 32)}
}

// Load implements kv.Pack.
func (f *Loose) Load(at *kv.Location, size int) string {
	b := make([]byte, size)
	if f.read(b, int64(at.Index)<<32|int64(at.Offset), at.Hash) != nil {
		return ""
	}
	return string(b)
}

func (f *Loose) read(b []byte, offset int64, hash uint64) error {
	if n, err := f.File.ReadAt(b, offset); n < len(b) {
		return err
	}
	return checkHash(b, hash)
}

// Drop is a kv.Spill, a callback for each value that is read. It discards the value, and keeps only its hash.
func Drop(c *kv.Change) (*kv.Location, error) { return kv.Hole(c.Head().Hash), nil }
