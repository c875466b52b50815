package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/disk/backups"
)

// A follower that starts must find out where to continue the archive. The archive's segments (files of log entries)
// form timelines. Each timeline is one continuous log, encrypted to one set of age keys. A fork means that the
// cluster's log contradicts a timeline, because the cluster has lost writes.

// resume returns a segmenter, which cuts the cluster's log into segments, at the point where the archive continues. It
// starts a new timeline unless an existing one has this follower's keys and matches the cluster's history.
func (s *followRun) resume(ctx context.Context) (*segmenter, error) {
	entries, err := backups.Files(ctx, s.Place, anyPrefix)
	if err != nil {
		return nil, err
	}
	end, err := s.readEnd(ctx)
	if err != nil {
		return nil, err
	}
	catalog, err := s.Place.admit(ctx, end.Cluster, entries)
	if err != nil {
		return nil, err
	}
	needsBase, err := s.Place.needsBaseInClear(ctx, end.Cluster, catalog)
	if err != nil {
		return nil, err
	}
	s.Anew = s.Anew || needsBase
	last, hasForked, err := s.findLast(ctx, catalog, end)
	if err != nil {
		return nil, err
	}
	var t *segmenter
	switch {
	case last == nil && hasForked:
		s.Failed(fmt.Errorf("%w: the cluster has lost writes, and goes on with another history; the archive keeps "+
			"both", errForked))
		t = segmenterAt(Timeline{end.Cluster, randomID() + forkSuffix}, end)
	case last == nil:
		t = segmenterAt(Timeline{end.Cluster, randomID()}, end)
	case last.recipientsID != recipientsHash(s.Place.Recipients):
		s.Note("the archive is not encrypted to these keys, so a new base is needed")
		last.ID = randomID()
		t = newSegmenter(last, minTime(last.Time, roundDown(end.asked)))
		t.closeSegment()
	default:
		t, s.progress.last = newSegmenter(last, minTime(last.Time, roundDown(end.asked))), last.File
	}
	s.Note("following the cluster %s", end.Cluster)
	s.timeline, s.progress.timeline = t.open.Timeline, t.open.Timeline
	return t, nil
}

// recentTimelineAge is how long ago a timeline with the follower's keys may have ended, and still be preferred to a
// longer timeline with other keys.
const recentTimelineAge = 10 * time.Minute

// findLast returns the last intact segment of the longest timeline that the cluster's log continues, or nil. end is the
// page at the end of that log. findLast prefers a recent timeline with the follower's keys. hasForked reports whether
// the log contradicts a timeline.
func (s *followRun) findLast(ctx context.Context, c Catalog, end timedPage) (last *Segment, hasForked bool, _ error) {
	for _, files := range c.timelines() {
		if last != nil && end.arrived.Sub(files.lastFile().Time) > recentTimelineAge {
			continue
		}
		head, err := s.lastSegment(ctx, files)
		if err != nil {
			return nil, false, err
		} else if head == nil {
			continue
		}
		switch err := s.checkContinues(ctx, head, end); {
		case errors.Is(err, errForked):
			hasForked = true
		case err != nil:
			return nil, false, err
		case head.recipientsID == recipientsHash(s.Place.Recipients):
			return head, hasForked, nil
		case last == nil:
			last = head
		}
	}
	return last, hasForked, nil
}

// checkContinues returns errForked unless the cluster's log continues the segment last. It compares the segment with
// the page that follows it, if that is not truncated, and with end, the page at the end of the log.
func (s *followRun) checkContinues(ctx context.Context, last *Segment, end timedPage) error {
	page, err := s.cluster.ReadLog(ctx, last.Last+1)
	if err != nil && !errors.Is(err, ErrTruncated) { // readLog handles truncated slots later
		return err
	} else if err == nil && last.checkContinuedBy(page) != nil {
		return last.checkContinuedBy(page)
	}
	return last.checkContinuedBy(end.LogPage)
}

// lastSegment returns a timeline's last intact segment, or nil. It checks the file, because its writer may have been
// killed before it read the file back.
func (s *followRun) lastSegment(ctx context.Context, timeline Catalog) (*Segment, error) {
	for _, f := range slices.Backward(timeline) {
		if f.IsBase || f.Damage != "" {
			continue
		}
		segment, err := s.reader.Check(ctx, f)
		damage, err := s.reader.RecordReadResult(ctx, f, err)
		if damage == nil {
			return segment, err
		}
		s.Note("%v", damage)
	}
	return nil, nil
}
