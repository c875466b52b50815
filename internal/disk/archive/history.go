package archive

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"paxos/paxos"
)

// History is the files whose slots are all of one log, whoever wrote them. A cluster has a second history only if it
// has lost writes: for example, old copies of its disks were put back.
type History struct {
	// Files are in the order of their last slots, and include the damaged ones.
	Files     Catalog
	timelines []Catalog
	eras      map[string]paxos.Slot // the last slot that is known of each era
	// Ended is the last time of a file whose clock was right.
	Ended time.Time
}

// histories joins each timeline to the first longer one of which it is a part.
func (c Catalog) histories(now time.Time) (all []*History) {
	for _, files := range c.timelines() {
		i := slices.IndexFunc(all, func(h *History) bool { return h.contains(files) })
		if i < 0 {
			i, all = len(all), append(all, &History{eras: map[string]paxos.Slot{}})
		}
		all[i].add(files)
	}
	for _, h := range all {
		slices.SortFunc(h.Files, byEnd)
		h.correctTimes(now)
	}
	slices.SortStableFunc(all, func(a, b *History) int { return a.Ended.Compare(b.Ended) })
	return all
}

func (h *History) add(timeline Catalog) {
	h.Files, h.timelines = append(h.Files, timeline...), append(h.timelines, timeline)
	for _, f := range timeline {
		if f.Era != "" {
			h.eras[f.Era] = max(h.eras[f.Era], f.Last)
		}
	}
}

// contains reports whether a timeline's log is the beginning of h's. Two logs that have one era at a slot are equal up
// to there.
func (h *History) contains(timeline Catalog) bool {
	end := timeline.end()
	if end.Last == 1 { // all histories of a cluster begin alike, before the first era
		return end.Cluster == h.Files[0].Cluster && !end.isFork()
	}
	// A cluster that went back has a shorter log at a later time.
	isAhead := func(f *File) bool { return f.Last > end.Last && end.Time.After(f.Time) }
	if end.isFork() && slices.ContainsFunc(h.Files, func(f *File) bool { return !f.isFork() && isAhead(f) }) {
		return false
	}
	return slices.ContainsFunc(timeline, func(f *File) bool {
		return f.Last == end.Last && f.Era != "" && f.Cluster == h.Files[0].Cluster && h.eras[f.Era] >= f.Last
	})
}

// correctTimes finds the files whose clock was wrong: their times are in the future, or contradict those of most
// others. Such a file gets the time of the next right one, so it is never taken for older than it is.
func (h *History) correctTimes(now time.Time) {
	limit := now.Add(ClockSlack)
	agreed := longestRise(h.Files.Where(func(f *File) bool { return !f.Time.After(limit) }))
	for _, f := range h.Files {
		f.corrected = nil
		if len(agreed) > 0 && f == agreed[0] {
			h.Ended, agreed = f.Time, agreed[1:]
			continue
		}
		next := &now
		if len(agreed) > 0 {
			next = &agreed[0].Time
		}
		if f.Time.After(next.Add(ClockSlack)) || f.Time.Before(h.Ended.Add(-ClockSlack)) {
			f.corrected = next
		}
	}
}

// longestRise returns as many of the files as possible whose times never fall.
func longestRise(files Catalog) Catalog {
	var ends []int                    // ends[n] is the earliest file that ends a rise of n+1 files
	before := make([]int, len(files)) // the file before each one in its rise
	for i, f := range files {
		n := sort.Search(len(ends), func(n int) bool { return files[ends[n]].Time.After(f.Time) })
		if n > 0 {
			before[i] = ends[n-1]
		}
		if n == len(ends) {
			ends = append(ends, i)
		}
		ends[n] = i
	}
	rise := make(Catalog, len(ends))
	for n := len(ends) - 1; n >= 0; n-- {
		if rise[n] = files[ends[n]]; n > 0 {
			ends[n-1] = before[ends[n]]
		}
	}
	return rise
}

// intact returns the files without damage, in the order of their first slots. Of twins, the earlier one comes first.
func (c Catalog) intact() (bases, segments Catalog) {
	files := c.Where(func(f *File) bool { return f.Damage == "" })
	slices.SortStableFunc(files, func(a, b *File) int { return cmp.Compare(a.First, b.First) })
	return files.Where(func(f *File) bool { return f.IsBase }), files.Where(func(f *File) bool { return !f.IsBase })
}
