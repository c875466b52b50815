package snapshot

import (
	"bytes"
	"crypto/sha256"
	"hash/crc32"
)

// WithVersion returns the file with another format version, and a valid checksum of the header.
func WithVersion(content []byte, version uint32) []byte {
	b := bytes.Clone(content)
	le.PutUint32(b[8:], version)
	le.PutUint32(b[headerCRC:], crc32.Checksum(b[:headerCRC], castagnoli))
	return b
}

// WithValidChecksums returns content with all its checksums recomputed. Without that, a fuzzer would test only the
// checksums.
func WithValidChecksums(content []byte) []byte {
	b := bytes.Clone(content)
	if len(b) < headerBytes {
		return b
	}
	le.PutUint32(b[headerCRC:], crc32.Checksum(b[:headerCRC], castagnoli))
	at := headerBytes
	for index := uint64(0); at+chunkHeadBytes <= len(b) && le.Uint32(b[at:]) != trailerMark; index++ {
		length := uint64(le.Uint32(b[at:]))
		if length > uint64(len(b)-at-chunkHeadBytes) {
			return b
		}
		next := at + chunkHeadBytes + int(length)
		le.PutUint32(b[at+4:], chunkSum(b[at:at+4], b[at+chunkHeadBytes:next], index))
		at = next
	}
	if at+trailerBytes <= len(b) {
		digest := sha256.Sum256(b[:at])
		copy(b[at+16:], digest[:])
		le.PutUint32(b[at+4:], trailerSum(b[at:at+trailerBytes]))
	}
	return b
}
