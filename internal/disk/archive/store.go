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

// storeSegments stores the queued segments in their order. After ctx has ended, it only empties the queue. The mark of
// an idle log is removed once a later file says as much.
func (s *session) storeSegments(ctx context.Context) {
	var lastMark *Segment
	mayRemove := true
	for segment := range s.segments {
		if segment.isIdle && len(s.segments) > 0 ||
			!s.persist(ctx, storing, func() error { return s.storeSegment(ctx, segment) }) {
			continue
		}
		if lastMark != nil && lastMark.First == segment.First && mayRemove { // a mark that stays is pruned later
			mayRemove = !errors.Is(s.Place.Remove(ctx, lastMark.Name()), backups.ErrRefused)
		}
		if lastMark = segment; !segment.isIdle {
			lastMark = nil
			s.progress.add(&segment.File, segment.reached, s.clock.now())
			s.Stored(&segment.File)
		}
	}
}

// storeSegment takes a new name after a failure, because the failed try may have left a file.
func (s *session) storeSegment(ctx context.Context, segment *Segment) error {
	if segment.Writer != "" {
		segment.Writer = drawID()
	} else {
		segment.Writer = s.writer
	}
	content, err := segment.encode(s.compressor, s.Recipients)
	if err != nil {
		return err
	}
	segment.Size = int64(len(content))
	return backups.Put(ctx, s.Place, segment.Name(), content)
}

// keepBases writes a base whenever one is due.
func (s *session) keepBases(ctx context.Context) {
	for ; ctx.Err() == nil; sleep.For(ctx, pollEvery) {
		if (s.Anew || s.progress.needsBase()) && s.persist(ctx, writingBase, func() error { return s.writeBase(ctx) }) {
			s.Anew = false
		}
	}
}

// writeBase names the base only after the log has reached it, or the archive would seem to have a gap before it.
func (s *session) writeBase(ctx context.Context) error {
	var base *File
	out := backups.Writer{Place: s.Place, Recipients: s.Recipients, KeepsChecksum: true}
	defer out.Discard()
	err := s.cluster.WriteState(ctx, func(h snapshot.Header, size int64) (io.Writer, error) {
		if h.Cluster != s.timeline.Cluster {
			return nil, fmt.Errorf("%w: it is that of the cluster %s", errForked, h.Cluster)
		}
		base = &File{Timeline: s.timeline, Writer: drawID(), IsBase: true, First: 1, Last: h.Slot,
			Time: roundUp(s.clock.now())}
		page, _ := s.cluster.ReadLog(ctx, h.Slot+1) // without it, only the timeline tells the base's history
		base.Era = eraOf(page.History, h.Slot)
		return out.Begin(ctx, base.Name(), size)
	})
	for err == nil && !s.progress.hasLogUpTo(base.Last) {
		sleep.For(ctx, pollEvery)
		err = ctx.Err()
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

// persist repeats a job until it succeeds or ctx ends, and reports whether it has succeeded.
func (s *session) persist(ctx context.Context, j job, do func() error) bool {
	for pause := time.Second; ctx.Err() == nil; pause = min(2*pause, j.longestPause()) {
		if s.attempt(ctx, j, do) {
			return true
		}
		sleep.For(ctx, pause)
	}
	return false
}

// attempt does a job once, and reports whether it has succeeded.
func (s *session) attempt(ctx context.Context, j job, do func() error) bool {
	switch err := do(); {
	case err == nil:
		if s.progress.setProblem(j, "") {
			s.Note("%s works again", j)
		}
		return true
	case ctx.Err() == nil:
		if err = fmt.Errorf("%s fails: %w", j, err); s.progress.setProblem(j, err.Error()) {
			s.Failed(err)
		}
	}
	return false
}
