package wal

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/pace"
)

// maxFreeing limits the file descriptors that one DropBefore keeps open.
const maxFreeing = 512

// minFreeToPause is the free space that a disk must have for Journal.freeSegments to pause between segments. An
// acceptor counts as full well below that.
const minFreeToPause = 1 << 30

// Journal is an open journal. Only Stats is safe for concurrent use.
//
// A journal is a series of segments, which are files of fixed size. Each Sync appends one batch of records to the
// current segment. The next segment is created ahead of time, in a preparation, so that the switch to it (a roll) need
// not wait.
type Journal struct {
	fs      FS
	dir     string
	binding Binding
	opts    Options

	current   *segment
	previous  *segment // the segment before current, or nil; it stays in the page cache for readers that lag slightly
	offset    int64    // of the next batch in current
	last      batchHeader
	synced    Position
	oldest    uint64 // the first segment that is kept
	pending   *batch
	linkBatch *batch // always empty; see roll
	meanBatch int    // the bytes of recent batches, as a moving average
	reader    batchReader
	freeing   sync.WaitGroup // see freeSegments
	closing   atomic.Bool    // tells Journal.freeSegments to stop pausing

	preparing   *preparation // nil until the segment after current is requested
	prepared    *segment     // the result of preparing, if it succeeded
	prepareErr  error        // the result of preparing, if it failed
	retryOffset int64        // after a preparation found no room, the offset in current at which to retry

	err   error // the first failure; no I/O starts after it
	stats struct {
		diskBytes, segments, writtenBytes, records, syncs, lastSync atomic.Int64
		last                                                        atomic.Bool
	}
}

// Append adds a record to the batch that the next Sync makes durable. It copies the payload and does no I/O. If the
// record would take the batch over MaxBatchBytes, the journal fails, and Sync returns the error.
func (j *Journal) Append(kind byte, payload []byte) {
	if j.err != nil {
		return
	}
	if !j.pending.fits(len(payload)) {
		_ = j.fail(fmt.Errorf("more than %d bytes were appended between two syncs", MaxBatchBytes))
		return
	}
	j.pending.append(kind, payload)
}

// Sync makes all records appended since the last Sync durable as one batch: a crash keeps all of them or none. The
// first error is final. Nobody knows what reached the disk, so the journal never uses the disk again, and every later
// call returns the same error. The caller must exit without sending any message that depends on the batch.
func (j *Journal) Sync() error {
	if j.err != nil || j.pending.count == 0 {
		return j.err
	}
	if err := j.flush(); err != nil {
		return j.fail(err)
	}
	return nil
}

// Position returns the position of the last synced batch, or the zero Position if there is none.
func (j *Journal) Position() Position { return j.synced }

// DropBefore removes all segments before number, which must not exceed Position().Segment. It first syncs the appended
// records in a batch whose header names the new oldest segment. So after a crash at any moment, the journal replays
// from either the old or the new beginning. As with Sync, an I/O error is final.
func (j *Journal) DropBefore(number uint64) error {
	if j.err != nil || number <= j.oldest {
		return j.err
	}
	if number > j.Position().Segment {
		return fmt.Errorf("journal %s: segment %d is not in use yet: only segments before %d can be dropped",
			j.dir, number, j.Position().Segment)
	}
	from := j.oldest
	j.oldest = number
	if err := j.flush(); err != nil {
		return j.fail(err)
	}
	// A removed file keeps its disk space for as long as it is open.
	if j.reader.seg != nil && j.reader.seg.number < number {
		j.reader.close()
	}
	if j.previous != nil && j.previous.number < number {
		j.previous.closeAndEvict()
		j.previous = nil
	}
	if err := j.remove(from, number); err != nil {
		return j.fail(err)
	}
	if j.retryOffset = 0; j.preparing == nil {
		j.prepareNext()
	}
	return nil
}

