package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/base/codec"
)

// Digest is the SHA-256 of a value's binary form. Votes are counted by slot, ballot and digest.
//
// If Value.Checksums is set, each large body is replaced by its xxHash64, which is over ten times as fast but can be
// forged. That is safe because such a value also has an Author, which identifies the leader that created it. A leader
// creates only one value for a slot, so two values in one slot differ in their authors, and SHA-256 covers these. The
// checksums only have to reveal damage. A person could copy an author, so acceptors refuse such a value if it is sent
// by hand.
type Digest [sha256.Size]byte

// largeBodyBytes is the minimum size of a large body. Digests depend on it, so it must never change.
const largeBodyBytes = 4 << 10

// HasLargeBody reports whether Checksums would make v's digest cheaper.
func (v Value) HasLargeBody() bool {
	return slices.ContainsFunc(v.Commands, func(c Command) bool { return len(c.Body) >= largeBodyBytes })
}

// digestBuffer is roughly how many bytes Digest buffers before it hashes them.
const digestBuffer = 1 << 10

// Digest hashes v in pieces, to avoid encoding a whole batch in memory.
func (v Value) Digest() (d Digest) {
	h := sha256.New()
	b := v.appendHead(make([]byte, 0, digestBuffer))
	b = codec.PutUint(b, len(v.Commands))
	for i := range v.Commands {
		c := &v.Commands[i]
		switch b = c.appendHead(b); {
		case v.Checksums && len(c.Body) >= largeBodyBytes:
			h.Write(binary.BigEndian.AppendUint64(b, xxhash.Sum64(c.Body)))
			b = b[:0]
		case len(b)+len(c.Body) > digestBuffer:
			h.Write(b)
			h.Write(c.Body)
			b = b[:0]
		default:
			b = append(b, c.Body...)
		}
	}
	h.Write(b)
	h.Sum(d[:0])
	return d
}

// String returns the first 8 hexadecimal digits.
func (d Digest) String() string { return hex.EncodeToString(d[:4]) }

// MarshalText returns all 64 digits.
func (d Digest) MarshalText() ([]byte, error) { return []byte(hex.EncodeToString(d[:])), nil }

func (d *Digest) UnmarshalText(text []byte) error {
	if len(text) != 2*len(d) {
		return fmt.Errorf("digest %q: 64 hexadecimal digits are needed", text)
	}
	if _, err := hex.Decode(d[:], text); err != nil {
		return fmt.Errorf("digest %q: 64 hexadecimal digits are needed", text)
	}
	return nil
}
