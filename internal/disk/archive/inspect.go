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

const (
	checkEvery = 30 * time.Second // of the newest base
	// An archive is listed after listTimePerFile for each of its files, and at least every mostListTime. A bucket bills
	// the bytes of a listing.
	listTimePerFile = 300 * time.Millisecond
	mostListTime    = time.Hour
)

// inspector looks for damage, mends it, and removes old files. It waits for no other job, which may lack room.
type inspector struct {
	*session
	listed, prepared time.Time
	files            int
	// damage has what this process has found, by the files' names. The place may have refused the notes.
	damage map[string]string
	// unproven has the names of the bases that only their keys could check.
	unproven map[string]bool
	// beyondRepair has the missing slots that the learners no longer have.
	beyondRepair map[paxos.Slot]bool
	// refusedAt is when the place has last refused to remove a file.
	refusedAt time.Time
}

func (s *session) keepInspecting(ctx context.Context) {
	in := &inspector{session: s, damage: map[string]string{}, unproven: map[string]bool{},
		beyondRepair: map[paxos.Slot]bool{}}
	period := checkEvery
	if s.KeepFor > 0 {
		period = min(period, s.KeepFor/4)
	}
	for ; ctx.Err() == nil; sleep.For(ctx, period) {
		isDue := time.Since(in.listed) >= min(time.Duration(in.files)*listTimePerFile, mostListTime,
			cmp.Or(s.KeepFor/4, mostListTime))
		if in.hasLostBase(ctx) || isDue || s.progress.isFailing() {
			s.attempt(ctx, inspecting, func() error { return in.inspect(ctx) })
		}
	}
}

// judge is Reader.Judge for a follower. It reports whether the file is damaged.
func (in *inspector) judge(ctx context.Context, f *File, result error) (bool, error) {
	damage, err := in.reader.Judge(ctx, f, result)
	if damage != nil {
		in.damage[f.Name()] = f.Damage
		in.Failed(fmt.Errorf("a new base is needed: %w", damage))
	}
	return damage != nil, err
}

// hasLostBase notices if the newest base is gone, cut off or in cold storage.
func (in *inspector) hasLostBase(ctx context.Context) bool {
	base, ok := in.progress.newestBase()
	if ok {
		ok, _ = in.judge(ctx, &base, backups.CheckEnds(ctx, in.Place, base.Name())) // storing the log tells the rest
	}
	return ok
}

// inspect lists the archive anew, and so notices the notes of others, and files that somebody has removed.
func (in *inspector) inspect(ctx context.Context) (unprepared error) {
	if time.Since(in.prepared) >= mostListTime || in.progress.isFailing() {
		in.prepared, unprepared = time.Now(), in.Place.Prepare(ctx)
	}
	last := in.progress.beginListing()
	all, err := List(ctx, in.Place)
	if err != nil {
		return err
	}
	catalog := all.Of(in.timeline.Cluster)
	for _, f := range catalog {
		if len(in.damage) > 0 {
			f.Damage = cmp.Or(in.damage[f.Name()], f.Damage)
		}
	}
	in.listed, in.files = time.Now(), len(catalog)
	var unmended error
	for before := -1; len(catalog) > before && unmended == nil; { // a span that has grown may end at a further hole
		var mended Catalog
		before = len(catalog)
		mended, unmended = in.mend(ctx, catalog, last)
		catalog = append(catalog, mended...)
	}
	in.progress.endListing(catalog, in.clock.now())
	if in.KeepFor > 0 {
		err = in.prune(ctx, catalog)
	}
	return cmp.Or(err, unmended, unprepared)
}

// mend stores the slots again that the timeline lacks, as far as the learners still have them. last is a segment that
// was stored before the catalog was listed.
func (in *inspector) mend(ctx context.Context, c Catalog, last File) (mended Catalog, _ error) {
	own := c.Where(func(f *File) bool { return f.Timeline == in.timeline })
	survey := own.Survey(in.clock.now())
	_, segments := own.intact()
	for _, span := range survey.Spans {
		end := &last
		if i := slices.IndexFunc(segments, func(f *File) bool { return f.First > span.Last+1 }); i >= 0 {
			end = &File{Last: segments[i].First - 1, Time: segments[i].Moment()}
		}
		if span.Last >= end.Last || in.beyondRepair[span.Last+1] {
			continue
		}
		for _, f := range own { // a damaged file still tells the time of its last slot
			if f.Last >= end.Last {
				end = &File{Last: end.Last, Time: earlier(end.Time, f.Moment())}
			}
		}
		files, err := in.fill(ctx, span, end)
		if mended = append(mended, files...); errors.Is(err, ErrTruncated) {
			in.beyondRepair[span.Last+1] = true
		} else if err != nil {
			return mended, err
		}
	}
	return mended, nil
}

// fill stores the slots from the end of a span up to end.Last. None is later than end.Time.
func (in *inspector) fill(ctx context.Context, after Span, end *File) (stored Catalog, _ error) {
	t := newTail(&Segment{File: File{Timeline: in.timeline, Last: after.Last}}, earlier(after.To, end.Time))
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
		for _, segment := range t.take() {
			for i := range segment.Times {
				segment.Times[i] = earlier(segment.Times[i], end.Time)
			}
			segment.Time, segment.Writer = earlier(segment.Time, end.Time), in.writer
			if err := in.storeSegment(ctx, segment); err != nil {
				return stored, err
			}
			stored = append(stored, new(segment.File))
		}
	}
	in.Note("the slots %d to %d were missing or damaged, and are stored again", after.Last+1, end.Last)
	return stored, nil
}
