package wal

// reader reads single batches again. Who asks for one mostly asks for the next one
// too: so the segment stays open, and what was read of it beyond the batch is kept.
type reader struct {
	scan
	seg *segment
	// synced is the last batch when the piece was begun: what was written later may
	// be missing in it.
	synced uint64
}

// Read hands the records of a batch to visit once more, in order; a payload is
// valid during the call only. The position is one that Position or AtBatch gave, of
// a segment that was not dropped since. Errors are a *DamageError or those of the
// file system, and final as those of Sync: a disk that does not give back what it
// holds is asked for nothing more.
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
	r := &j.again
	if r.seg == nil || r.seg.number != at.Segment {
		r.close()
		seg, err := openSegment(j.fs, j.dir, at.Segment, j.bind)
		if err != nil {
			return err
		}
		r.seg, r.seed, r.synced = seg, j.bind.seed(), 0
	}
	if r.synced < at.Batch {
		r.piece.reset(r.seg)
		r.synced = j.synced.Batch
	}
	return r.one(at, visit)
}

func (r *reader) one(at Position, visit func(kind byte, payload []byte)) error {
	sector, err := r.piece.sector(at.Offset)
	if err != nil {
		return err
	}
	h, err := r.header(r.seg, at.Offset, sector)
	if err != nil {
		return err
	}
	whole, err := r.gather(r.seg, at.Offset, h)
	switch {
	case err != nil:
		return err
	case !whole || h.number != at.Batch:
		return damage(r.seg.name, at.Offset, "batch %d is missing", at.Batch)
	}
	flaw, _ := checkRecords(h, r.body, r.seed, func(_ int, kind byte, payload []byte) error { visit(kind, payload); return nil })
	if flaw != nil {
		return damage(r.seg.name, at.Offset+placeOf(flaw.at), "batch %d: %s", at.Batch, flaw.reason)
	}
	if cap(r.body) > keptBufferBytes {
		r.body = nil
	}
	return nil
}

func (r *reader) close() {
	if r.seg != nil {
		_ = r.seg.file.Close() // it was only read
		*r = reader{}
	}
}
