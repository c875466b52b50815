package wal

import (
	"bytes"
	"io"
	"slices"
)

// DamagedSegment reads the intact batches of a journal file (a segment) that may be damaged anywhere. A batch holds the
// records of one Sync, and each of its sectors begins with a tag. DamagedSegment is for recovery tools only: it cannot
// tell what is missing, so no acceptor may vote based on its results.
type DamagedSegment struct {
	// Binding names the cluster and the disk that the journal belongs to, or is zero if no batch is intact. Damaged
	// counts the sectors and batches that cannot be read.
	Binding Binding
	Damaged int

	file io.ReaderAt
	size int64
	body []byte
}

// BindingIn returns the binding in an identity file or in a segment's header. It may be wrong if the file is damaged.
func BindingIn(file io.ReaderAt) (b Binding) {
	head, _ := io.ReadAll(io.NewSectionReader(file, 0, maxIdentityBytes))
	if s, reason := decodeIdentity(head); reason == "" {
		return Binding{Cluster: s.Cluster, Store: s.Store}
	}
	if len(head) >= SectorBytes {
		b = bindingOf(head)
	}
	return b
}

// ReadDamagedSegment passes each intact record of a segment to visit, with the offset of its batch. The payload is
// valid only during the call. The batches' checksums decide which of the candidates is the journal's binding.
func ReadDamagedSegment(file io.ReaderAt, size int64, candidates []Binding,
	visit func(int64, byte, []byte)) *DamagedSegment {
	s := &DamagedSegment{file: file, size: size}
	var window []byte
	for offset := int64(SectorBytes); offset+SectorBytes <= size; {
		if len(window) < SectorBytes {
			window = s.read(window[:0:0], offset, min(windowBytes, size-offset))
		}
		extent := int64(SectorBytes)
		if sector := window[:SectorBytes]; !isZero(sector) {
			if h, ok := s.header(sector, candidates); !ok || h.extent() > size-offset {
				s.Damaged++
			} else if extent = h.extent(); !s.Batch(offset, func(kind byte, b []byte) { visit(offset, kind, b) }) {
				s.Damaged++
			}
		}
		offset, window = offset+extent, window[min(extent, int64(len(window))):]
	}
	return s
}

// header decodes the header of a batch from its first sector. The checksum depends on the binding, so header tries each
// candidate. The first one that fits becomes s.Binding, and no other is tried from then on.
func (s *DamagedSegment) header(sector []byte, candidates []Binding) (batchHeader, bool) {
	if s.Binding != (Binding{}) {
		candidates = []Binding{s.Binding}
	}
	for _, b := range candidates {
		if h, ok := decodeBatchHeader(sector[tagBytes:], b.seed()); ok {
			s.Binding = b
			return h, true
		}
	}
	return batchHeader{}, false
}

// Batch passes the records of the batch at offset to visit, up to the first damaged record. It reports whether all
// records were intact.
func (s *DamagedSegment) Batch(offset int64, visit func(kind byte, payload []byte)) bool {
	s.body = s.read(s.body[:0], offset, SectorBytes)
	h, ok := s.header(s.body, nil)
	if !ok || h.extent() > s.size-offset {
		return false
	}
	sectors := s.read(s.body[:0], offset, h.extent())
	s.body = sectors[:0]
	for sector := range slices.Chunk(sectors, SectorBytes) {
		s.body = append(s.body, sector[tagBytes:]...)
	}
	defect, _ := checkRecords(h, s.body, s.Binding.seed(), func(_ int, kind byte, payload []byte) error {
		visit(kind, payload)
		return nil
	})
	return defect == nil
}

// read reads size bytes at offset into b, which it grows if necessary. If the read fails, it salvages the readable
// sectors.
func (s *DamagedSegment) read(b []byte, offset, size int64) []byte {
	b = slices.Grow(b, int(size))[:size]
	if n, _ := s.file.ReadAt(b, offset); n < len(b) {
		ReadSectors(s.file, b, offset)
	}
	return b
}

// ReadSectors fills b one sector at a time. It fills an unreadable sector with 0xff, so that a checksum detects it.
func ReadSectors(file io.ReaderAt, b []byte, offset int64) {
	for sector := range slices.Chunk(b, SectorBytes) {
		if n, _ := file.ReadAt(sector, offset); n < len(sector) {
			copy(sector, bytes.Repeat([]byte{0xff}, SectorBytes))
		}
		offset += SectorBytes
	}
}
