package archive

import (
	"errors"
	"fmt"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// segmentBytes of values close a segment before its time.
const segmentBytes = 4 << 20

// errForked means that the cluster's log contradicts the timeline, because old copies of its disks were put back, or
// because it is another cluster.
var errForked = errors.New("the cluster's log is no longer the one in the archive")

// checkpoint says that every write acknowledged before a time lies below a slot.
type checkpoint struct {
	next paxos.Slot
	time time.Time
}

// timedPage is a page that was asked for at one time, and has arrived at another.
type timedPage struct {
	api.LogPage
	asked, arrived time.Time
}

// tail turns pages of the log into segments. It does no I/O, and reads no clock.
type tail struct {
	open      Segment
	openedAt  time.Time // when open got its first entry
	bytes     int
	reached   checkpoint
	watermark paxos.Slot // the highest that a page has shown
	closed    []*Segment // not yet taken
}

// newTail returns a tail that continues after a segment. No entry gets an earlier time than from.
func newTail(after *Segment, from time.Time) *tail {
	return &tail{open: Segment{History: after.History, Revision: after.Revision, logTime: after.logTime,
		File: File{Timeline: after.Timeline, First: after.Last + 1, Last: after.Last, Time: from}}}
}

// tailAt returns a tail that begins with a mark, at the watermark of a page. The page must be the latest.
func tailAt(timeline Timeline, page timedPage) *tail {
	t := newTail(&Segment{File: File{Timeline: timeline, Last: page.Watermark - 1}, Revision: page.Revision,
		History: historyUpTo(page.History, page.Watermark-1), logTime: page.Now}, roundDown(page.asked))
	t.cut()
	return t
}

func roundDown(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli()) }

func roundUp(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli() + 1) }

// historyUpTo returns the end of a history that is cut after a slot, or nil.
func historyUpTo(h *paxos.History, slot paxos.Slot) *paxos.History {
	if era, known := h.At(slot); known {
		return &paxos.History{Next: slot + 1, Eras: []paxos.Era{era}}
	}
	return nil
}

func (t *tail) next() paxos.Slot { return t.open.Last + 1 }

// continues returns errForked unless the cluster of a page has the log that ends with a segment.
func (s *Segment) continues(page api.LogPage) error {
	switch {
	case page.Cluster != s.Cluster:
		return fmt.Errorf("%w: it is that of the cluster %s", errForked, page.Cluster)
	case page.History.Conflicts(s.History), page.IsLatest && page.Watermark <= s.Last:
		return fmt.Errorf("%w: it has another history below slot %d", errForked, s.Last+1)
	}
	return nil
}

// add appends a page. Each segment has the slots of only one era, so that its name tells their history.
//
// The log's time never runs faster than a clock. So an entry is at least as old as the log says, and its time errs
// only towards the present: a restore up to a moment never includes a later write.
func (t *tail) add(page timedPage) error {
	if err := t.open.continues(page.LogPage); err != nil {
		return err
	} else if !areFrom(t.next(), page.Entries) {
		return fmt.Errorf("a learner sent other slots than those from %d on", t.next())
	}
	if later(t.open.Time, t.reached.time).After(page.arrived.Add(ClockSlack)) { // a clock that was ahead is set back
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
			t.cut()
		}
		if len(s.Entries) == 0 {
			t.openedAt = page.arrived
		}
		age := time.Duration(now-e.Value.Time)*time.Millisecond - timeError
		proposed := later(page.arrived.Add(-max(age, 0)), t.reached.time) // it was not chosen at the last checkpoint
		s.Last, s.Time, s.Revision, s.logTime = e.Slot, later(s.Time, roundUp(proposed)), 0, e.Value.Time
		s.Entries, s.Times, t.bytes = append(s.Entries, e), append(s.Times, s.Time), t.bytes+e.Value.Size()
	}
	if t.noteHistory(page.History); page.Watermark == t.next() {
		if s.Revision = max(s.Revision, page.Revision); page.IsLatest {
			t.reached = checkpoint{t.next(), page.asked}
		}
	}
	return nil
}

func (t *tail) noteHistory(h *paxos.History) {
	if h = historyUpTo(h, t.open.Last); h != nil {
		t.open.History = h
	}
}

// timeError allows for the ticks in which leader and learner count the log's time.
const timeError = 100 * time.Millisecond

// isDue reports whether to close the open segment. wanted is the last slot of a base that waits for it.
func (t *tail) isDue(now time.Time, every time.Duration, wanted paxos.Slot) bool {
	s := &t.open
	return len(s.Entries) > 0 &&
		(now.Sub(t.openedAt) >= every || t.bytes >= segmentBytes || s.First <= wanted && wanted <= s.Last)
}

// markIdle closes a mark if the log is known to have had no entry for so long.
func (t *tail) markIdle(length time.Duration) {
	if t.open.IsMark() && t.reached.next == t.next() && t.reached.time.Sub(t.open.Time) >= length {
		t.open.Time, t.open.logTime = roundDown(t.reached.time), 0
		t.cut()
		t.closed[len(t.closed)-1].isIdle = true
	}
}

// flush closes the open segment, if it has entries.
func (t *tail) flush() {
	if !t.open.IsMark() {
		t.cut()
	}
}

// cut closes the open segment, and opens the next.
func (t *tail) cut() {
	closed := t.open
	closed.Era, closed.reached = eraOf(closed.History, closed.Last), t.reached
	t.open, t.bytes, t.closed = newTail(&closed, closed.Time).open, 0, append(t.closed, &closed)
}

// take returns the segments that were closed since the last call.
func (t *tail) take() (closed []*Segment) {
	closed, t.closed = t.closed, nil
	return closed
}
