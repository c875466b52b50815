package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"paxos/paxos"
)

// A journal is a series of segment files. A segment has a header of one sector, and then batches. A batch holds the
// records of one Sync. Each of its sectors begins with a tag, and the rest of its sectors is its body. A Binding names
// the cluster and the store (the acceptor's disk) that the journal belongs to. doc.go draws the format.

const (
	// SectorBytes is the unit that a disk is assumed to write atomically.
	SectorBytes = 512
	// MaxBatchBytes limits the bytes appended between two Syncs, including framing.
	MaxBatchBytes = 1 << 30

	formatVersion    = 1
	tagBytes         = 8
	bodyBytes        = SectorBytes - tagBytes
	batchHeaderBytes = 40
	recordHeadBytes  = 5
	recordTailBytes  = 4
	// minSegmentBytes has room for the header, two batches of one sector, and the empty batch that names the next
	// segment (see Journal.roll).
	minSegmentBytes = 4 * SectorBytes
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	magic      = []byte("paxoswal")
	zeros      [1 << 18]byte
)

const (
	segmentSuffix = ".wal"
	tempSuffix    = ".tmp"
)

func segmentName(number uint64) string { return fmt.Sprintf("%016x%s", number, segmentSuffix) }

// segmentNumber returns the number in a segment's file name, or 0 if name is not a segment's name.
func segmentNumber(name string) uint64 {
	n, err := strconv.ParseUint(strings.TrimSuffix(name, segmentSuffix), 16, 64)
	if err != nil || segmentName(n) != name {
		return 0
	}
	return n
}

// seed returns the initial value of the batch and record checksums, so that they differ from store to store.
func (b Binding) seed() uint32 {
	sum := crc32.Update(0, castagnoli, b.Cluster[:])
	return crc32.Update(sum, castagnoli, le.AppendUint64(nil, uint64(b.Store)))
}

// segmentHeader is the first sector of a segment. It names no batch, because it is written before the segment's first
// batch is known.
type segmentHeader struct {
	binding Binding
	number  uint64
	size    int64
}

// segmentCRC is the offset of the header's checksum. It is the same in all versions of the format.
const segmentCRC = SectorBytes - 4

func (h segmentHeader) encode() []byte {
	b := make([]byte, SectorBytes)
	copy(b, magic)
	le.PutUint32(b[8:], formatVersion)
	copy(b[16:], h.binding.Cluster[:])
	le.PutUint64(b[32:], uint64(h.binding.Store))
	le.PutUint64(b[40:], h.number)
	le.PutUint64(b[48:], uint64(h.size))
	le.PutUint32(b[segmentCRC:], crc32.Checksum(b[:segmentCRC], castagnoli))
	return b
}

// decodeSegmentHeader returns the header, or the reason why it is invalid. newer reports that the header is intact but
// has the format of a newer release.
func decodeSegmentHeader(b []byte) (h segmentHeader, reason string, newer bool) {
	switch {
	case !bytes.Equal(b[:8], magic):
		return h, "not a journal segment", false
	case le.Uint32(b[segmentCRC:]) != crc32.Checksum(b[:segmentCRC], castagnoli):
		return h, "the checksum of the segment's header does not match", false
	case le.Uint32(b[8:]) > formatVersion:
		return h, "", true
	case le.Uint32(b[8:]) < formatVersion:
		return h, "invalid format version 0", false
	}
	h.binding = bindingOf(b)
	h.number = le.Uint64(b[40:])
	h.size = int64(le.Uint64(b[48:]))
	return h, "", false
}

func bindingOf(header []byte) Binding {
	return Binding{Cluster: paxos.ClusterID(header[16:32]), Store: paxos.StoreID(le.Uint64(header[32:]))}
}

// putTag writes a sector's tag: the low 32 bits of the batch number, then their complement. A byte and its complement
// cannot both be zero, so at least four bytes are nonzero, and one corrupt byte cannot make a written sector look
// unwritten. Different tags differ in at least two bytes, so one corrupt byte cannot turn a tag into another valid tag.
func putTag(sector []byte, number uint64) {
	le.PutUint32(sector, uint32(number))
	le.PutUint32(sector[4:], ^uint32(number))
}

func hasTag(sector []byte, number uint64) bool {
	return le.Uint32(sector) == uint32(number) && le.Uint32(sector[4:]) == ^uint32(number)
}

func isZero(b []byte) bool {
	for len(b) > len(zeros) {
		if !isZero(b[:len(zeros)]) {
			return false
		}
		b = b[len(zeros):]
	}
	return bytes.Equal(b, zeros[:len(b)])
}

// batchHeader is the start of a batch's body.
type batchHeader struct {
	number   uint64 // 1 for a journal's first batch, then consecutive
	oldest   uint64 // the first segment in use when the batch was written
	newest   uint64 // the last segment that was durable at that time
	length   uint32 // bytes of records in the body
	sum      uint32 // the checksum of the last record, or the seed if there are no records
	previous uint32 // crc of the previous batch, or 0 in the first batch
	crc      uint32
}

func (h *batchHeader) encode(b []byte, seed uint32) {
	le.PutUint64(b, h.number)
	le.PutUint64(b[8:], h.oldest)
	le.PutUint64(b[16:], h.newest)
	le.PutUint32(b[24:], h.length)
	le.PutUint32(b[28:], h.sum)
	le.PutUint32(b[32:], h.previous)
	h.crc = crc32.Update(seed, castagnoli, b[:36])
	le.PutUint32(b[36:], h.crc)
}

// decodeBatchHeader returns the header and reports whether its checksum matches.
func decodeBatchHeader(b []byte, seed uint32) (h batchHeader, ok bool) {
	h = batchHeader{
		number: le.Uint64(b), oldest: le.Uint64(b[8:]), newest: le.Uint64(b[16:]),
		length: le.Uint32(b[24:]), sum: le.Uint32(b[28:]), previous: le.Uint32(b[32:]), crc: le.Uint32(b[36:]),
	}
	return h, h.crc == crc32.Update(seed, castagnoli, b[:36])
}

// extent returns the batch's size on disk in bytes, a multiple of SectorBytes.
func (h *batchHeader) extent() int64 {
	return sectorsFor(batchHeaderBytes+int64(h.length)) * SectorBytes
}

func sectorsFor(body int64) int64 { return (body + bodyBytes - 1) / bodyBytes }

// diskOffset converts an offset in a batch's body to an offset from the start of the batch on disk.
func diskOffset(at int) int64 {
	return int64(at/bodyBytes)*SectorBytes + tagBytes + int64(at%bodyBytes)
}
