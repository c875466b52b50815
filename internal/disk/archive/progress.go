package archive

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// The archive has bases, which are full backups, and segments, which hold log entries. A timeline is the files of one
// continuous log. A span is a base with the unbroken segments after it, and Catalog.Survey computes the spans. A
// checkpoint says that all writes before its time are in slots below checkpoint.next.

const (
	// A new base is due when the log since the last base is as large as that base, and at least minLogBytes. A segment
	// counts as at least minSegmentBytes, because a restore needs one request for each segment.
	minLogBytes     = 64 << 20
	minSegmentBytes = 64 << 10
	// A new base is also due after maxSegments, however large the base is. That bounds the number of files.
	maxSegments = 50_000
)

// job identifies one of a follower's concurrent tasks.
type job int

const (
	jobStoreLog job = iota
	jobWriteBase
	jobInspect
	jobCheckClocks
	numJobs
)

func (j job) String() string {
	return [numJobs]string{"storing the log", "writing a base", "checking and removing old files", "timing"}[j]
}

// longestPause returns the longest pause between two tries. Each try at a base may copy the whole state.
func (j job) longestPause() time.Duration {
	if j == jobWriteBase {
		return 5 * time.Minute
	}
	return 10 * time.Second
}

// progress is the state of the archive that a follower's jobs share. Its methods may be called concurrently. It copies
// each File that it receives or returns.
type progress struct {
	mu          sync.Mutex
	timeline    Timeline
	catalog     Catalog // the files of this cluster
	isListed    bool
	added       Catalog    // the files stored since beginListing
	last        File       // the segment that was stored last
	reached     checkpoint // the newest checkpoint of the log that was read
	awaitedSlot paxos.Slot // the last slot of a base that waits for the log; see segmenter.isDue
	problems    [numJobs]string

	// survey derives these from the catalog.
	span               *Span     // the span of this timeline's files that includes last, or nil
	completeUntil      time.Time // all writes before this time can be restored; zero if none can
	gapEnded, forkedAt time.Time // when the last gap ended, and when the cluster last lost writes
}

func (p *progress) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// add records a file that was stored.
func (p *progress) add(stored *File, reached checkpoint, now time.Time) {
	f := new(*stored)
	p.update(func() {
		if p.catalog, p.added = append(p.catalog, f), append(p.added, f); !f.IsBase {
			p.last = *f
		}
		if p.span != nil && !f.IsBase && f.First <= p.span.Last+1 { // the usual case needs no new survey
			p.span.extend(f)
			p.advance(checkpoint{f.Last + 1, minTime(f.Time, now)})
		} else {
			p.survey(now)
		}
		p.advance(reached)
		p.advance(p.reached)
	})
}

// beginListing must be called before listing the place. It returns the segment that was stored last.
func (p *progress) beginListing() (last File) {
	p.update(func() { p.added, last = nil, p.last })
	return last
}

// endListing replaces the catalog with a listing. It keeps the files that were stored since beginListing, because the
// listing may lack them or show them as unverified.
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
		p.isListed, p.completeUntil = true, time.Time{}
		p.survey(now)
		p.advance(p.reached)
	})
}

// survey recomputes the fields that are derived from the catalog. The caller must hold p.mu.
func (p *progress) survey(now time.Time) {
	p.span, p.gapEnded, p.forkedAt = nil, time.Time{}, time.Time{}
	all := p.catalog.Survey(now)
	for _, s := range all.Spans {
		p.completeUntil = maxTime(p.completeUntil, minTime(s.To, now))
	}
	for _, gap := range all.Gaps() {
		if gap.IsFork {
			p.forkedAt = gap.To
		} else {
			p.gapEnded = gap.To
		}
	}
	// Use only this timeline's files, because other timelines may be encrypted to other keys.
	for _, s := range p.catalog.Where(func(f *File) bool { return f.Timeline == p.timeline }).Survey(now).Spans {
		if s.Last >= p.last.Last && (p.span == nil || s.Last < p.span.Last) {
			p.span = &s
		}
	}
}

// noteReached records the segmenter's newest checkpoint, and returns awaited.
func (p *progress) noteReached(c checkpoint) (awaited paxos.Slot) {
	p.update(func() {
		if p.reached, awaited = c, p.awaitedSlot; !c.time.IsZero() && p.completeUntil.After(c.time.Add(ClockSlack)) {
			p.completeUntil = c.time // a clock was ahead, and has been set back
		}
		p.advance(c)
	})
	return awaited
}

// advance moves completeUntil to a checkpoint's time, if all slots before the checkpoint can be restored.
func (p *progress) advance(c checkpoint) {
	if p.span != nil && c.next <= p.span.Last+1 {
		p.completeUntil = maxTime(p.completeUntil, c.time)
	}
}

// hasLogUpTo reports whether the segments up to a slot are stored. If not, it asks the segmenter to close them soon.
func (p *progress) hasLogUpTo(slot paxos.Slot) (has bool) {
	p.update(func() { p.awaitedSlot, has = slot, p.last.Last >= slot })
	return has
}

// canRestore reports whether a stored base and the stored log reach a slot.
func (p *progress) canRestore(slot paxos.Slot) (ok bool) {
	p.update(func() { ok = p.span != nil && p.span.Last >= slot || !p.isListed && p.last.Last >= slot })
	return ok
}

// isOwnHistory reports whether a page is from a learner whose log includes the last stored segment.
func (p *progress) isOwnHistory(page api.LogPage) (ok bool) {
	p.update(func() {
		ok = page.Cluster == p.last.Cluster && page.Watermark > p.last.Last &&
			(p.last.Era == "" || p.last.Era == eraOf(page.History, p.last.Last))
	})
	return ok
}

func (p *progress) newestBase() (base File, ok bool) {
	p.update(func() {
		if ok = p.span != nil; ok {
			base = *p.span.Bases.lastFile()
		}
	})
	return base, ok
}

// needsBase reports whether a new base is due: none leads to the stored log, or much log follows the newest.
func (p *progress) needsBase() (needs bool) {
	p.update(func() {
		if needs = p.isListed; p.span == nil {
			return
		}
		base, bytes, segments := p.span.Bases.lastFile(), int64(0), 0
		for _, f := range slices.Backward(p.span.Segments) {
			if f.Last <= base.Last {
				break
			}
			bytes, segments = bytes+max(f.Size, minSegmentBytes), segments+1
		}
		needs = bytes >= max(base.Size, minLogBytes) || segments >= maxSegments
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
func (p *progress) isFailing() (ok bool) {
	p.update(func() { ok = p.problems[jobStoreLog]+p.problems[jobWriteBase] != "" })
	return ok
}

// report returns the archive's state for the learners, without Problem. Until the first listing has ended, it reports
// an empty archive.
func (p *progress) report(place string, now time.Time) (a api.Archive) {
	p.update(func() {
		if a = (api.Archive{Place: place, Empty: true}); !p.isListed {
			return
		}
		a.Next, a.Empty, a.GapEnded = p.last.Last+1, p.completeUntil.IsZero(), p.gapEnded
		if now.Sub(p.forkedAt) < api.RecentFork { // the previous release refuses a report with this field
			a.Forked = p.forkedAt
		}
		if !a.Empty {
			a.Age = max(now.Sub(p.completeUntil).Seconds(), 0)
		}
	})
	return a
}
