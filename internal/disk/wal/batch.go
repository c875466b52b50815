package wal

import (
	"hash/crc32"
	"slices"
	"sync"
)

// keptBufferBytes is the capacity of the largest buffer that a journal keeps. A larger buffer goes to the pool
// largeBuffers, from which the garbage collector frees it when the load ends.
const keptBufferBytes = 1 << 20

var largeBuffers sync.Pool // of *[]byte

// takeBuffer returns an empty buffer for at least need bytes. A new buffer has room for at least wanted bytes.
func takeBuffer(need, wanted int) []byte {
	if need > largeBatchBytes { // a growing batch would otherwise be copied again and again
		if pooled, ok := largeBuffers.Get().(*[]byte); ok && cap(*pooled) >= need {
			return (*pooled)[:0]
		}
	}
	return make([]byte, 0, max(need, wanted))
}

// releaseLarge returns b emptied. If b is large, it moves b to the pool and returns nil.
func releaseLarge(b []byte) []byte {
	if cap(b) > keptBufferBytes {
		largeBuffers.Put(new(b))
		return nil
	}
	return b[:0]
}

// batch holds the records appended since the last Sync, already laid out in sectors. Each sector begins with a tag,
// which holds the batch's number. The body is the bytes after the tags: a header, and then the records. seal writes the
// header and the tags.
type batch struct {
	seed    uint32 // the initial value of the checksums, which differs for each disk
	buf     []byte // whole sectors; unused bytes are zero
	body    int    // bytes of the body in use, including the batch header
	sum     uint32 // the checksum of the records so far
	count   int    // records
	scratch [recordHeadBytes]byte
}

func newBatch(seed uint32) *batch {
	b := &batch{seed: seed}
	b.reset()
	return b
}

func (b *batch) reset() {
	b.buf = releaseLarge(b.buf)
	b.extend()
	b.body, b.sum, b.count = batchHeaderBytes, b.seed, 0
}

// extend adds a sector of zeros. The tag is zero too, so an unsealed batch cannot be mistaken for a sealed batch.
func (b *batch) extend() {
	n := len(b.buf)
	b.buf = slices.Grow(b.buf, SectorBytes)[:n+SectorBytes]
	clear(b.buf[n:])
}

// fits reports whether a record with n bytes of payload keeps the batch within MaxBatchBytes.
func (b *batch) fits(n int) bool {
	return n <= MaxBatchBytes && sectorsFor(int64(b.body+recordHeadBytes+n+recordTailBytes))*SectorBytes <= MaxBatchBytes
}

// grow makes room for n more bytes of the body, and for the padding after them.
func (b *batch) grow(n int) {
	need := int(sectorsFor(int64(b.body+n)))*SectorBytes + pageBytes
	if need > cap(b.buf) {
		b.buf = append(takeBuffer(need, 2*cap(b.buf)), b.buf...)
	}
}

func (b *batch) append(kind byte, payload []byte) {
	b.grow(recordHeadBytes + len(payload) + recordTailBytes)
	le.PutUint32(b.scratch[:], uint32(len(payload)))
	b.scratch[4] = kind
	b.sum = crc32.Update(b.sum, castagnoli, b.scratch[:])
	b.sum = crc32.Update(b.sum, castagnoli, payload)
	b.put(b.scratch[:])
	b.put(payload)
	le.PutUint32(b.scratch[:], b.sum)
	b.put(b.scratch[:recordTailBytes])
	b.count++
}

func (b *batch) put(p []byte) {
	for len(p) > 0 {
		at := int(diskOffset(b.body))
		if at >= len(b.buf) {
			b.extend()
		}
		n := copy(b.buf[at:at-at%SectorBytes+SectorBytes], p)
		b.body += n
		p = p[n:]
	}
}

// seal writes the header and the tags. It may be called again with another number until the batch is first written.
func (b *batch) seal(h batchHeader) batchHeader {
	h.length = uint32(b.body - batchHeaderBytes)
	h.sum = b.sum
	h.encode(b.buf[tagBytes:], b.seed)
	for at := 0; at < len(b.buf); at += SectorBytes {
		putTag(b.buf[at:], h.number)
	}
	return h
}

// pageBytes is the size of a page in the operating system's page cache.
const pageBytes = 4096

// padded returns the batch followed by zeros up to the end of its last page, for a write at offset in a segment of the
// given size. The file already holds these zeros, but the kernel need not read a page that is overwritten in full.
func (b *batch) padded(offset, size int64) []byte {
	end := offset + int64(len(b.buf))
	pad := min((end+pageBytes-1)/pageBytes*pageBytes, size) - end
	complete := append(b.buf, zeros[:pad]...)
	b.buf = complete[:len(b.buf)]
	return complete
}

// bodyDefect describes a defect in a batch's body. at is an offset in the body.
type bodyDefect struct {
	at     int
	reason string
}

// checkRecords verifies a batch's body (without tags). If visit is not nil, checkRecords calls it for each record after
// verifying that record's checksum.
func checkRecords(h batchHeader, body []byte, seed uint32,
	visit func(at int, kind byte, payload []byte) error) (*bodyDefect, error) {
	at, end, sum := batchHeaderBytes, batchHeaderBytes+int(h.length), seed
	for at < end {
		left := end - at - recordHeadBytes - recordTailBytes
		if left < 0 {
			return &bodyDefect{at, "a record is cut short by the end of its batch"}, nil
		}
		n := le.Uint32(body[at:])
		if int64(n) > int64(left) {
			return &bodyDefect{at, "a record's length reaches beyond its batch"}, nil
		}
		tail := at + recordHeadBytes + int(n)
		sum = crc32.Update(sum, castagnoli, body[at:tail])
		if sum != le.Uint32(body[tail:]) {
			return &bodyDefect{at, "the checksum of a record does not match"}, nil
		}
		if visit != nil {
			if err := visit(at, body[at+4], body[at+recordHeadBytes:tail:tail]); err != nil {
				return nil, err
			}
		}
		at = tail + recordTailBytes
	}
	if sum != h.sum {
		return &bodyDefect{0, "the records do not match the batch's checksum"}, nil
	}
	if !isZero(body[end:]) {
		return &bodyDefect{end, "the padding after the last record is not zero"}, nil
	}
	return nil, nil
}
