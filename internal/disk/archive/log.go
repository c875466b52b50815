package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"paxos/internal/disk/salvage"
	"paxos/internal/kv"
	"paxos/paxos"
)

// readAhead is how many segments are fetched at once. Most are small, so a replay would mostly wait for the bucket.
const readAhead = 8

// Log reads the entries of a span in ascending slots. A span is a base (a full backup) and the unbroken series of
// segments (files of log entries) after it. The caller must call Close.
type Log struct {
	reader     Reader
	span       Span
	unfetched  Catalog // not yet fetched
	prefetched []fetch
	current    *Segment
	previous   File

	ctx      context.Context
	cancel   context.CancelFunc
	fetching sync.WaitGroup
}

// fetch is a segment that is being read in the background. segment waits for the result.
type fetch struct {
	last    paxos.Slot
	segment func() (*Segment, error)
}

// Log returns the log of a span. ctx applies to all reads of the log.
func (r Reader) Log(ctx context.Context, s Span) *Log {
	ctx, cancel := context.WithCancel(ctx)
	return &Log{reader: r, span: s, unfetched: s.Segments, ctx: ctx, cancel: cancel}
}

// Close cancels the reads in progress, and waits for them.
func (l *Log) Close() {
	l.cancel()
	l.fetching.Wait()
}

// seek sets l.current to the segment that holds slot, and starts prefetching the following segments.
func (l *Log) seek(slot paxos.Slot) (err error) {
	if l.current != nil && l.current.First <= slot && slot <= l.current.Last {
		return nil
	}
	if l.current != nil {
		l.previous = l.current.File
	}
	l.prefetched = slices.DeleteFunc(l.prefetched, func(f fetch) bool { return f.last < slot })
	for ; len(l.unfetched) > 0 && len(l.prefetched) < readAhead; l.unfetched = l.unfetched[1:] {
		if f := l.unfetched[0]; f.Last >= slot {
			read := sync.OnceValues(func() (*Segment, error) { return l.reader.Read(l.ctx, f) })
			l.prefetched = append(l.prefetched, fetch{f.Last, read})
			l.fetching.Go(func() { _, _ = read() })
		}
	}
	if len(l.prefetched) > 0 {
		if l.current, err = l.prefetched[0].segment(); err != nil || l.current.First <= slot {
			return err
		}
	}
	return fmt.Errorf("the archive lacks slot %d", slot)
}

// TimeOf returns the time of a slot in the current segment, which is the one read last, or of the previous segment's
// last slot. ok is false for any other slot.
func (l *Log) TimeOf(slot paxos.Slot) (_ time.Time, ok bool) {
	if s := l.current; s != nil && s.First <= slot && slot <= s.Last {
		return s.Times[slot-s.First], true
	}
	// A file's EffectiveTime is the time of its last slot, corrected if the writer's clock was wrong. First is 0 if
	// there is no previous segment.
	return l.previous.EffectiveTime(), l.previous.First > 0 && slot == l.previous.Last
}

// SlotBefore returns the last slot of a span whose time is before a moment. The result is never below the slot of
// s.BaseAt(moment).
func (r Reader) SlotBefore(ctx context.Context, s Span, moment time.Time) (paxos.Slot, error) {
	last := s.BaseAt(moment).Last
	for _, f := range s.Segments {
		if f.EffectiveTime().Before(moment) || f.Last <= last {
			last = max(last, f.Last)
			continue
		}
		segment, err := r.Read(ctx, f)
		if err != nil {
			return 0, err
		}
		before, _ := slices.BinarySearchFunc(segment.Times, moment, time.Time.Compare)
		return max(last, f.First+paxos.Slot(before)-1), nil
	}
	return last, nil
}

// Source returns the entries up to slot last as a source for the planner of package salvage, which replays them onto a
// base. The planner treats them like an acceptor's votes that are known to be chosen.
func (l *Log) Source(name string, last paxos.Slot) (*salvage.Source, error) {
	s := &salvage.Source{Holding: salvage.Holding{Name: name, Cluster: l.span.History.Files[0].Cluster, Chosen: last,
		Archived: true}, Check: l.check, Offer: l.offer}
	s.Vote = func(_ context.Context, slot paxos.Slot, _ paxos.Ballot) (*paxos.Value, error) {
		if err := l.seek(slot); err != nil {
			return nil, err
		}
		return &l.current.Entries[slot-l.current.First].Value, nil
	}
	l.unfetched = l.unfetched.Where(func(f *File) bool { return f.First <= last })
	if len(l.unfetched) == 0 {
		return s, nil
	}
	for _, f := range l.unfetched {
		if n := len(s.Votes); n == 0 || f.First > s.Votes[n-1].Last+1 {
			s.Votes = append(s.Votes, salvage.Run{First: f.First})
		}
		s.Votes[len(s.Votes)-1].Last = min(f.Last, last)
	}
	newest, err := l.reader.Check(l.ctx, l.unfetched[len(l.unfetched)-1])
	if err == nil && newest.History != nil {
		s.History = &paxos.History{Next: min(newest.History.Next, last+1), Eras: newest.History.Eras}
	}
	return s, err
}

// offer searches the span's entries for the values that are missing from a damaged base, and passes them to holes,
// which tracks those values. It reads with a separate Log, so that l can still be replayed.
func (l *Log) offer(ctx context.Context, holes *salvage.Holes) error {
	log := l.reader.Log(ctx, l.span)
	defer log.Close()
	for _, f := range l.span.Segments {
		if holes.AreFilled() {
			break
		}
		if err := log.seek(f.Last); errors.As(err, new(*DamageError)) {
			continue
		} else if err != nil {
			return err
		}
		for _, entry := range log.current.Entries {
			if err := holes.OfferVote(entry.Slot, &entry.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

// check implements salvage.Source.Check. When the replay reaches the last slot of the current segment, check compares
// the state with the history and revision that the segment recorded. The history is a list of eras (runs of slots from
// one leader), each with a hash that covers all earlier slots. So this also proves that the base and all segments so
// far belong to one history.
func (l *Log) check(m *kv.Machine) error {
	s := l.current
	switch {
	case m.Applied()-1 != s.Last:
	case s.History.Conflicts(&paxos.History{Next: m.Applied(), Eras: m.Eras()}):
		return &DamageError{&s.File, errors.New("it is of another history than the state before it")}
	case s.Revision != 0 && s.Revision != paxos.Number(m.Revision()):
		return &DamageError{&s.File, fmt.Errorf("it leads to revision %d, but the cluster had %d", m.Revision(),
			s.Revision)}
	}
	return nil
}
