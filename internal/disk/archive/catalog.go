package archive

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"paxos/internal/disk/backups"
	"paxos/paxos"
)

const (
	namePrefix = "paxos-archive-"
	// BaseSuffix ends the name of a base.
	BaseSuffix    = ".base"
	segmentSuffix = ".log"

	unverified = "it was stored, but not read back"
)

// Timeline names one history of one cluster.
type Timeline struct {
	Cluster paxos.ClusterID `json:"cluster"`
	ID      string          `json:"timeline"`
}

// File is a base or a segment, as far as its name tells.
type File struct {
	Timeline
	// Writer is drawn by each follower, so that two never write the same name.
	Writer string
	IsBase bool
	// First is 1 for a base. A segment without entries marks where a follower began, and its First is Last + 1.
	First, Last paxos.Slot
	// Time is not before the moment at which the value of slot Last was proposed.
	Time time.Time
	Size int64
	// Damage says why the file cannot be used, or is empty.
	Damage string
}

// Name returns the file's name in its place.
func (f File) Name() string {
	suffix := segmentSuffix
	if f.IsBase {
		suffix = BaseSuffix
	}
	return fmt.Sprintf("%s%s-%s-%d-%d-%s-%s%s", namePrefix, f.Cluster, f.ID, f.First, f.Last,
		f.Time.UTC().Format(backups.TimeForm), f.Writer, suffix)
}

func parseName(name string) (f File, ok bool) {
	stem, isBase := strings.CutSuffix(name, BaseSuffix)
	fields := strings.Split(strings.TrimPrefix(strings.TrimSuffix(stem, segmentSuffix), namePrefix), "-")
	if len(fields) != 6 {
		return f, false
	}
	// A field that cannot be parsed yields another name.
	_ = f.Cluster.UnmarshalText([]byte(fields[0]))
	first, _ := strconv.ParseUint(fields[2], 10, 63)
	last, _ := strconv.ParseUint(fields[3], 10, 63)
	f.Time, _ = time.Parse(backups.TimeForm, fields[4])
	f.IsBase, f.First, f.Last = isBase, paxos.Slot(first), paxos.Slot(last)
	f.ID, f.Writer = unique.Make(fields[1]).Value(), unique.Make(fields[5]).Value() // these do not keep name in memory
	return f, f.Name() == name && first > 0 && first <= last+1
}

// Catalog is the files of an archive.
type Catalog []File

// List returns the catalog of a place. It leaves out files with other names.
func List(ctx context.Context, p backups.Place) (c Catalog, _ error) {
	entries, err := backups.Files(ctx, p, namePrefix)
	c = make(Catalog, 0, len(entries))
	for _, e := range entries {
		if f, ok := parseName(e.Name); ok {
			if f.Size = e.Size; e.Unverified {
				f.Damage = unverified
			}
			c = append(c, f)
		}
	}
	return c, err
}

// Of returns the files of one cluster.
func (c Catalog) Of(cluster paxos.ClusterID) Catalog {
	return c.Where(func(f File) bool { return f.Cluster == cluster })
}

// Where returns the files for which keep holds.
func (c Catalog) Where(keep func(File) bool) Catalog {
	n := 0
	for _, f := range c { // a catalog may be large, so the result is not grown step by step
		if keep(f) {
			n++
		}
	}
	kept := make(Catalog, 0, n)
	for _, f := range c {
		if keep(f) {
			kept = append(kept, f)
		}
	}
	return kept
}

// Clusters returns the clusters that have files, the one with the newest file last.
func (c Catalog) Clusters() (all []paxos.ClusterID) {
	for _, f := range c {
		if !slices.Contains(all, f.Cluster) {
			all = append(all, f.Cluster)
		}
	}
	slices.SortFunc(all, func(a, b paxos.ClusterID) int { return compareAge(c.Of(a).Newest(), c.Of(b).Newest()) })
	return all
}

// Newest returns the newest file, even if it is damaged, or the zero File.
func (c Catalog) Newest() File {
	if len(c) == 0 {
		return File{}
	}
	return slices.MaxFunc(c, compareAge)
}

func (c Catalog) newestSegment() (newest File) {
	for _, f := range c {
		if !f.IsBase && compareAge(f, newest) > 0 {
			newest = f
		}
	}
	return newest
}

func compareAge(a, b File) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Last, b.Last)) }

// MarkDamaged keeps a file out of all later spans.
func (c Catalog) MarkDamaged(f File, why string) {
	for i := range c {
		if c[i].Last == f.Last && c[i].Name() == f.Name() {
			c[i].Damage = why
		}
	}
}

