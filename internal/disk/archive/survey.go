package archive

import (
	"cmp"
	"slices"
	"time"

	"paxos/paxos"
)

// This file computes what an archive can restore, from the names of its files alone. A base is a full backup, and a
// segment holds log entries. A mark is an empty segment that records an idle log. A timeline is the files of one
// continuous log, and a History groups the timelines of the same log. A file is mistimed if its writer's clock was
// wrong; File.EffectiveTime then returns a corrected time.

// Period is the time between two moments.
type Period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Span is a base and the unbroken log after it. It can restore every moment of its period.
type Span struct {
	Period
	History *History
	Last    paxos.Slot
	// Bases and Segments are in the order of their slots. Segments may overlap, and none is a mark.
	Bases, Segments Catalog
}

// Gap is a period that cannot be restored.
type Gap struct {
	Period
	// IsFork means that the cluster went on with another history, which lacks the last writes before the gap.
	IsFork bool
}

// Survey says what the files of one cluster can restore.
type Survey struct {
	// Histories and Spans are sorted by the times at which they end.
	Histories []*History
	Spans     []Span
}

// Survey computes what the files can restore, skipping those with Damage. now is the caller's clock. It takes O(n log
// n) for n files.
func (c Catalog) Survey(now time.Time) Survey {
	s := Survey{Histories: c.histories(now)}
	for _, h := range s.Histories {
		s.Spans = append(s.Spans, h.spansOf(h.Files)...)
	}
	slices.SortStableFunc(s.Spans, func(a, b Span) int {
		return cmp.Or(a.To.Compare(b.To), cmp.Compare(a.Last, b.Last))
	})
	return s
}

// spansOf returns the spans that the intact files form. A base begins a new span unless the log of the previous span
// reaches it.
func (h *History) spansOf(files Catalog) (spans []Span) {
	bases, segments := files.intact()
	for _, base := range bases {
		if len(spans) == 0 || base.Last > spans[len(spans)-1].Last {
			period := Period{base.EffectiveTime(), base.EffectiveTime()}
			spans = append(spans, Span{History: h, Period: period, Last: base.Last})
		}
		s := &spans[len(spans)-1]
		s.Bases = append(s.Bases, base)
		for s.extend(base); len(segments) > 0 && segments[0].First <= s.Last+1; segments = segments[1:] {
			s.extend(segments[0])
		}
	}
	return spans
}

// extend adds a file to the span. The file must not begin after slot s.Last+1.
func (s *Span) extend(next *File) {
	if next.Last > s.Last {
		s.Segments, s.Last = append(s.Segments, next), next.Last
	}
	if next.Last == s.Last && !next.IsMistimed() {
		s.To = maxTime(s.To, next.Time)
	}
}

// Has reports whether the span can restore a moment.
func (s Span) Has(moment time.Time) bool { return !moment.Before(s.From) && !moment.After(s.To) }

// Latest returns an upper bound on the times of the span's writes. It is after To if the last files are mistimed.
func (s Span) Latest() time.Time {
	if len(s.Segments) == 0 {
		return s.To
	}
	return maxTime(s.To, s.Segments.lastFile().EffectiveTime())
}

// BaseAt returns the newest base that is not after a moment, or else the first.
func (s Span) BaseAt(moment time.Time) *File {
	for _, base := range slices.Backward(s.Bases) {
		if !base.EffectiveTime().After(moment) {
			return base
		}
	}
	return s.Bases[0]
}

// AcrossGaps returns s with all later segments of its history. Only another source can fill the gaps between them.
func (s Span) AcrossGaps() Span {
	_, segments := s.History.Files.intact()
	s.Segments = slices.Clip(s.Segments)
	for _, f := range segments {
		if !f.IsMark() {
			s.extend(f)
		}
	}
	return s
}

// Newest returns the history that ended last. The survey must have at least one file.
func (s Survey) Newest() *History { return s.Histories[len(s.Histories)-1] }

