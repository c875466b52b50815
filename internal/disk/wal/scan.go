package wal

import "fmt"

// A journal's segment files hold batches, each with the records of one Sync. Each sector of a batch begins with a tag
// that has the batch's number, and an unwritten sector is all zeros. A batch is torn if a crash has left some of its
// sectors unwritten. Only the last batch may be torn.

// scanner is one pass over a journal's segments, in order. It detects damage and a torn last batch, and writes nothing.
type scanner struct {
	// seed is the initial value of the checksums, which differs for each disk.
	seed  uint32
	visit func(b *scannedBatch) error // nil in a pass that only verifies

	next   uint64       // the expected number of the next batch; 0 accepts any number
	last   scannedBatch // the last complete batch; its number is 0 if there is none
	torn   *location    // the start of the torn batch, or nil
	window window
	body   []byte
}

// location is a position in a segment, in bytes.
type location struct {
	segment *segment
	offset  int64
}

// scannedBatch is a complete batch and its location.
type scannedBatch struct {
	location
	batchHeader
	body []byte // without the tags; valid until the next batch is read
}

func (f *scannedBatch) position() Position {
	return Position{Segment: f.segment.number, Batch: f.number, Offset: f.offset}
}

// scanSegment scans one segment, whose file must be open.
func (s *scanner) scanSegment(seg *segment) error {
	s.window.reset(seg)
	for offset := int64(SectorBytes); offset < seg.size; {
		sector, err := s.window.sector(offset)
		if err != nil {
			return err
		}
		if isZero(sector) {
			return s.checkTail(seg, offset)
		}
		if s.torn != nil {
			return s.dataAfterTorn(seg, offset)
		}
		h, err := s.header(seg, offset, sector)
		if err != nil {
			return err
		}
		complete, err := s.readBody(seg, offset, h)
		if err != nil {
			return err
		}
		if complete {
			err = s.verifyBatch(scannedBatch{location{seg, offset}, h, s.body})
		} else {
			s.torn = &location{seg, offset}
		}
		if err != nil {
			return err
		}
		offset += h.extent()
	}
	return nil
}

// header decodes and checks the header of the batch that is expected at offset.
func (s *scanner) header(seg *segment, offset int64, sector []byte) (batchHeader, error) {
	h, ok := decodeBatchHeader(sector[tagBytes:], s.seed)
	want := s.next
	if want == 0 {
		want = h.number
	}
	switch {
	case !hasTag(sector, want):
		return h, damage(seg.name, offset, "a sector of batch %d should begin here, but the tag differs", want)
	case !ok:
		return h, damage(seg.name, offset, "the checksum of the header of batch %d does not match", want)
	case h.number != want:
		return h, damage(seg.name, offset, "found batch %d instead of batch %d", h.number, want)
	case s.next != 0 && h.previous != s.last.crc:
		return h, damage(seg.name, offset, "batch %d does not follow the batch before it", want)
	case h.extent() > seg.size-offset:
		return h, damage(seg.name, offset, "batch %d reaches beyond its segment", want)
	case h.oldest > seg.number || h.newest < seg.number:
		return h, damage(seg.name, offset, "batch %d does not list its own segment", want)
	}
	return h, nil
}

// readBody assembles a batch's body from its sectors into s.body, and reports whether every sector was written.
func (s *scanner) readBody(seg *segment, offset int64, h batchHeader) (complete bool, err error) {
	if s.body = s.body[:0]; cap(s.body) < int(h.extent()) {
		s.body = takeBuffer(int(h.extent()), 2*cap(s.body))
	}
	complete = true
	for at := offset; at < offset+h.extent(); at += SectorBytes {
		sector, err := s.window.sector(at)
		switch {
		case err != nil:
			return false, err
		case isZero(sector):
			complete = false
		case !hasTag(sector, h.number):
			return false, damage(seg.name, at, "a sector of batch %d has a wrong tag", h.number)
		}
		s.body = append(s.body, sector[tagBytes:]...)
	}
	return complete, nil
}

// verifyBatch verifies a batch that has all of its sectors. A crash cannot explain a checksum mismatch in such a batch,
// so a mismatch is damage, even in the last batch.
func (s *scanner) verifyBatch(b scannedBatch) error {
	defect, _ := checkRecords(b.batchHeader, b.body, s.seed, nil)
	if defect != nil {
		return damage(b.segment.name, b.offset+diskOffset(defect.at), "batch %d: %s", b.number, defect.reason)
	}
	s.last, s.next = b, b.number+1
	if s.visit == nil {
		return nil
	}
	return s.visit(&s.last)
}

// checkTail checks the rest of a segment, from the first unwritten sector after a batch. The rest must be zero too,
// unless that sector is the missing first sector of a torn batch. Then the batch's length is unknown, and its other
// sectors may be anywhere in the rest of the segment.
func (s *scanner) checkTail(seg *segment, offset int64) error {
	for at := offset; at < seg.size; at += SectorBytes {
		sector, err := s.window.sector(at)
		if err != nil {
			return err
		}
		if isZero(sector) {
			continue
		}
		if s.torn != nil && *s.torn != (location{seg, offset}) {
			return s.dataAfterTorn(seg, at)
		}
		if s.next == 0 || !hasTag(sector, s.next) {
			return damage(seg.name, at, "data follows the end of the journal at byte %d", offset)
		}
		if s.torn == nil {
			s.torn = &location{seg, offset}
		}
	}
	return nil
}

func (s *scanner) dataAfterTorn(seg *segment, at int64) error {
	return damage(seg.name, at, "data follows batch %d, which lacks a sector (%s, byte %d)",
		s.next, s.torn.segment.name, s.torn.offset)
}

// replayTo returns a scan visitor that passes each record of a batch to replayRecord.
func replayTo(seed uint32, opts Options, replayRecord func(kind byte, payload []byte) error) func(*scannedBatch) error {
	return func(b *scannedBatch) error {
		if opts.AtBatch != nil {
			opts.AtBatch(b.position())
		}
		_, err := checkRecords(b.batchHeader, b.body, seed, func(at int, kind byte, payload []byte) error {
			if err := replayRecord(kind, payload); err != nil {
				return &ReplayError{File: b.segment.name, Offset: b.offset + diskOffset(at), Err: err}
			}
			return nil
		})
		return err
	}
}

// window buffers reads of a segment, windowBytes at a time.
type window struct {
	seg  *segment
	buf  []byte
	from int64 // offset of buf in seg
}

const windowBytes = 256 << 10

func (w *window) reset(seg *segment) {
	w.seg, w.buf = seg, w.buf[:0]
}

// sector returns the sector at offset in the segment. The result is valid until the next call.
func (w *window) sector(offset int64) ([]byte, error) {
	if offset < w.from || offset+SectorBytes > w.from+int64(len(w.buf)) {
		n := min(w.seg.size-offset, windowBytes)
		if int64(cap(w.buf)) < n {
			w.buf = make([]byte, n)
		}
		w.buf, w.from = w.buf[:n], offset
		if read, err := w.seg.file.ReadAt(w.buf, offset); read < len(w.buf) {
			w.buf = w.buf[:0]
			return nil, fmt.Errorf("reading %s at byte %d: %w", w.seg.name, offset, err)
		}
	}
	return w.buf[offset-w.from:][:SectorBytes], nil
}
