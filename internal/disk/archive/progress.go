package archive

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

const (
	// A new base is due when the log since the last one is as large as that base, and at least leastLogBytes. A segment
	// counts as at least leastSegmentBytes, because each costs a restore a request.
	leastLogBytes     = 64 << 20
	leastSegmentBytes = 64 << 10
	// mostSegments after a base make a new one due, however large it is. That bounds the files of an archive.
	mostSegments = 50_000
)

// job is one of the things that a follower does at once.
type job int

const (
	storing job = iota
	writingBase
	inspecting
	timing
	jobs
)

func (j job) String() string {
	return [jobs]string{"storing the log", "writing a base", "checking and removing old files", "timing"}[j]
}

// longestPause returns the longest pause between two tries. Each try at a base may copy the whole state.
func (j job) longestPause() time.Duration {
	if j == writingBase {
		return 5 * time.Minute
	}
	return 10 * time.Second
}

// progress is what the jobs of a follower know of the archive. Its methods may be called concurrently. It shares no
// file with its callers.
type progress struct {
	mu       sync.Mutex
	timeline Timeline
	catalog  Catalog // of the cluster
	isListed bool
	added    Catalog // since beginListing
	last     File    // the segment that was stored last
	reached  checkpoint
	wanted   paxos.Slot // see tail.isDue
	problems [jobs]string

	// These follow from the catalog.
	span             *Span     // the one of the timeline's own files that ends with last, or nil
	complete         time.Time // all earlier writes can be restored; zero if none can
	gapEnded, forked time.Time
}

func (p *progress) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// add notes a file that was stored.
func (p *progress) add(stored *File, reached checkpoint, now time.Time) {
	f := new(*stored)
	p.update(func() {
		if p.catalog, p.added = append(p.catalog, f), append(p.added, f); !f.IsBase {
			p.last = *f
		}
		if p.span != nil && !f.IsBase && f.First <= p.span.Last+1 { // the usual case needs no look at other files
			p.span.extend(f)
			p.advance(checkpoint{f.Last + 1, earlier(f.Time, now)})
		} else {
			p.survey(now)
		}
		p.advance(reached)
		p.advance(p.reached)
	})
}

// beginListing returns the segment that was stored last.
func (p *progress) beginListing() (last File) {
	p.update(func() { p.added, last = nil, p.last })
	return last
}

// endListing replaces the catalog. A listing may lack the files that were stored meanwhile, or doubt them.
func (p *progress) endListing(listed Catalog, now time.Time) {
	p.update(func() {
		ends := map[paxos.Slot][]string{}
		for _, f := range p.added {
			ends[f.Last] = append(ends[f.Last], f.Name())
		}
		p.catalog = slices.Clone(p.added)
		for _, f := range listed {
			if names := ends[f.Last]; names == nil || !slices.Contains(names, f.Name()) {
				p.catalog = append(p.catalog, new(*f))
			}
		}
		p.isListed, p.complete = true, time.Time{}
		p.survey(now)
		p.advance(p.reached)
	})
}

func (p *progress) survey(now time.Time) {
	p.span, p.gapEnded, p.forked = nil, time.Time{}, time.Time{}
	all := p.catalog.Survey(now)
	for _, s := range all.Spans {
		p.complete = later(p.complete, earlier(s.To, now))
	}
	for _, gap := range all.Gaps() {
		if gap.IsFork {
			p.forked = gap.To
		} else {
			p.gapEnded = gap.To
		}
	}
	// Other timelines may need other keys.
	for _, s := range p.catalog.Where(func(f *File) bool { return f.Timeline == p.timeline }).Survey(now).Spans {
		if s.Last >= p.last.Last && (p.span == nil || s.Last < p.span.Last) {
			p.span = &s
		}
	}
}

// noteReached takes the tail's newest checkpoint.
func (p *progress) noteReached(c checkpoint) (wanted paxos.Slot) {
	p.update(func() {
		if p.reached, wanted = c, p.wanted; !c.time.IsZero() && p.complete.After(c.time.Add(ClockSlack)) {
			p.complete = c.time // a clock that was ahead is set back
		}
		p.advance(c)
	})
	return wanted
}

func (p *progress) advance(c checkpoint) {
	if p.span != nil && c.next <= p.span.Last+1 {
		p.complete = later(p.complete, c.time)
	}
}

// hasLogUpTo reports whether the segments up to a slot are stored. If not, it asks the tail to close them soon.
func (p *progress) hasLogUpTo(slot paxos.Slot) (has bool) {
	p.update(func() { p.wanted, has = slot, p.last.Last >= slot })
	return has
}

// restores reports whether a base and the log lead to a slot.
func (p *progress) restores(slot paxos.Slot) (does bool) {
	p.update(func() { does = p.span != nil && p.span.Last >= slot || !p.isListed && p.last.Last >= slot })
	return does
}

// isOwnHistory reports whether a page is from a learner that has the last stored segment's slots.
func (p *progress) isOwnHistory(page api.LogPage) (is bool) {
	p.update(func() {
		is = page.Cluster == p.last.Cluster && page.Watermark > p.last.Last &&
			(p.last.Era == "" || p.last.Era == eraOf(page.History, p.last.Last))
	})
	return is
}

func (p *progress) newestBase() (base File, ok bool) {
	p.update(func() {
		if ok = p.span != nil; ok {
			base = *p.span.Bases.end()
		}
	})
	return base, ok
}

func (p *progress) needsBase() (needs bool) {
	p.update(func() {
		if needs = p.isListed; p.span == nil {
			return
		}
		base, bytes, segments := p.span.Bases.end(), int64(0), 0
		for _, f := range slices.Backward(p.span.Segments) {
			if f.Last <= base.Last {
				break
			}
			bytes, segments = bytes+max(f.Size, leastSegmentBytes), segments+1
		}
		needs = bytes >= max(base.Size, leastLogBytes) || segments >= mostSegments
	})
	return needs
}

// setProblem reports whether a job's problem is new. "" means that it has none.
func (p *progress) setProblem(j job, problem string) (isNew bool) {
	p.update(func() { isNew, p.problems[j] = (p.problems[j] == "") != (problem == ""), problem })
	return isNew
}

func (p *progress) problem() (first string) {
	p.update(func() { first = cmp.Or(p.problems[:]...) })
	return first
}

// isFailing reports whether a file cannot be written.
func (p *progress) isFailing() (is bool) {
	p.update(func() { is = p.problems[storing]+p.problems[writingBase] != "" })
	return is
}

// report leaves Problem empty. Until the first listing has ended, it tells the learners nothing new.
func (p *progress) report(place string, now time.Time) (a api.Archive) {
	p.update(func() {
		if a = (api.Archive{Place: place, Empty: true}); !p.isListed {
			return
		}
		a.Next, a.Empty, a.GapEnded = p.last.Last+1, p.complete.IsZero(), p.gapEnded
		if now.Sub(p.forked) < api.RecentFork { // the last release refuses a report with this field
			a.Forked = p.forked
		}
		if !a.Empty {
			a.Age = max(now.Sub(p.complete).Seconds(), 0)
		}
	})
	return a
}
