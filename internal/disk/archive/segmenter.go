package archive

import (
	"errors"
	"fmt"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// segmentBytes is the total size of values at which a segment is closed early.
const segmentBytes = 4 << 20

// errForked means that the cluster's log contradicts the archived log (the timeline), because old copies of its disks
// were put back, or because it is another cluster.
var errForked = errors.New("the cluster's log is no longer the one in the archive")

// checkpoint records that every write acknowledged before time is in a slot below next.
type checkpoint struct {
	next paxos.Slot
	time time.Time
}

// timedPage is a page of the log, with the times at which it was requested and at which it arrived. Its Watermark is
// the first slot that the learner has not applied. IsLatest means that a quorum confirmed the watermark after the
// request.
type timedPage struct {
	api.LogPage
	asked, arrived time.Time
}

// segmenter turns pages of the log into segments, the archive's files of consecutive entries. A segment without entries
// is a mark, which records that the log was idle. The segmenter does no I/O, and reads no clock. Its field bytes is the
// size of the open segment's values, and reached is the latest checkpoint.
type segmenter struct {
	open      Segment   // the segment that entries are added to
	openedAt  time.Time // when open got its first entry
	bytes     int
	reached   checkpoint
	watermark paxos.Slot // the highest watermark of any page so far
	closed    []*Segment // segments that takeClosed has not returned yet
}

// newSegmenter returns a segmenter that continues after a segment. No entry gets an earlier time than from.
func newSegmenter(after *Segment, from time.Time) *segmenter {
	return &segmenter{open: Segment{History: after.History, Revision: after.Revision, logTime: after.logTime,
		File: File{Timeline: after.Timeline, First: after.Last + 1, Last: after.Last, Time: from}}}
}

// segmenterAt returns a segmenter that begins at a page's watermark, with a mark. The page must have
// IsLatest set.
func segmenterAt(timeline Timeline, page timedPage) *segmenter {
	t := newSegmenter(&Segment{File: File{Timeline: timeline, Last: page.Watermark - 1}, Revision: page.Revision,
		History: historyUpTo(page.History, page.Watermark-1), logTime: page.Now}, roundDown(page.asked))
	t.closeSegment()
	return t
}

func roundDown(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli()) }

// roundUp returns the first whole millisecond after t.
func roundUp(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli() + 1) }

// historyUpTo returns a history that ends with slot and has only that slot's era. It returns nil if h does not cover
// slot.
func historyUpTo(h *paxos.History, slot paxos.Slot) *paxos.History {
	if era, known := h.At(slot); known {
		return &paxos.History{Next: slot + 1, Eras: []paxos.Era{era}}
	}
	return nil
}

func (t *segmenter) next() paxos.Slot { return t.open.Last + 1 }

// checkContinuedBy returns errForked unless the log that a page comes from is a continuation of s.
func (s *Segment) checkContinuedBy(page api.LogPage) error {
	switch {
	case page.Cluster != s.Cluster:
		return fmt.Errorf("%w: it is that of the cluster %s", errForked, page.Cluster)
	case page.History.Conflicts(s.History), page.IsLatest && page.Watermark <= s.Last:
		return fmt.Errorf("%w: it has another history below slot %d", errForked, s.Last+1)
	}
	return nil
}

// add appends a page's entries. It starts a new segment with each era (a run of slots whose values one leader made, see
// Value.Author), so that a segment's name identifies its history.
//
// An entry's time is the page's arrival minus the entry's age in log time. Log time never runs faster than a wall
// clock, so that time can only be too late, and a restore up to a moment never includes a later write.
func (t *segmenter) add(page timedPage) error {
	if err := t.open.checkContinuedBy(page.LogPage); err != nil {
		return err
	} else if !areConsecutiveFrom(t.next(), page.Entries) {
		return fmt.Errorf("a learner sent other slots than those from %d on", t.next())
	}
	if maxTime(t.open.Time, t.reached.time).After(page.arrived.Add(ClockSlack)) { // a clock that was ahead was set back
		t.flush()
		t.open.Time, t.reached = time.Time{}, checkpoint{}
	}
	t.watermark = max(t.watermark, page.Watermark)
	s, now := &t.open, page.Now
	for i := range page.Entries {
		now = max(now, page.Entries[i].Value.Time) // so that no entry's age is negative
	}
	for _, e := range page.Entries {
		if n := len(s.Entries); n > 0 && s.Entries[n-1].Value.Author != e.Value.Author {
			t.noteHistory(page.History)
			t.closeSegment()
		}
		if len(s.Entries) == 0 {
			t.openedAt = page.arrived
		}
		entryAge := time.Duration(now-e.Value.Time)*time.Millisecond - timeError
		proposed := maxTime(page.arrived.Add(-max(entryAge, 0)), t.reached.time) // it came after the last checkpoint
		s.Last, s.Time, s.Revision, s.logTime = e.Slot, maxTime(s.Time, roundUp(proposed)), 0, e.Value.Time
		s.Entries, s.Times, t.bytes = append(s.Entries, e), append(s.Times, s.Time), t.bytes+e.Value.Size()
	}
	if t.noteHistory(page.History); page.Watermark == t.next() {
		if s.Revision = max(s.Revision, page.Revision); page.IsLatest {
			t.reached = checkpoint{t.next(), page.asked}
		}
	}
	return nil
}

// noteHistory sets the history of the open segment, if h covers the segment's last slot.
func (t *segmenter) noteHistory(h *paxos.History) {
	if h = historyUpTo(h, t.open.Last); h != nil {
		t.open.History = h
	}
}

// timeError allows for the granularity of the ticks in which the leader and the learner count log time.
const timeError = 100 * time.Millisecond

// isDue reports whether to close the open segment: it has been open for the time every, it is large, or it includes
// awaitedSlot. That is the last slot of a base (a full backup) that is waiting for the log to be stored.
func (t *segmenter) isDue(now time.Time, every time.Duration, awaitedSlot paxos.Slot) bool {
	s := &t.open
	return len(s.Entries) > 0 &&
		(now.Sub(t.openedAt) >= every || t.bytes >= segmentBytes || s.First <= awaitedSlot && awaitedSlot <= s.Last)
}

// markIdle closes the open segment as a mark if the log is confirmed to have had no entry for length.
func (t *segmenter) markIdle(length time.Duration) {
	if t.open.IsMark() && t.reached.next == t.next() && t.reached.time.Sub(t.open.Time) >= length {
		t.open.Time, t.open.logTime = roundDown(t.reached.time), 0
		t.closeSegment()
		t.closed[len(t.closed)-1].isIdle = true
	}
}

// flush closes the open segment, if it has entries.
func (t *segmenter) flush() {
	if !t.open.IsMark() {
		t.closeSegment()
	}
}

// closeSegment closes the open segment, and opens the next.
func (t *segmenter) closeSegment() {
	closed := t.open
	closed.Era, closed.reached = eraOf(closed.History, closed.Last), t.reached
	t.open, t.bytes, t.closed = newSegmenter(&closed, closed.Time).open, 0, append(t.closed, &closed)
}

// takeClosed returns the segments that were closed since the last call.
func (t *segmenter) takeClosed() (closed []*Segment) {
	closed, t.closed = t.closed, nil
	return closed
}
