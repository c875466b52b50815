package archive

import (
	"cmp"
	"fmt"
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
	// ClockSlack is by how much the times in an archive may be ahead of a clock, before one of them counts as wrong.
	ClockSlack = time.Minute
)

// job is one of the things that a follower does at once.
type job int

const (
	storing job = iota
	writingBase
	pruning
	jobs
)

func (j job) String() string {
	return [jobs]string{"storing the log", "writing a base", "removing old files"}[j]
}

// longestPause returns the longest pause between two tries. Each try at a base may copy the whole state.
func (j job) longestPause() time.Duration {
	if j == writingBase {
		return 5 * time.Minute
	}
	return 10 * time.Second
}

// progress is what the jobs of a follower know of the archive. Its methods may be called concurrently.
type progress struct {
	mu       sync.Mutex
	catalog  Catalog // of the cluster
	added    Catalog // since beginListing
	last     File    // the segment that was stored last
	reached  checkpoint
	wanted   paxos.Slot // see tail.isDue
	problems [jobs]string

	// These follow from the catalog.
	span     *Span     // the one that ends with last, or nil
	complete time.Time // all earlier writes can be restored; zero if none can
	gapEnded time.Time
}

func (p *progress) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// add notes a file that was stored.
func (p *progress) add(f File, reached checkpoint) {
	p.update(func() {
		if p.catalog, p.added = append(p.catalog, f), append(p.added, f); !f.IsBase {
			p.last = f
		}
		if p.span != nil && !f.IsBase && f.First <= p.span.Last+1 { // the usual case needs no look at other files
			p.span.extend(f)
			p.noteStored(f.Time, time.Now())
		} else {
			p.survey(time.Now())
		}
		p.advance(reached)
		p.advance(p.reached)
	})
}

func (p *progress) beginListing() { p.update(func() { p.added = nil }) }

// endListing replaces the catalog. A listing may lack the files that were stored meanwhile.
func (p *progress) endListing(listed Catalog, now time.Time) {
	p.update(func() {
		for _, f := range p.added {
			if !slices.ContainsFunc(listed, func(g File) bool { return g.Last == f.Last && g.Name() == f.Name() }) {
				listed = append(listed, f)
			}
		}
		for _, f := range p.catalog.Where(func(f File) bool { return f.Damage != "" && f.Damage != unverified }) {
			listed.MarkDamaged(f, f.Damage) // no listing shows that
		}
		p.catalog, p.complete = listed, time.Time{}
		p.survey(now)
		p.advance(p.reached)
	})
}

// noteStored takes the time of a write that can be restored. One in the future is from a wrong clock.
func (p *progress) noteStored(t, now time.Time) {
	if t.Sub(now) < time.Second {
		p.complete = later(p.complete, t)
	}
}

func (p *progress) survey(now time.Time) {
	p.span, p.gapEnded = nil, time.Time{}
	for _, s := range p.catalog.Spans() {
		if p.noteStored(s.To, now); s.Timeline == p.last.Timeline && s.Last >= p.last.Last {
			p.span = &s
		}
	}
	if gaps := p.catalog.Gaps(); len(gaps) > 0 {
		p.gapEnded = gaps[len(gaps)-1].To
	}
}

// noteReached takes the tail's newest checkpoint.
func (p *progress) noteReached(c checkpoint) (wanted paxos.Slot) {
	p.update(func() {
		p.reached, wanted = c, p.wanted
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

func (p *progress) newestBase() (base File, ok bool) {
	p.update(func() {
		if ok = p.span != nil; ok {
			base = p.span.Bases[len(p.span.Bases)-1]
		}
	})
	return base, ok
}

func (p *progress) markDamaged(f File, why string) {
	p.update(func() {
		p.catalog.MarkDamaged(f, why)
		p.added.MarkDamaged(f, why)
		p.complete = time.Time{}
		p.survey(time.Now())
	})
}

func (p *progress) needsBase() (needs bool) {
	p.update(func() {
		if needs = p.span == nil; needs {
			return
		}
		base, bytes := p.span.Bases[len(p.span.Bases)-1], int64(0)
		for _, f := range slices.Backward(p.span.Segments) {
			if f.Last <= base.Last {
				break
			}
			bytes += max(f.Size, leastSegmentBytes)
		}
		needs = bytes >= max(base.Size, leastLogBytes)
	})
	return needs
}

// setProblem reports whether a job's problem is new. "" means that it has none.
func (p *progress) setProblem(j job, problem string) (isNew bool) {
	p.update(func() { isNew, p.problems[j] = (p.problems[j] == "") != (problem == ""), problem })
	return isNew
}

func (p *progress) report(place string, now time.Time) (a api.Archive) {
	p.update(func() {
		a = api.Archive{Place: place, Next: p.last.Last + 1, Empty: p.complete.IsZero(), GapEnded: p.gapEnded,
			Problem: cmp.Or(p.problems[:]...)}
		if ahead := p.last.Time.Sub(now); ahead > ClockSlack && a.Problem == "" {
			a.Problem = fmt.Sprintf("the archive's last time is %v ahead of the follower's clock, so new writes get "+
				"wrong times", ahead.Round(time.Second))
		}
		if !a.Empty {
			a.Age = max(now.Sub(p.complete).Seconds(), 0)
		}
	})
	return a
}