// remove deletes segments while they are open, so that the file system frees their blocks only when freeSegments closes
// them.
func (j *Journal) remove(from, to uint64) error {
	var files []File
	defer func() { j.freeSegments(files) }()
	for ; from < to; from++ {
		name := filepath.Join(j.dir, segmentName(from))
		f, err := j.fs.Open(name)
		if err != nil {
			return err
		}
		files = append(files, f)
		size, err := f.Size()
		if err == nil {
			err = j.fs.Remove(name)
		}
		if err != nil {
			return err
		}
		j.addSegmentStats(-1, -size)
		if len(files) > maxFreeing {
			_ = files[0].Close()
			files = files[1:]
		}
	}
	return j.fs.SyncDir(j.dir)
}

// freeSegments closes removed segments, in the background unless the journal needs their space now. Freeing can take
// longer than an election timeout, and all acceptors truncate at the same moment, so the leader would lose its quorum.
func (j *Journal) freeSegments(files []File) {
	if j.opts.Inline || j.preparing == nil || !j.hasRoomForSegment() {
		for _, f := range files {
			_ = f.Close() // nothing was written to it
		}
		return
	}
	j.freeing.Go(func() {
		steps := pace.Begin(backgroundDutyDivisor)
		for _, f := range files {
			_ = f.Close()
			if !j.closing.Load() && j.hasFree(minFreeToPause) {
				steps.Rest(context.Background())
			}
		}
	})
}

// Close waits for the journal's goroutines and closes its files. It does not sync: unsynced records are discarded.
func (j *Journal) Close() error {
	_ = j.fail(ErrClosed)
	if j.preparing != nil && j.prepared == nil && j.prepareErr == nil {
		j.finishPreparation(<-j.preparing.done)
	}
	j.closing.Store(true)
	j.freeing.Wait()
	return j.closeFiles()
}

func (j *Journal) closeFiles() error {
	var errs [3]error
	for i, s := range []*segment{j.previous, j.current, j.prepared} {
		if s != nil {
			errs[i] = s.file.Close()
		}
	}
	j.previous, j.current, j.prepared, j.preparing = nil, nil, nil, nil
	j.reader.close()
	return errors.Join(errs[:]...)
}

// Stats returns the journal's counters. It may be called from any goroutine.
func (j *Journal) Stats() Stats {
	s := &j.stats
	return Stats{
		DiskBytes: s.diskBytes.Load(), Segments: s.segments.Load(), WrittenBytes: s.writtenBytes.Load(),
		Records: s.records.Load(), Syncs: s.syncs.Load(), LastSync: time.Duration(s.lastSync.Load()), LastSegment: s.last.Load(),
	}
}

func (j *Journal) addSegmentStats(segments, bytes int64) {
	j.stats.segments.Add(segments)
	j.stats.diskBytes.Add(bytes)
}

// fail records err as the result of every later call, unless the journal has already failed. A running preparation
// stops at its next step, and its segment is not used.
func (j *Journal) fail(err error) error {
	if j.err == nil {
		j.err = fmt.Errorf("journal %s: %w", j.dir, err)
	}
	if j.preparing != nil {
		j.preparing.stop.Store(true)
		j.preparing.endSlowFill()
	}
	return j.err
}

// flush writes and syncs the pending batch, even if it is empty. It rolls to the next segment if the batch does not
// fit. A preparation fills its segment slowly in the background, so flush tells it to hurry (endSlowFill) once three
// quarters of the current segment are used.
func (j *Journal) flush() error {
	j.pollPreparation()
	if j.prepareErr != nil {
		// Any failed write or sync is final, including a failure in a preparation.
		return j.prepareErr
	}
	begin := j.opts.Now()
	need := int64(len(j.pending.buf))
	if need > roomInSegment(j.current.size, j.offset) {
		if err := j.roll(need); err != nil {
			return err
		}
	}
	if err := j.write(j.pending); err != nil {
		return err
	}
	took := j.opts.Now().Sub(begin)
	j.stats.records.Add(int64(j.pending.count))
	j.stats.lastSync.Store(int64(took))
	if j.opts.Synced != nil {
		j.opts.Synced(int(j.pending.count), took)
	}
	j.pending.reset()
	// Prepare the next segment only once current holds a batch, so that the journal ends in at most one empty segment.
	if j.preparing == nil {
		j.prepareNext()
	} else if j.offset > j.current.size/4*3 {
		j.preparing.endSlowFill()
	}
	return nil
}

