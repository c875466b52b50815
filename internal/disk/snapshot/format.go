package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"paxos/paxos"
)

const (
	formatVersion = 1
	headerBytes   = 64
	// headerCRC is the offset of the header's checksum. It is the same in all versions of the format.
	headerCRC      = headerBytes - 4
	chunkHeadBytes = 8
	// ChunkBytes is the payload size of every chunk but the last.
	ChunkBytes   = 1 << 20
	trailerBytes = 48
	trailerMark  = 1<<32 - 1
	// MaxBytes limits the size of a snapshot received from another learner.
	MaxBytes = 1 << 40
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	magic      = []byte("paxossnp")
)

// Header identifies a snapshot: the effects of all slots up to and including Slot, in Cluster, under Config.
type Header struct {
	Cluster paxos.ClusterID
	Config  paxos.Stamp
	Slot    paxos.Slot
}

func (h Header) encode() []byte {
	b := make([]byte, headerBytes)
	copy(b, magic)
	le.PutUint32(b[8:], formatVersion)
	copy(b[12:], h.Cluster[:])
	le.PutUint64(b[28:], uint64(h.Config.Number))
	le.PutUint64(b[36:], uint64(h.Config.Acceptors))
	le.PutUint64(b[44:], uint64(h.Slot))
	le.PutUint32(b[headerCRC:], crc32.Checksum(b[:headerCRC], castagnoli))
	return b
}

// decodeHeader returns the header, or the reason why it is invalid. unknown reports that the header is intact but has
// an unknown format version.
func decodeHeader(b []byte) (h Header, reason string, unknown bool) {
	switch {
	case le.Uint32(b[headerCRC:]) != crc32.Checksum(b[:headerCRC], castagnoli):
		return h, "the checksum of the header does not match", false
	case le.Uint32(b[8:]) != formatVersion:
		return h, fmt.Sprintf("format version %d is unknown; this release reads version %d",
			le.Uint32(b[8:]), formatVersion), true
	}
	copy(h.Cluster[:], b[12:])
	h.Config = paxos.Stamp{Number: paxos.Number(le.Uint64(b[28:])), Acceptors: paxos.StoreID(le.Uint64(b[36:]))}
	h.Slot = paxos.Slot(le.Uint64(b[44:]))
	if !bytes.Equal(h.encode(), b[:headerBytes]) {
		return h, "the header has unexpected bytes", false
	}
	return h, "", false
}

// sealChunk fills in the length and the checksum of a chunk whose payload is already in place.
func sealChunk(chunk []byte, index uint64) {
	le.PutUint32(chunk, uint32(len(chunk)-chunkHeadBytes))
	le.PutUint32(chunk[4:], chunkSum(chunk[:4], chunk[chunkHeadBytes:], index))
}

func chunkSum(length, payload []byte, index uint64) uint32 {
	var b [8]byte
	le.PutUint64(b[:], index)
	sum := crc32.Update(crc32.Checksum(b[:], castagnoli), castagnoli, length)
	return crc32.Update(sum, castagnoli, payload)
}

// encodeTrailer returns the trailer. before is the number of bytes that precede it.
func encodeTrailer(before int64, digest paxos.Digest) []byte {
	b := make([]byte, trailerBytes)
	le.PutUint32(b, trailerMark)
	le.PutUint64(b[8:], uint64(before))
	copy(b[16:], digest[:])
	le.PutUint32(b[4:], trailerSum(b))
	return b
}

func trailerSum(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:4], castagnoli), castagnoli, b[8:trailerBytes])
}

const (
	snapshotSuffix = ".snapshot"
	tempSuffix     = snapshotSuffix + ".tmp"
	damagedSuffix  = snapshotSuffix + ".damaged"
	rootSuffix     = ".root"
	incomingSuffix = ".incoming"
)

func snapshotName(slot paxos.Slot) string {
	return fmt.Sprintf("%016x%s", uint64(slot), snapshotSuffix)
}

func rootName(slot paxos.Slot) string { return fmt.Sprintf("%016x%s", uint64(slot), rootSuffix) }

// slotOfName returns the slot in the name of a complete snapshot or root, or 0 if name is not such a name.
func slotOfName(name string) paxos.Slot {
	digits, _, _ := strings.Cut(name, ".")
	n, err := strconv.ParseUint(digits, 16, 64)
	if err != nil || snapshotName(paxos.Slot(n)) != name && rootName(paxos.Slot(n)) != name {
		return 0
	}
	return paxos.Slot(n)
}

// fileID identifies a snapshot file. Files with equal ids have the same bytes.
type fileID struct {
	slot   paxos.Slot
	size   int64
	digest paxos.Digest
}

// keptFile is a complete snapshot on the disk. It may be a root: a snapshot that lists packs instead of holding values.
type keptFile struct {
	fileID
	root  *rootInfo // nil unless it is a root
	saved time.Time // zero if unknown
	// incomparable means that the digest depends on this learner's settings, so it cannot be compared with other
	// learners' digests. It is known only for the newest file.
	incomparable bool
	unverified   bool // Open did not verify it, because it is large
	interim      bool // saved because time has passed; does not allow truncation
}

func isIncomparable(state paxos.State) bool {
	s, ok := state.(interface{ IsComparable() bool })
	return ok && !s.IsComparable()
}

func (f keptFile) name() string {
	if f.root != nil {
		return rootName(f.slot)
	}
	return snapshotName(f.slot)
}

func (w fileID) incomingName() string {
	return fmt.Sprintf("%016x-%016x-%s%s", uint64(w.slot), uint64(w.size), hex.EncodeToString(w.digest[:]), incomingSuffix)
}

// parseIncomingName parses the file name of an unfinished transfer.
func parseIncomingName(name string) (w fileID, ok bool) {
	parts := strings.Split(strings.TrimSuffix(name, incomingSuffix), "-")
	if len(parts) != 3 {
		return w, false
	}
	slot, err1 := strconv.ParseUint(parts[0], 16, 64)
	size, err2 := strconv.ParseInt(parts[1], 16, 64)
	digest, err3 := hex.DecodeString(parts[2])
	if err1 != nil || err2 != nil || err3 != nil || len(digest) != sha256.Size {
		return w, false
	}
	w = fileID{paxos.Slot(slot), size, paxos.Digest(digest)}
	return w, w.incomingName() == name
}

// minFileBytes is the size of a snapshot without chunks.
const minFileBytes = headerBytes + trailerBytes