// Period is the time between two moments.
type Period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Span is a base and the unbroken log after it. It can restore every moment of its period.
type Span struct {
	Timeline
	Period
	Last paxos.Slot
	// Bases and Segments are in the order of their slots. Segments may overlap.
	Bases, Segments []File
}

// Spans returns all spans, in the order of their ends.
func (c Catalog) Spans() (spans []Span) {
	bases, segments := map[Timeline][]File{}, map[Timeline][]File{}
	for _, f := range c.intact() {
		if f.IsBase {
			bases[f.Timeline] = append(bases[f.Timeline], f)
		} else {
			segments[f.Timeline] = append(segments[f.Timeline], f)
		}
	}
	for timeline := range bases {
		spans = append(spans, spansOf(bases[timeline], segments[timeline])...)
	}
	slices.SortFunc(spans, func(a, b Span) int {
		return cmp.Or(a.To.Compare(b.To), cmp.Compare(a.Last, b.Last), cmp.Compare(a.ID, b.ID))
	})
	return spans
}

// intact returns the files without damage, in the order of their slots.
func (c Catalog) intact() Catalog {
	files := c.Where(func(f File) bool { return f.Damage == "" })
	slices.SortFunc(files, func(a, b File) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last), a.Time.Compare(b.Time))
	})
	return files
}

// AcrossGaps returns s with all later segments of its timeline. Only another source can fill the gaps between them.
func (c Catalog) AcrossGaps(s Span) Span {
	for _, f := range c.intact() {
		if f.Timeline == s.Timeline && !f.IsBase && f.First <= f.Last {
			s.extend(f)
		}
	}
	return s
}

func spansOf(bases, segments []File) (spans []Span) {
	for _, base := range bases {
		if len(spans) == 0 || base.Last > spans[len(spans)-1].Last {
			spans = append(spans, Span{Timeline: base.Timeline, Period: Period{base.Time, base.Time}, Last: base.Last})
		}
		s := &spans[len(spans)-1]
		s.Bases, s.To = append(s.Bases, base), later(s.To, base.Time)
		for ; len(segments) > 0 && segments[0].First <= s.Last+1; segments = segments[1:] {
			s.extend(segments[0])
		}
	}
	return spans
}

// extend adds a segment, unless it has no new slot.
func (s *Span) extend(next File) {
	if next.Last > s.Last {
		s.Segments, s.Last, s.To = append(s.Segments, next), next.Last, later(s.To, next.Time)
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Has reports whether the span can restore a moment.
func (s Span) Has(moment time.Time) bool { return !moment.Before(s.From) && !moment.After(s.To) }

// BaseAt returns the newest base that is not after a moment, or else the first.
func (s Span) BaseAt(moment time.Time) File {
	for _, base := range slices.Backward(s.Bases) {
		if !base.Time.After(moment) {
			return base
		}
	}
	return s.Bases[0]
}

// Gaps returns the periods that the archive of one cluster cannot restore, between its first base and its newest file.
func (c Catalog) Gaps() (gaps []Period) {
	spans := c.Spans()
	if len(spans) == 0 {
		return nil
	}
	newest := spans[len(spans)-1]
	slices.SortFunc(spans, func(a, b Span) int { return a.From.Compare(b.From) })
	end := spans[0].To
	for _, s := range spans[1:] {
		if s.From.After(end) {
			gaps = append(gaps, Period{end, s.From})
		}
		end = later(end, s.To)
	}
	if last := c.newestSegment(); last.Time.After(end) && last.Last != newest.Last {
		gaps = append(gaps, Period{end, last.Time})
	}
	return gaps
}

// Unneeded returns the files of one cluster's archive that no moment from cutoff on needs. Bases come first, so that a
// removal which is interrupted leaves no gap.
func (c Catalog) Unneeded(cutoff time.Time) Catalog {
	anchors := map[Timeline]File{} // the base that restores the cutoff
	ends := map[Timeline]time.Time{}
	var newestAnchor time.Time
	for _, f := range c {
		ends[f.Timeline] = later(ends[f.Timeline], f.Time)
		if f.IsBase && f.Damage == "" && !f.Time.After(cutoff) && compareAge(f, anchors[f.Timeline]) > 0 {
			anchors[f.Timeline], newestAnchor = f, later(newestAnchor, f.Time)
		}
	}
	unneeded := c.Where(func(f File) bool {
		anchor := anchors[f.Timeline]
		return ends[f.Timeline].Before(newestAnchor) || f.Last < anchor.Last || f.IsBase && f.Time.Before(anchor.Time)
	})
	return append(unneeded.Where(func(f File) bool { return f.IsBase }),
		unneeded.Where(func(f File) bool { return !f.IsBase })...)
}
