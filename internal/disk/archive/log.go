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

// Log reads the entries of a span, in ascending slots. Call Close in the end.
type Log struct {
	reader   Reader
	span     Span
	waiting  Catalog // not yet fetched
	coming   []fetch
	current  *Segment
	previous File

	ctx      context.Context
	cancel   context.CancelFunc
	fetching sync.WaitGroup
}

type fetch struct {
	last    paxos.Slot
	segment func() (*Segment, error)
}

// Log returns the log of a span. ctx is for all that is read of it.
func (r Reader) Log(ctx context.Context, s Span) *Log {
	ctx, cancel := context.WithCancel(ctx)
	return &Log{reader: r, span: s, waiting: s.Segments, ctx: ctx, cancel: cancel}
}

// Close ends the reading.
func (l *Log) Close() {
	l.cancel()
	l.fetching.Wait()
}

// seek makes current the segment with a slot.
func (l *Log) seek(slot paxos.Slot) (err error) {
	if l.current != nil && l.current.First <= slot && slot <= l.current.Last {
		return nil
	}
	if l.current != nil {
		l.previous = l.current.File
	}
	l.coming = slices.DeleteFunc(l.coming, func(f fetch) bool { return f.last < slot })
	for ; len(l.waiting) > 0 && len(l.coming) < readAhead; l.waiting = l.waiting[1:] {
		if f := l.waiting[0]; f.Last >= slot {
			read := sync.OnceValues(func() (*Segment, error) { return l.reader.Read(l.ctx, f) })
			l.coming = append(l.coming, fetch{f.Last, read})
			l.fetching.Go(func() { _, _ = read() })
		}
	}
	if len(l.coming) > 0 {
		if l.current, err = l.coming[0].segment(); err != nil || l.current.First <= slot {
			return err
		}
	}
	return fmt.Errorf("the archive lacks slot %d", slot)
}

// TimeOf returns the time of the entry that was read last, or of the one before it. ok is false if neither was read.
func (l *Log) TimeOf(slot paxos.Slot) (_ time.Time, ok bool) {
	if s := l.current; s != nil && s.First <= slot && slot <= s.Last {
		return s.Times[slot-s.First], true
	}
	return l.previous.Moment(), l.previous.First > 0 && slot == l.previous.Last
}

// SlotBefore returns the last slot of a span whose time is before a moment. It is at least that of a base.
func (r Reader) SlotBefore(ctx context.Context, s Span, moment time.Time) (paxos.Slot, error) {
	last := s.BaseAt(moment).Last
	for _, f := range s.Segments {
		if f.Moment().Before(moment) || f.Last <= last {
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

// Source returns the entries up to slot last as a source for the planner.
func (l *Log) Source(name string, last paxos.Slot) (*salvage.Source, error) {
	s := &salvage.Source{Holding: salvage.Holding{Name: name, Cluster: l.span.History.Files[0].Cluster, Chosen: last,
		Archived: true}, Check: l.check, Offer: l.offer}
	s.Vote = func(_ context.Context, slot paxos.Slot, _ paxos.Ballot) (*paxos.Value, error) {
		if err := l.seek(slot); err != nil {
			return nil, err
		}
		return &l.current.Entries[slot-l.current.First].Value, nil
	}
	l.waiting = l.waiting.Where(func(f *File) bool { return f.First <= last })
	if len(l.waiting) == 0 {
		return s, nil
	}
	for _, f := range l.waiting {
		if n := len(s.Votes); n == 0 || f.First > s.Votes[n-1].Last+1 {
			s.Votes = append(s.Votes, salvage.Run{First: f.First})
		}
		s.Votes[len(s.Votes)-1].Last = min(f.Last, last)
	}
	newest, err := l.reader.Check(l.ctx, l.waiting[len(l.waiting)-1])
	if err == nil && newest.History != nil {
		s.History = &paxos.History{Next: min(newest.History.Next, last+1), Eras: newest.History.Eras}
	}
	return s, err
}

// offer fills holes from the entries. It reads the span by itself, because a replay may follow.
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

// check compares a replayed state with what the learner had after the same slot. An era's sum covers all earlier eras,
// so this also shows that the base and all segments so far are of one history.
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
