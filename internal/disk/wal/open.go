package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// A journal is a series of numbered segment files, which hold batches: the records of one Sync each. Each batch names
// the oldest and the newest segment that existed when it was written. A batch is torn if a crash has left some of its
// sectors unwritten. Only the last batch can be torn, and it was never acknowledged. Forget drops a file from the page
// cache.

// Open opens the journal in dir and calls replay, in order, for every record that was synced and not dropped. The
// payload is valid only during the call.
//
// The replayed records are known to be complete and durable only once Open has succeeded: after an error the caller
// must discard them. Open verifies and replays the whole journal before it changes any file.
//
// Open returns a *DamageError, a *ForeignError, a *paxos.NewerError, a *ReplayError that wraps replay's error, an
// *UnsafeFileSystemError, or a file system error.
func Open(fsys FS, dir string, bind Binding, opts Options,
	replay func(kind byte, payload []byte) error) (*Journal, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, err
	}
	if bind.Cluster.IsZero() || bind.Store == 0 {
		return nil, fmt.Errorf("journal %s: a cluster id and a store id are required", dir)
	}
	if opts.Create {
		if err := ensureDir(fsys, dir); err != nil {
			return nil, err
		}
	}
	if c, ok := fsys.(interface{ CheckFileSystem(dir string) error }); ok && !opts.AllowUnsafeFS {
		if err := c.CheckFileSystem(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	r := &recovery{fs: fsys, dir: dir, binding: bind, opts: opts}
	if err := r.list(); err != nil {
		return nil, err
	}
	j := &Journal{fs: fsys, dir: dir, binding: bind, opts: opts, pending: newBatch(bind.seed()),
		linkBatch: newBatch(bind.seed())}
	if len(r.segments) == 0 {
		err = r.create(j)
	} else if err = r.recover(replay); err == nil {
		err = r.makeDurable(j)
	}
	if err != nil {
		_ = j.closeFiles()
		return nil, err
	}
	if r.torn != nil && opts.Torn != nil {
		opts.Torn(r.torn.segment.name, r.torn.offset)
	}
	return j, nil
}

// Exists reports whether dir holds any journal segment. If so, an acceptor without an identity file has lost that file.
func Exists(fsys FS, dir string) (bool, error) {
	r := &recovery{fs: fsys, dir: dir, opts: Options{Create: true}}
	err := r.list()
	return len(r.segments) > 0, err
}

// recovery is the state of Open while it reads the directory.
type recovery struct {
	fs      FS
	dir     string
	binding Binding
	opts    Options

	segments   []uint64     // all segments in the directory, ascending
	temps      []string     // unfinished segments left by a crash
	contiguous []uint64     // the longest suffix of segments without a gap
	last       scannedBatch // the last complete batch; its number is 0 if there is none
	torn       *location    // the start of the torn batch, or nil
	oldest     uint64
}

// list finds the segments and the unfinished segments in the directory. A directory without segments is damaged, unless
// Options.Create is set.
func (r *recovery) list() error {
	names, err := r.fs.ReadDir(r.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		number := segmentNumber(name)
		switch {
		case number != 0:
			r.segments = append(r.segments, number)
		case segmentNumber(strings.TrimSuffix(name, tempSuffix)) != 0:
			r.temps = append(r.temps, name)
		case strings.HasSuffix(name, segmentSuffix):
			return damage(filepath.Join(r.dir, name), 0, "invalid segment name")
		}
	}
	if len(r.segments) == 0 && !r.opts.Create {
		return damage(r.dir, 0, "the journal is missing from this directory")
	}
	return nil
}

// create creates the first segment. A crash before the segment is durable leaves the directory without segments.
func (r *recovery) create(j *Journal) error {
	if err := r.clean(0); err != nil {
		return err
	}
	var neverStop atomic.Bool
	s, err := createSegment(r.fs, r.dir, j.planSegment(1, r.opts.SegmentBytes), &neverStop)
	if err != nil {
		return err
	}
	j.current, j.offset, j.oldest = s, SectorBytes, 1
	j.addSegmentStats(1, s.size)
	return nil
}

// recover verifies and replays the journal in one pass. It first looks for the last batch, which names the segment at
// which the replay begins. That batch is in one of the last two segments, or else the journal is not complete.
func (r *recovery) recover(replayRecord func(kind byte, payload []byte) error) error {
	first := len(r.segments) - 1
	for first > 0 && r.segments[first-1] == r.segments[first]-1 {
		first--
	}
	r.contiguous = r.segments[first:]
	tail, err := r.scanSegments(r.contiguous[max(0, len(r.contiguous)-2):], nil)
	if err != nil {
		return err
	}
	replay := replayTo(r.binding.seed(), r.opts, replayRecord)
	complete, err := r.scanSegments(r.contiguous, func(b *scannedBatch) error {
		if b.segment.number < tail.last.oldest {
			return nil
		}
		return replay(b)
	})
	if err != nil {
		return err
	}
	r.last, r.torn, r.oldest = complete.last, complete.torn, max(1, complete.last.oldest)
	if r.oldest < tail.last.oldest {
		return damage(tail.last.segment.name, tail.last.offset, "the last batch vanished while the journal was read")
	}
	return r.checkComplete()
}

// scanSegments verifies the batches of consecutive segments, and passes each complete batch to visit, which may be nil.
// The scanner that it returns has the last complete batch, and the start of a torn one.
func (r *recovery) scanSegments(numbers []uint64, visit func(*scannedBatch) error) (*scanner, error) {
	s := &scanner{seed: r.binding.seed(), visit: visit}
	if numbers[0] == 1 {
		s.next = 1
	}
	for _, number := range numbers {
		seg, err := openSegment(r.fs, r.dir, number, r.binding)
		if err != nil {
			return nil, err
		}
		// After a failed sync, the page cache may hold data that never reached the disk. For example, a torn batch that
		// an earlier process zeroed could look erased now and reappear later.
		if err = Forget(seg.file); err == nil {
			err = s.scanSegment(seg)
		}
		_ = seg.file.Close()
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// checkComplete checks that every segment from the last batch's oldest to its newest exists. One more segment may have
// been prepared after that batch, and older segments may remain from a DropBefore that a crash interrupted.
func (r *recovery) checkComplete() error {
	current, newest := uint64(1), uint64(1)
	if r.last.number != 0 {
		current, newest = r.last.segment.number, r.last.newest
	}
	first, end := r.contiguous[0], r.contiguous[len(r.contiguous)-1]
	switch {
	case first > r.oldest:
		return damage(filepath.Join(r.dir, segmentName(first-1)), 0,
			"the segment is missing: the journal begins with segment %d", r.oldest)
	case end < newest:
		return damage(filepath.Join(r.dir, segmentName(end+1)), 0,
			"the segment is missing: the last batch refers to segment %d", newest)
	case end > current+1:
		return damage(filepath.Join(r.dir, segmentName(current+1)), SectorBytes,
			"the segment is empty but is not the last")
	}
	return nil
}

// makeDurable makes the replayed journal durable, and prepares j for appending.
func (r *recovery) makeDurable(j *Journal) error {
	// An earlier process may have died before it synced the directory.
	if err := r.fs.SyncDir(r.dir); err != nil {
		return err
	}
	current := uint64(1)
	j.offset, j.oldest = SectorBytes, r.oldest
	if r.last.number != 0 {
		current = r.last.segment.number
		j.last, j.offset = r.last.batchHeader, r.last.offset+r.last.extent()
		j.synced = r.last.position()
	}
	for number := r.oldest; number <= r.contiguous[len(r.contiguous)-1]; number++ {
		s, err := openSegment(r.fs, r.dir, number, r.binding)
		if err != nil {
			return err
		}
		j.addSegmentStats(1, s.size)
		switch number {
		case current:
			j.current = s
		case current + 1:
			j.prepared, j.preparing = s, &preparation{done: make(chan preparationResult), endSlowFill: func() {}}
		default:
			// This segment was fully synced before the current segment came into use.
			s.closeAndEvict()
			continue
		}
		if err := r.makeSegmentDurable(s); err != nil {
			return err
		}
	}
	// Clean up only after the syncs above. The batch that dropped the oldest segments may have existed only in the page
	// cache, if its writer died before syncing it.
	return r.clean(r.oldest)
}

// makeSegmentDurable makes the current or the prepared segment durable as it was read: its last batch and the zeros
// after that batch. It also erases a torn batch, which must happen before anything is appended. The next batch reuses
// the torn batch's number, so a leftover sector would be mistaken for part of the new batch.
func (r *recovery) makeSegmentDurable(s *segment) error {
	if r.torn != nil && r.torn.segment.number == s.number {
		var neverStop atomic.Bool
		if err := writeZeros(s.file, r.torn.offset, s.size, &neverStop); err != nil {
			return err
		}
	}
	if r.last.number != 0 && r.last.segment.number == s.number {
		if err := rewrite(s, r.last.offset, r.last.offset+r.last.extent()); err != nil {
			return err
		}
	}
	if err := s.file.SyncData(); err != nil {
		return err
	}
	return Forget(s.file) // or small writes would write back the large pages that the scan has cached
}

// clean removes the leftovers of crashes: unfinished segments, and dropped segments before oldest.
func (r *recovery) clean(oldest uint64) error {
	names := r.temps
	for _, number := range r.segments {
		if number < oldest {
			names = append(names, segmentName(number))
		}
	}
	for _, name := range names {
		if err := r.fs.Remove(filepath.Join(r.dir, name)); err != nil {
			return err
		}
	}
	if len(names) == 0 {
		return nil
	}
	return r.fs.SyncDir(r.dir)
}

// rewrite writes the last batch again, unchanged. Its writer may have exited after a failed sync, and the kernel then
// marks the unwritten pages clean. Unless Forget evicted these pages, the batch may exist only in the page cache, and
// another sync would not write it (Rebello et al., Can Applications Recover from fsync Failures?, ATC'20).
func rewrite(s *segment, from, to int64) error {
	buf := make([]byte, min(to-from, int64(windowBytes)))
	for from < to {
		n := min(to-from, int64(len(buf)))
		if read, err := s.file.ReadAt(buf[:n], from); int64(read) < n {
			return fmt.Errorf("reading %s at byte %d: %w", s.name, from, err)
		}
		if _, err := s.file.WriteAt(buf[:n], from); err != nil {
			return err
		}
		from += n
	}
	return nil
}

func ensureDir(fsys FS, dir string) error {
	if err := fsys.Mkdir(dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return fsys.SyncDir(filepath.Dir(filepath.Clean(dir)))
}