// Gaps returns the periods that cannot be restored, between the first base and the last known write.
func (s Survey) Gaps() (gaps []Gap) {
	if len(s.Spans) == 0 {
		return nil
	}
	spans := slices.SortedStableFunc(slices.Values(s.Spans), func(a, b Span) int { return a.From.Compare(b.From) })
	furthest := spans[0]
	for _, next := range spans[1:] {
		if isFork := next.History.forksFrom(furthest); isFork || next.From.After(furthest.To) {
			gaps = append(gaps, Gap{Period{minTime(furthest.To, next.From), next.From}, isFork})
		}
		if next.To.After(furthest.To) {
			furthest = next
		}
	}
	if h := s.Newest(); !s.CanRestoreEnd() && h.Ended.After(furthest.To) {
		gaps = append(gaps, Gap{Period{furthest.To, h.Ended}, h.forksFrom(furthest)})
	}
	return gaps
}

// Slots counts the states that can be restored.
func (s Survey) Slots() (n paxos.Slot) {
	for _, span := range s.Spans {
		n += span.Last - span.Bases[0].Last + 1
	}
	return n
}

// CanRestoreEnd reports whether the last known write can be restored.
func (s Survey) CanRestoreEnd() bool {
	return slices.ContainsFunc(s.Spans, func(span Span) bool {
		return span.History == s.Newest() && span.Last == s.Newest().Files.lastFile().Last
	})
}

// forksFrom reports whether h lacks writes that an earlier span has: its timeline is marked as a fork, or it begins at
// a lower slot.
func (h *History) forksFrom(earlier Span) bool {
	first := h.Files[0]
	return h != earlier.History && first.EffectiveTime().After(earlier.To) &&
		(first.isFork() || first.Last < earlier.Last)
}

// Unneeded returns the files that are not needed to restore any moment from cutoff on, and the anchors that replace
// them. An anchor is the last intact base that is not after cutoff. unneeded lists bases first, so that an interrupted
// removal leaves no gap. Each timeline keeps a base of its own, because timelines may be encrypted to different keys.
func (s Survey) Unneeded(cutoff time.Time) (unneeded, anchors Catalog) {
	var newest *File
	for _, h := range s.Histories {
		anchor := h.Files.anchor(cutoff)
		if anchor != nil && (newest == nil || anchor.EffectiveTime().After(newest.EffectiveTime())) {
			newest = anchor
		}
	}
	if newest == nil {
		return nil, nil
	}
	// unneededFilter returns a test for the unneeded files among files, and adds their anchor to anchors. If all files
	// are older than the newest anchor, all are unneeded.
	unneededFilter := func(files Catalog) func(*File) bool {
		isAsNew := func(f *File) bool { return !f.EffectiveTime().Before(newest.EffectiveTime()) }
		if !slices.ContainsFunc(files, isAsNew) {
			return func(*File) bool { return true }
		}
		anchor := files.anchor(cutoff)
		if anchor != nil && !slices.Contains(anchors, anchor) {
			anchors = append(anchors, anchor)
		}
		return func(f *File) bool {
			return anchor != nil && (f.Last < anchor.Last ||
				f.IsBase && f.Last == anchor.Last && compareByLastSlot(f, anchor) < 0)
		}
	}
	for _, h := range s.Histories {
		inHistory := unneededFilter(h.Files)
		for _, files := range h.timelines {
			unneeded = append(unneeded, files.Where(unneededFilter(files)).Where(inHistory)...)
		}
	}
	return append(unneeded.Where(func(f *File) bool { return f.IsBase }),
		unneeded.Where(func(f *File) bool { return !f.IsBase })...), anchors
}

// staleMarks returns the marks before cutoff that a later mark makes unneeded. A bucket that refuses to remove recent
// files leaves many behind.
func (s Survey) staleMarks(cutoff time.Time) (stale Catalog) {
	for _, h := range s.Histories {
		for _, files := range h.timelines {
			for i, f := range files[:len(files)-1] {
				next := files[i+1]
				if f.IsMark() && next.IsMark() && next.Last == f.Last && next.Damage == "" &&
					next.EffectiveTime().Before(cutoff) {
					stale = append(stale, f)
				}
			}
		}
	}
	return stale
}

// anchor returns the last intact base that is not after a moment, or nil. The files must be sorted by last slot.
func (c Catalog) anchor(moment time.Time) *File {
	for _, f := range slices.Backward(c) {
		if f.IsBase && f.Damage == "" && !f.isUnverifiable && !f.EffectiveTime().After(moment) {
			return f
		}
	}
	return nil
}
