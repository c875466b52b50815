package archive

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// A follower writes an archive to a place, which is a directory or a bucket. The archive has bases, which are full
// backups, and segments, which hold log entries. A timeline is the files of one continuous log. A span is a base with
// the unbroken segments after it, and Catalog.Survey computes the spans from a list of files.
//
// The segmenter (segmenter.go) cuts the pages of the cluster's log into segments. It also reports checkpoints. A
// checkpoint says that all writes acknowledged before its time are in slots below checkpoint.next. Once those slots are
// stored, the archive is complete up to that time, even if no write has come since.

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
	// jobStoreLog stores the segments.
	jobStoreLog job = iota
	// jobWriteBase writes a base whenever one is due.
	jobWriteBase
	// jobInspect lists the place, repairs damage and removes old files.
	jobInspect
	// jobCheckClocks is not retried like the others: it only holds the warning about wrong clocks.
	jobCheckClocks
	numJobs
)

func (j job) String() string {
	return [numJobs]string{"storing the log", "writing a base", "checking and removing old files", "timing"}[j]
}

// longestPause returns the longest pause between two tries of a failing job. It is long for a base, because each try
// may copy the whole state.
func (j job) longestPause() time.Duration {
	if j == jobWriteBase {
		return 5 * time.Minute
	}
	return 10 * time.Second
}

// progress tracks which files the archive has, up to which time it can restore, and which jobs are failing. A
// follower's jobs share it, and may call its methods concurrently. It copies each File that it receives or returns.
type progress struct {
	mu       sync.Mutex
	timeline Timeline
	catalog  Catalog // the files of this cluster
	// isListed is set once the place has been listed. Until then, catalog has only the files that this run has stored.
	isListed    bool
	added       Catalog    // the files stored since beginListing
	last        File       // the segment that was stored last
	reached     checkpoint // the segmenter's newest checkpoint; its slots may not be stored yet
	awaitedSlot paxos.Slot // the last slot of a base that waits for the log; see segmenter.isDue
	// problems holds the error message of each job that is failing, and "" for the others.
	problems [numJobs]string

	// The method survey derives these fields from the catalog.
	span               *Span     // the span of this timeline's files that includes last, or nil
	completeUntil      time.Time // all writes before this time can be restored; zero if none can
	gapEnded, forkedAt time.Time // when the last gap ended, and when the cluster last lost writes
}

// update calls change with p.mu held.
func (p *progress) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// add records a file that was stored, and advances completeUntil as far as the file allows. reached is the segmenter's
// checkpoint from when it closed the segment, or zero for a base.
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

// beginListing starts to collect the files that are stored while the place is being listed, for endListing. Call it
// before the listing. It returns the segment that was stored last.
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

// noteReached records the segmenter's newest checkpoint, and advances completeUntil to it if its slots are stored. It
// returns the slot that hasLogUpTo last asked for, so that the segmenter can close the segment with that slot early.
func (p *progress) noteReached(c checkpoint) (awaited paxos.Slot) {
	p.update(func() {
		if p.reached, awaited = c, p.awaitedSlot; !c.time.IsZero() && p.completeUntil.After(c.time.Add(ClockSlack)) {
			p.completeUntil = c.time // a clock was ahead, and has been set back
		}
		p.advance(c)
	})
	return awaited
}

// advance moves completeUntil to a checkpoint's time, if all slots before the checkpoint can be restored. The caller
// must hold p.mu.
func (p *progress) advance(c checkpoint) {
	if p.span != nil && c.next <= p.span.Last+1 {
		p.completeUntil = maxTime(p.completeUntil, c.time)
	}
}

// hasLogUpTo reports whether the segments up to a slot are stored. It also records the slot as awaited, which makes the
// segmenter close the segment with that slot soon (see noteReached).
func (p *progress) hasLogUpTo(slot paxos.Slot) (has bool) {
	p.update(func() { p.awaitedSlot, has = slot, p.last.Last >= slot })
	return has
}

// canRestore reports whether the archive can restore a slot: a base and the unbroken segments after it reach that slot.
// Before the first listing the bases are not known, so it is enough that the stored segments reach the slot.
func (p *progress) canRestore(slot paxos.Slot) (ok bool) {
	p.update(func() { ok = p.span != nil && p.span.Last >= slot || !p.isListed && p.last.Last >= slot })
	return ok
}

// isOwnHistory reports whether a page of the log comes from a learner that has the log which this archive holds. That
// learner must be in the same cluster, and must have applied the last stored slot. Its hash of the log up to that slot
// must equal the segment's hash (File.Era), if the segment has one.
func (p *progress) isOwnHistory(page api.LogPage) (ok bool) {
	p.update(func() {
		ok = page.Cluster == p.last.Cluster && page.Watermark > p.last.Last &&
			(p.last.Era == "" || p.last.Era == eraOf(page.History, p.last.Last))
	})
	return ok
}

// newestBase returns the newest base from which the last stored segment can be restored, if there is such a base.
func (p *progress) newestBase() (base File, ok bool) {
	p.update(func() {
		if ok = p.span != nil; ok {
			base = *p.span.Bases.lastFile()
		}
	})
	return base, ok
}

// needsBase reports whether a new base is due. That is so if the listed archive has no base from which the last stored
// segment can be restored. It is also so if the segments after the newest base have become too large or too many (see
// minLogBytes and maxSegments).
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

// setProblem records the error message of a job, or "" if the job has succeeded. It reports whether the job has begun
// or ceased to fail. A change from one message to another does not count.
func (p *progress) setProblem(j job, problem string) (isNew bool) {
	p.update(func() { isNew, p.problems[j] = (p.problems[j] == "") != (problem == ""), problem })
	return isNew
}

// problem returns the error message of the first job that is failing, or "".
func (p *progress) problem() (first string) {
	p.update(func() { first = cmp.Or(p.problems[:]...) })
	return first
}

// isSmall reports whether the archive has so few files that it is listed at every check of the newest base.
func (p *progress) isSmall() (ok bool) {
	p.update(func() { ok = time.Duration(len(p.catalog))*listIntervalPerFile <= checkEvery })
	return ok
}

// isFailing reports whether the last try to store a segment or a base has failed.
func (p *progress) isFailing() (ok bool) {
	p.update(func() { ok = p.problems[jobStoreLog]+p.problems[jobWriteBase] != "" })
	return ok
}

// report returns the archive's state as the follower reports it to the learners. The caller fills in the field Problem.
// Until the first listing has ended, the report describes an empty archive.
func (p *progress) report(place string, now time.Time) (a api.Archive) {
	p.update(func() {
		if a = (api.Archive{Place: place, Empty: true}); !p.isListed {
			return
		}
		a.Next, a.Empty, a.GapEnded = p.last.Last+1, p.completeUntil.IsZero(), p.gapEnded
		if now.Sub(p.forkedAt) < api.RecentFork { // the alert ends when the reports do
			a.Forked = p.forkedAt
		}
		if !a.Empty {
			a.Age = max(now.Sub(p.completeUntil).Seconds(), 0)
		}
	})
	return a
}
