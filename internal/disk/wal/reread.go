package wal

// batchReader rereads single batches (the records of one Sync) for Journal.Read. A caller usually asks for the
// following batch next, so batchReader keeps the segment file open, and keeps the bytes that it read ahead in the
// scanner's window.
type batchReader struct {
	scanner
	seg *segment
	// synced is the last synced batch at the time the window was reset. Later batches may be missing from the window.
	synced uint64
}

// Read calls visit for each record of one batch, in order. The payload is valid only during the call. The position must
// come from Position or Options.AtBatch, and its segment must not have been dropped. Read returns a *DamageError or a
// file system error. As with Sync, an error is final: a disk that cannot return its data is not used again.
func (j *Journal) Read(at Position, visit func(kind byte, payload []byte)) error {
	if j.err != nil {
		return j.err
	}
	if err := j.read(at, visit); err != nil {
		return j.fail(err)
	}
	return nil
}

func (j *Journal) read(at Position, visit func(kind byte, payload []byte)) error {
	r := &j.reader
	if r.seg == nil || r.seg.number != at.Segment {
		r.close()
		seg, err := openSegment(j.fs, j.dir, at.Segment, j.binding)
		if err != nil {
			return err
		}
		r.seg, r.seed, r.synced = seg, j.binding.seed(), 0
	}
	if r.synced < at.Batch {
		r.window.reset(r.seg)
		r.synced = j.synced.Batch
	}
	return r.readBatch(at, visit)
}

func (r *batchReader) readBatch(at Position, visit func(kind byte, payload []byte)) error {
	sector, err := r.window.sector(at.Offset)
	if err != nil {
		return err
	}
	h, err := r.header(r.seg, at.Offset, sector)
	if err != nil {
		return err
	}
	complete, err := r.readBody(r.seg, at.Offset, h)
	switch {
	case err != nil:
		return err
	case !complete || h.number != at.Batch:
		return damage(r.seg.name, at.Offset, "batch %d is missing", at.Batch)
	}
	defect, _ := checkRecords(h, r.body, r.seed, func(_ int, kind byte, payload []byte) error {
		visit(kind, payload)
		return nil
	})
	if defect != nil {
		return damage(r.seg.name, at.Offset+diskOffset(defect.at), "batch %d: %s", at.Batch, defect.reason)
	}
	r.body = releaseLarge(r.body)
	return nil
}

func (r *batchReader) close() {
	if r.seg != nil {
		_ = r.seg.file.Close() // it was only read
		*r = batchReader{}
	}
}
