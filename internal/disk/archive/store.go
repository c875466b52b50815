package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

// This file writes the archive's two kinds of files to its place, a directory or a bucket. A segment holds log entries,
// and a base is a full backup. A mark is a segment without entries, which records that the log was idle.

// storeSegments stores the queued segments in order. After ctx has ended, it only drains the queue.
//
// A mark is needed only until the next file that starts at the same slot. So storeSegments skips a mark if another
// segment is already queued, and removes a stored mark once that next file is stored. If the place refuses a removal,
// storeSegments tries no more, and leaves the marks to prune.
func (s *followRun) storeSegments(ctx context.Context) {
	var lastMark *Segment
	mayRemove := true
	for segment := range s.segments {
		if segment.isIdle && len(s.segments) > 0 ||
			!s.retryJob(ctx, jobStoreLog, func() error { return s.storeSegment(ctx, segment) }) {
			continue
		}
		if lastMark != nil && lastMark.First == segment.First && mayRemove {
			mayRemove = !errors.Is(s.Place.Remove(ctx, lastMark.Name()), backups.ErrRefused)
		}
		if lastMark = segment; !segment.isIdle {
			lastMark = nil
			s.progress.add(&segment.File, segment.reached, s.clock.now())
			s.Stored(&segment.File)
		}
	}
}

// storeSegment encodes and stores a segment. A retry uses a new name, because the failed attempt may have left a file.
// A large archive costs too much to list for each segment, so there the inspector notices a writer that encrypts.
func (s *followRun) storeSegment(ctx context.Context, segment *Segment) error {
	if !segment.IsMark() && s.progress.isSmall() {
		if err := s.Place.Admit(ctx, s.timeline.Cluster); err != nil {
			return err
		}
	}
	if segment.Writer != "" {
		segment.Writer = randomID()
	} else {
		segment.Writer = s.writer
	}
	content, err := segment.encode(s.compressor, s.Place.Recipients)
	if err != nil {
		return err
	}
	segment.Size = int64(len(content))
	return backups.Put(ctx, s.Place, segment.Name(), content)
}

// baseLoop writes a base whenever one is due, and once at the start if Anew is set.
func (s *followRun) baseLoop(ctx context.Context) {
	for ; ctx.Err() == nil; sleep.For(ctx, pollEvery) {
		if (s.Anew || s.progress.needsBase()) &&
			s.retryJob(ctx, jobWriteBase, func() error { return s.writeBase(ctx) }) {
			s.Anew = false
		}
	}
}

// writeBase writes a base. It commits the file only after the stored log has reached the base's slot, or the archive
// would seem to have a gap before the base.
func (s *followRun) writeBase(ctx context.Context) error {
	var base *File
	out := backups.Writer{Place: s.Place, Recipients: s.Place.Recipients, KeepsChecksum: true}
	defer out.Discard()
	err := s.cluster.WriteState(ctx, func(h snapshot.Header, size int64) (io.Writer, error) {
		if h.Cluster != s.timeline.Cluster {
			return nil, fmt.Errorf("%w: it is that of the cluster %s", errForked, h.Cluster)
		}
		base = &File{Timeline: s.timeline, Writer: randomID(), IsBase: true, First: 1, Last: h.Slot,
			Time: roundUp(s.clock.now())}
		page, _ := s.cluster.ReadLog(ctx, h.Slot+1) // on an error, the name lacks the log's hash (Era)
		base.Era = eraOf(page.History, h.Slot)
		return out.Begin(ctx, base.Name(), size)
	})
	for err == nil && !s.progress.hasLogUpTo(base.Last) {
		sleep.For(ctx, pollEvery)
		err = ctx.Err()
	}
	if err == nil {
		err = s.Place.Admit(ctx, s.timeline.Cluster)
	}
	if err != nil {
		return err
	}
	stored, err := out.Store(nil)
	if base.Size = stored.Size; err == nil {
		s.Stored(base)
		s.progress.add(base, checkpoint{}, s.clock.now())
	}
	return err
}

// retryJob repeats a job until it succeeds or ctx ends, and reports whether it succeeded.
func (s *followRun) retryJob(ctx context.Context, j job, do func() error) bool {
	for range sleep.Tries(ctx, time.Second, j.longestPause()) {
		if ctx.Err() == nil && s.tryJob(ctx, j, do) {
			return true
		}
	}
	return false
}

// tryJob runs a job once, and reports whether it succeeded. It tells the user when a job begins or ceases to fail.
func (s *followRun) tryJob(ctx context.Context, j job, do func() error) bool {
	switch err := do(); {
	case err == nil:
		if s.progress.setProblem(j, "") {
			s.Note("%s works again", j)
		}
		return true
	case errors.Is(err, ErrWasEncrypted):
		s.progress.setProblem(j, err.Error())
		s.refuse(err)
	case ctx.Err() == nil:
		if err = fmt.Errorf("%s fails: %w", j, err); s.progress.setProblem(j, err.Error()) {
			s.Failed(err)
		}
	}
	return false
}
