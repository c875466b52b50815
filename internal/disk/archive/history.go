package archive

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"paxos/paxos"
)

// A timeline is a series of archive files that followers have written as one continuous log. A fork is a timeline that
// began because the cluster's log contradicted the archive. An era (File.Era) is a hash of the log up to a file's last
// slot, so equal eras prove that two timelines hold the same log.

// History groups the files that hold slots of the same log, whichever follower wrote them. A cluster has a second
// history only if it has lost writes: for example, because old copies of its disks were put back.
type History struct {
	// Files are in the order of their last slots, and include the damaged ones.
	Files     Catalog
	timelines []Catalog
	eras      map[string]paxos.Slot // the highest known slot of each era
	// Ended is the latest file time that is not from a wrong clock.
	Ended time.Time
}

// histories groups the timelines into histories. A timeline joins the first history that contains its log.
func (c Catalog) histories(now time.Time) (all []*History) {
	for _, files := range c.timelines() {
		i := slices.IndexFunc(all, func(h *History) bool { return h.contains(files) })
		if i < 0 {
			i, all = len(all), append(all, &History{eras: map[string]paxos.Slot{}})
		}
		all[i].add(files)
	}
	for _, h := range all {
		slices.SortFunc(h.Files, compareByLastSlot)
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

// contains reports whether a timeline's log is a prefix of h's log. Two logs with the same era at a slot are equal up
// to that slot, so it looks in h for the era of the timeline's last slot.
func (h *History) contains(timeline Catalog) bool {
	end := timeline.lastFile()
	if end.Last == 1 { // all histories of a cluster begin alike, before the first era
		return end.Cluster == h.Files[0].Cluster && !end.isFork()
	}
	// A cluster that was rolled back has a shorter log at a later time.
	isAhead := func(f *File) bool { return f.Last > end.Last && end.Time.After(f.Time) }
	if end.isFork() && slices.ContainsFunc(h.Files, func(f *File) bool { return !f.isFork() && isAhead(f) }) {
		return false
	}
	return slices.ContainsFunc(timeline, func(f *File) bool {
		return f.Last == end.Last && f.Era != "" && f.Cluster == h.Files[0].Cluster && h.eras[f.Era] >= f.Last
	})
}

// correctTimes finds the files that were written with a wrong clock: their times are in the future, or contradict the
// times of most other files. Such a file gets the time of the next correctly timed file, so it never appears older than
// it is.
func (h *History) correctTimes(now time.Time) {
	limit := now.Add(ClockSlack)
	consistent := longestNondecreasing(h.Files.Where(func(f *File) bool { return !f.Time.After(limit) }))
	for _, f := range h.Files {
		f.correctedTime = nil
		if len(consistent) > 0 && f == consistent[0] {
			h.Ended, consistent = f.Time, consistent[1:]
			continue
		}
		next := &now
		if len(consistent) > 0 {
			next = &consistent[0].Time
		}
		if f.Time.After(next.Add(ClockSlack)) || f.Time.Before(h.Ended.Add(-ClockSlack)) {
			f.correctedTime = next
		}
	}
}

// longestNondecreasing returns the longest subsequence of files whose times never decrease.
func longestNondecreasing(files Catalog) Catalog {
	var ends []int                      // ends[n] is the earliest file that ends a subsequence of n+1 files
	previous := make([]int, len(files)) // each file's predecessor in its subsequence
	for i, f := range files {
		n := sort.Search(len(ends), func(n int) bool { return files[ends[n]].Time.After(f.Time) })
		if n > 0 {
			previous[i] = ends[n-1]
		}
		if n == len(ends) {
			ends = append(ends, i)
		}
		ends[n] = i
	}
	sequence := make(Catalog, len(ends))
	for n := len(ends) - 1; n >= 0; n-- {
		if sequence[n] = files[ends[n]]; n > 0 {
			ends[n-1] = previous[ends[n]]
		}
	}
	return sequence
}

// intact returns the files without damage, sorted by first slot. Files with the same first slot keep their order.
func (c Catalog) intact() (bases, segments Catalog) {
	files := c.Where(func(f *File) bool { return f.Damage == "" })
	slices.SortStableFunc(files, func(a, b *File) int { return cmp.Compare(a.First, b.First) })
	return files.Where(func(f *File) bool { return f.IsBase }), files.Where(func(f *File) bool { return !f.IsBase })
}
