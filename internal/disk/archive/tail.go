package archive

import (
	"errors"
	"fmt"
	"time"

	"paxos/client"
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

// tail turns pages of the log into segments. It does no I/O, and reads no clock.
type tail struct {
	open     Segment
	openedAt time.Time // when open got its first entry
	bytes    int
	reached  checkpoint
}

// newTail returns a tail that continues after a segment.
func newTail(after *Segment) *tail {
	t := &tail{open: *after}
	t.cut()
	return t
}

// startAt returns a segment without entries, which ends at the watermark of a page.
func startAt(timeline Timeline, page client.LogPage, now time.Time) *Segment {
	return &Segment{File: File{Timeline: timeline, First: page.Watermark, Last: page.Watermark - 1, Time: roundUp(now)},
		History: historyUpTo(page.History, page.Watermark-1), Revision: page.Revision}
}

func roundUp(t time.Time) time.Time { return time.UnixMilli(t.UnixMilli() + 1) }

// historyUpTo returns the end of a history that is cut after a slot, or nil.
func historyUpTo(h *paxos.History, slot paxos.Slot) *paxos.History {
	if era, known := h.At(slot); known {
		return &paxos.History{Next: slot + 1, Eras: []paxos.Era{era}}
	}
	return nil
}

func (t *tail) next() paxos.Slot { return t.open.Last + 1 }

// check returns errForked unless a page may continue the timeline.
func (t *tail) check(page client.LogPage) error {
	switch {
	case page.Cluster != t.open.Cluster:
		return fmt.Errorf("%w: it is that of the cluster %s", errForked, page.Cluster)
	case page.History.Conflicts(t.open.History), page.IsLatest && page.Watermark < t.next():
		return fmt.Errorf("%w: it has another history below slot %d", errForked, t.next())
	}
	return nil
}

// add appends a page that was asked for at one time, and has arrived at another.
//
// The log's time never runs faster than a clock. So an entry is at least as old as the log says, and its time errs
// only towards the present: a restore up to a moment never includes a later write.
func (t *tail) add(page client.LogPage, asked, arrived time.Time) error {
	if err := t.check(page); err != nil {
		return err
	} else if !areFrom(t.next(), page.Entries) {
		return fmt.Errorf("a learner sent other slots than those from %d on", t.next())
	}
	s, now := &t.open, page.Now
	for i := range page.Entries {
		now = max(now, page.Entries[i].Value.Time) // so that no entry's age is negative
	}
	for _, e := range page.Entries {
		if len(s.Entries) == 0 {
			t.openedAt = arrived
		}
		age := time.Duration(now-e.Value.Time)*time.Millisecond - timeError
		proposed := later(arrived.Add(-max(age, 0)), t.reached.time) // it was not chosen at the last checkpoint
		s.Last, s.Time, s.Revision = e.Slot, later(s.Time, roundUp(proposed)), 0
		s.Entries, s.Times, t.bytes = append(s.Entries, e), append(s.Times, s.Time), t.bytes+e.Value.Size()
	}
	if h := historyUpTo(page.History, s.Last); h != nil {
		s.History = h
	}
	if page.Watermark == t.next() {
		if s.Revision = max(s.Revision, page.Revision); page.IsLatest {
			t.reached = checkpoint{t.next(), asked}
		}
	}
	return nil
}

// timeError allows for the ticks in which leader and learner count the log's time.
const timeError = 100 * time.Millisecond

// isDue reports whether to close the open segment. wanted is the last slot of a base that waits for it.
func (t *tail) isDue(now time.Time, every time.Duration, wanted paxos.Slot) bool {
	s := &t.open
	return len(s.Entries) > 0 &&
		(now.Sub(t.openedAt) >= every || t.bytes >= segmentBytes || s.First <= wanted && wanted <= s.Last)
}

// cut returns the open segment, and opens the next.
func (t *tail) cut() *Segment {
	closed := t.open
	t.open = Segment{File: File{Timeline: closed.Timeline, First: closed.Last + 1, Last: closed.Last,
		Time: closed.Time},
		History: closed.History}
	t.bytes = 0
	return &closed
}
