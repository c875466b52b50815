package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/backups"
	"paxos/paxos"
)

// The archive lies in a place (a directory or a bucket). It has bases, which are full backups, and segments, which hold
// log entries. A timeline is the files of one continuous log. A span is a base with the unbroken segments after it, and
// Catalog.Survey computes the spans. A reader that finds a file damaged stores a note beside it.

const (
	checkEvery = 30 * time.Second // how often the newest base is checked
	// The time between two listings is listIntervalPerFile times the number of files, and at most maxListInterval. It
	// grows with the archive because a bucket bills the bytes of a listing.
	listIntervalPerFile = 300 * time.Millisecond
	maxListInterval     = time.Hour
)

// inspector is the job of the follower, the program that writes the archive, that finds and repairs damage, and removes
// old files. It never waits for the follower's other jobs, because they may be waiting for the space that it frees.
type inspector struct {
	*followRun
	listedAt, preparedAt time.Time // when the place was last listed, and Place.Prepare last called
	fileCount            int
	// damage holds the damage that this process has found, by file name, in case the place refused the notes.
	damage map[string]string
	// unverifiable has the names of the encrypted bases that cannot be checked without their keys.
	unverifiable map[string]bool
	// beyondRepair has the missing slots that the learners no longer have.
	beyondRepair map[paxos.Slot]bool
	// refusedAt is when the place last refused to remove a file.
	refusedAt time.Time
}

// inspectLoop checks the newest base periodically, until ctx ends. It inspects the whole archive if that base is lost,
// a listing is due, or a job of the follower is failing.
func (s *followRun) inspectLoop(ctx context.Context) {
	in := &inspector{followRun: s, damage: map[string]string{}, unverifiable: map[string]bool{},
		beyondRepair: map[paxos.Slot]bool{}}
	period := checkEvery
	if s.KeepFor > 0 {
		period = min(period, s.KeepFor/4)
	}
	for ; ctx.Err() == nil; sleep.For(ctx, period) {
		isDue := time.Since(in.listedAt) >= min(time.Duration(in.fileCount)*listIntervalPerFile, maxListInterval,
			cmp.Or(s.KeepFor/4, maxListInterval))
		if in.hasLostBase(ctx) || isDue || s.progress.isFailing() {
			s.tryJob(ctx, jobInspect, func() error { return in.inspect(ctx) })
		}
	}
}

// recordReadResult calls Reader.RecordReadResult, and remembers and reports any damage. It returns whether the file is
// damaged.
func (in *inspector) recordReadResult(ctx context.Context, f *File, result error) (bool, error) {
	damage, err := in.reader.RecordReadResult(ctx, f, result)
	if damage != nil {
		in.damage[f.Name()] = f.Damage
		in.Failed(fmt.Errorf("a new base is needed: %w", damage))
	}
	return damage != nil, err
}

// hasLostBase reports whether the newest base is gone, cut off or in cold storage.
func (in *inspector) hasLostBase(ctx context.Context) bool {
	base, ok := in.progress.newestBase()
	if ok {
		// Ignore a failure of the whole place: storing the log reports that.
		ok, _ = in.recordReadResult(ctx, &base, backups.CheckEnds(ctx, in.Place, base.Name()))
	}
	return ok
}

// inspect lists the archive again, which reveals removed files and other readers' notes of damage. Then it repairs gaps
// and removes old files.
func (in *inspector) inspect(ctx context.Context) (prepareErr error) {
	if time.Since(in.preparedAt) >= maxListInterval || in.progress.isFailing() {
		in.preparedAt, prepareErr = time.Now(), in.Place.Prepare(ctx)
	}
	last := in.progress.beginListing()
	catalog, err := in.Place.list(ctx, in.timeline.Cluster)
	if err != nil {
		return err
	}
	for _, f := range catalog {
		if len(in.damage) > 0 {
			f.Damage = cmp.Or(in.damage[f.Name()], f.Damage)
		}
	}
	in.listedAt, in.fileCount = time.Now(), len(catalog)
	var repairErr error
	for before := -1; len(catalog) > before && repairErr == nil; { // repeat: a repaired span may end at another gap
		var repaired Catalog
		before = len(catalog)
		repaired, repairErr = in.repairGaps(ctx, catalog, last)
		catalog = append(catalog, repaired...)
	}
	in.progress.endListing(catalog, in.clock.now())
	if in.KeepFor > 0 {
		err = in.prune(ctx, catalog)
	}
	return cmp.Or(err, repairErr, prepareErr)
}

// repairGaps stores the slots that the timeline lacks, as far as the learners still have them. A gap runs from the end
// of a span to the next intact segment, or else to the end of last. last is a segment that was stored before the
// catalog was listed, so later slots may be absent from the catalog without being lost.
func (in *inspector) repairGaps(ctx context.Context, c Catalog, last File) (repaired Catalog, _ error) {
	own := c.Where(func(f *File) bool { return f.Timeline == in.timeline })
	survey := own.Survey(in.clock.now())
	_, segments := own.intact()
	for _, span := range survey.Spans {
		end := &last
		if i := slices.IndexFunc(segments, func(f *File) bool { return f.First > span.Last+1 }); i >= 0 {
			end = &File{Last: segments[i].First - 1, Time: segments[i].EffectiveTime()}
		}
		if span.Last >= end.Last || in.beyondRepair[span.Last+1] {
			continue
		}
		for _, f := range own { // a damaged file still tells the time of its last slot
			if f.Last >= end.Last {
				end = &File{Last: end.Last, Time: minTime(end.Time, f.EffectiveTime())}
			}
		}
		files, err := in.fillGap(ctx, span, end)
		if repaired = append(repaired, files...); errors.Is(err, ErrTruncated) {
			in.beyondRepair[span.Last+1] = true
		} else if err != nil {
			return repaired, err
		}
	}
	return repaired, nil
}

// fillGap fetches the slots from the end of a span up to end.Last from the learners, and stores them as new segments.
// No entry gets a time after end.Time.
func (in *inspector) fillGap(ctx context.Context, after Span, end *File) (stored Catalog, _ error) {
	t := newSegmenter(&Segment{File: File{Timeline: in.timeline, Last: after.Last}}, minTime(after.To, end.Time))
	for t.next() <= end.Last {
		page, err := in.readPage(ctx, t.next())
		if err != nil {
			return stored, err
		} else if len(page.Entries) == 0 || !in.progress.isOwnHistory(page.LogPage) {
			return stored, nil // the next inspection asks again
		}
		page.Entries = page.Entries[:min(len(page.Entries), int(end.Last+1-t.next()))]
		if err := t.add(page); err != nil {
			return stored, err
		}
		t.flush()
		for _, segment := range t.takeClosed() {
			for i := range segment.Times {
				segment.Times[i] = minTime(segment.Times[i], end.Time)
			}
			segment.Time, segment.Writer = minTime(segment.Time, end.Time), in.writer
			if err := in.storeSegment(ctx, segment); err != nil {
				return stored, err
			}
			stored = append(stored, new(segment.File))
		}
	}
	in.Note("the writes from %s to %s UTC were missing or damaged, and are stored again",
		after.To.UTC().Format(time.DateTime), end.Time.UTC().Format(time.DateTime))
	return stored, nil
}
