package wal

import (
	"bytes"
	"io"
	"slices"
)

// DamagedSegment reads the intact batches of a segment that may be damaged anywhere. It is for recovery tools only: it cannot
// tell what is missing, so no acceptor may vote based on its results.
type DamagedSegment struct {
	// Binding is the journal's binding, or zero if no batch is intact. Damaged counts the sectors and batches that
	// cannot be read.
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

// ReadDamagedSegment passes each intact record of a segment to visit, with the offset of its batch. The payload is valid only
// during the call. The batches' checksums decide which of the candidates is the journal's binding.
func ReadDamagedSegment(file io.ReaderAt, size int64, candidates []Binding, visit func(int64, byte, []byte)) *DamagedSegment {
	w := &DamagedSegment{file: file, size: size}
	var window []byte
	for offset := int64(SectorBytes); offset+SectorBytes <= size; {
		if len(window) < SectorBytes {
			window = w.read(window[:0:0], offset, min(windowBytes, size-offset))
		}
		extent := int64(SectorBytes)
		if sector := window[:SectorBytes]; !isZero(sector) {
			if h, ok := w.header(sector, candidates); !ok || h.extent() > size-offset {
				w.Damaged++
			} else if extent = h.extent(); !w.Batch(offset, func(kind byte, b []byte) { visit(offset, kind, b) }) {
				w.Damaged++
			}
		}
		offset, window = offset+extent, window[min(extent, int64(len(window))):]
	}
	return w
}

func (w *DamagedSegment) header(sector []byte, candidates []Binding) (batchHeader, bool) {
	if w.Binding != (Binding{}) {
		candidates = []Binding{w.Binding}
	}
	for _, b := range candidates {
		if h, ok := decodeBatchHeader(sector[tagBytes:], b.seed()); ok {
			w.Binding = b
			return h, true
		}
	}
	return batchHeader{}, false
}

// Batch passes the records of the batch at offset to visit, up to the first damaged record. It reports whether all
// records were intact.
func (w *DamagedSegment) Batch(offset int64, visit func(kind byte, payload []byte)) bool {
	w.body = w.read(w.body[:0], offset, SectorBytes)
	h, ok := w.header(w.body, nil)
	if !ok || h.extent() > w.size-offset {
		return false
	}
	sectors := w.read(w.body[:0], offset, h.extent())
	w.body = sectors[:0]
	for sector := range slices.Chunk(sectors, SectorBytes) {
		w.body = append(w.body, sector[tagBytes:]...)
	}
	flaw, _ := checkRecords(h, w.body, w.Binding.seed(), func(_ int, kind byte, payload []byte) error {
		visit(kind, payload)
		return nil
	})
	return flaw == nil
}

func (w *DamagedSegment) read(b []byte, offset, size int64) []byte {
	b = slices.Grow(b, int(size))[:size]
	if n, _ := w.file.ReadAt(b, offset); n < len(b) {
		ReadSectors(w.file, b, offset)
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