// write appends a batch to the current segment and makes it durable.
func (j *Journal) write(b *batch) error {
	newest := j.current.number
	if j.prepared != nil {
		newest = j.prepared.number
	}
	h := b.seal(batchHeader{number: j.last.number + 1, oldest: j.oldest, newest: newest, previous: j.last.crc})
	if _, err := j.current.file.WriteAt(b.padded(j.offset, j.current.size), j.offset); err != nil {
		return fmt.Errorf("writing batch %d to %s: %w", h.number, j.current.name, err)
	}
	if err := j.current.file.SyncData(); err != nil {
		return fmt.Errorf("syncing batch %d in %s: %w", h.number, j.current.name, err)
	}
	j.last = h
	j.synced = Position{Segment: j.current.number, Batch: h.number, Offset: j.offset}
	j.offset += int64(len(b.buf))
	j.meanBatch += (len(b.buf) - j.meanBatch) / 16
	j.stats.writtenBytes.Add(int64(len(b.buf)))
	j.stats.syncs.Add(1)
	return nil
}

// roll switches to the next segment, and ensures that it has room for need bytes.
//
// The last batch of the old segment must name the new segment as newest, or recovery could not detect the loss of the
// new segment. Usually the last batch already does, because the preparation finished long before. Otherwise roll writes
// an empty batch, the link, for which every segment reserves a sector.
func (j *Journal) roll(need int64) error {
	next, err := j.nextSegment(need)
	if err != nil {
		return err
	}
	if j.last.newest < next.number {
		j.linkBatch.reset()
		if err := j.write(j.linkBatch); err != nil {
			return err
		}
	}
	j.previous.closeAndEvict()
	j.previous, j.current, j.offset = j.current, next, SectorBytes
	j.preparing, j.prepared, j.retryOffset = nil, nil, 0
	return nil
}

// nextSegment returns the next segment, with room for need bytes. It waits for the preparation or creates the segment
// itself.
func (j *Journal) nextSegment(need int64) (*segment, error) {
	if j.preparing != nil && j.prepared == nil && j.prepareErr == nil {
		j.preparing.endSlowFill()
		j.finishPreparation(<-j.preparing.done)
	}
	if j.prepareErr != nil {
		return nil, j.prepareErr
	}
	if j.prepared != nil && need <= roomInSegment(j.prepared.size, SectorBytes) {
		return j.prepared, nil
	}
	// No segment was prepared, or the batch is too large for the prepared segment.
	size := max(j.opts.SegmentBytes, SectorBytes+need+SectorBytes)
	var neverStop atomic.Bool
	s, err := createSegment(j.fs, j.dir, j.planSegment(j.current.number+1, size), &neverStop)
	if err != nil {
		return nil, err
	}
	if j.prepared != nil {
		_ = j.prepared.file.Close() // Nothing was ever written to it.
		j.addSegmentStats(-1, -j.prepared.size)
	}
	j.addSegmentStats(1, s.size)
	j.prepared = s
	return s, nil
}

// pollPreparation receives the result of the preparation if it has finished. It does not wait.
func (j *Journal) pollPreparation() {
	if j.preparing == nil {
		return
	}
	select {
	case p := <-j.preparing.done:
		j.finishPreparation(p)
	default:
	}
}

// finishPreparation records the result of a preparation. If the disk had no room, the preparation is discarded and
// retried later.
func (j *Journal) finishPreparation(p preparationResult) {
	if errors.Is(p.err, errNoRoom) {
		j.preparing, j.retryOffset = nil, j.offset+j.current.size/8
		return
	}
	j.prepared, j.prepareErr = p.segment, p.err
	if p.segment != nil {
		j.addSegmentStats(1, p.segment.size)
	}
}

func (j *Journal) planSegment(number uint64, size int64) segmentPlan {
	return segmentPlan{
		segmentHeader:   segmentHeader{binding: j.binding, number: number, size: size},
		forLargeBatches: j.meanBatch >= largeBatchBytes,
	}
}
