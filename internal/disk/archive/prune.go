package archive

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"paxos/internal/disk/backups"
)

// The archive lies in a place (a directory or a bucket). A restore needs a base, which is a full backup, and the
// segments of the log after it. A mark is an empty segment that records an idle log. Catalog.Survey computes what the
// files can restore.

// prune removes the files that are not needed to restore any moment within the period KeepFor. It first verifies the
// anchors, which are the bases that make those files unneeded. It verifies one anchor in each round and then surveys
// again, because a damaged anchor changes which files are needed.
func (in *inspector) prune(ctx context.Context, c Catalog) error {
	if time.Since(in.refusedAt) < in.KeepFor/2 {
		return errLocked // do not retry yet: each attempt would read the anchors again
	}
	for intact := map[*File]bool{}; ; {
		survey := c.Survey(in.clock.now())
		unneeded, anchors, err := in.findUnneeded(ctx, survey)
		if err != nil {
			return err
		} else if len(unneeded) == 0 {
			return in.remove(ctx, c, survey.staleMarks(in.clock.earliest().Add(-in.KeepFor)))
		}
		i := slices.IndexFunc(anchors, func(f *File) bool { return !intact[f] })
		if i < 0 {
			return in.remove(ctx, c, unneeded)
		}
		if intact[anchors[i]], err = in.verifyBase(ctx, anchors[i]); err != nil {
			return err
		} else if anchors[i].Damage != "" {
			in.progress.endListing(c, in.clock.now())
		}
	}
}

// verifyBase reads a whole base, and reports whether it is intact. If it is not, later surveys do not use it as an
// anchor.
func (in *inspector) verifyBase(ctx context.Context, base *File) (bool, error) {
	result := backups.ErrNoChecksum
	if !in.unverifiable[base.Name()] {
		result = backups.CheckWhole(ctx, in.Place, base.Name())
	}
	if base.isUnverifiable = errors.Is(result, backups.ErrNoChecksum); base.isUnverifiable {
		in.unverifiable[base.Name()] = true
		return false, nil
	}
	isDamaged, err := in.recordReadResult(ctx, base, result)
	return !isDamaged, err
}

// errLocked is the error of prune for half of KeepFor after the place has refused to remove a file.
var errLocked = errors.New("the place refuses to remove files: allow that, or raise --keep-for above its retention")

// findUnneeded returns the files that can be removed, and the bases that replace them. It uses the earliest of all
// clocks, including log time, which is independent of wall clocks and never runs fast. So no file is removed early,
// even if the clocks of all hosts are ahead.
func (in *inspector) findUnneeded(ctx context.Context, s Survey) (unneeded, anchors Catalog, _ error) {
	for now := in.clock.earliest(); ; {
		unneeded, anchors = s.Unneeded(now.Add(-in.KeepFor))
		byLog, err := in.nowByLogTime(ctx, unneeded, now)
		if err != nil || !byLog.Before(now) {
			return unneeded, anchors, err
		}
		now = byLog
	}
}

// nowByLogTime estimates the current time without reading a wall clock. It returns the time of the newest segment in
// files, plus the log time that has passed since. It returns now if there is no such segment, or if that segment has no
// log time, as in release 6.
func (in *inspector) nowByLogTime(ctx context.Context, files Catalog, now time.Time) (time.Time, error) {
	files = files.Where(func(f *File) bool { return !f.IsBase && f.Damage == "" })
	slices.SortFunc(files, func(a, b *File) int { return b.EffectiveTime().Compare(a.EffectiveTime()) })
	for _, f := range files {
		segment, err := in.reader.Check(ctx, f)
		if errors.As(err, new(*DamageError)) || err == nil && segment.IsMark() && segment.logTime == 0 {
			continue
		} else if err != nil || segment.logTime == 0 {
			return now, err
		}
		end, err := in.readPage(ctx, math.MaxUint64)
		passed := time.Duration(max(end.Now, segment.logTime)-segment.logTime) * time.Millisecond
		return f.EffectiveTime().Add(passed).Truncate(time.Second), err
	}
	return now, nil
}

// remove removes the unneeded files from the place until one removal fails, and makes the rest of c the follower's
// catalog.
func (in *inspector) remove(ctx context.Context, c, unneeded Catalog) (err error) {
	if len(unneeded) == 0 {
		return nil
	}
	removed := map[*File]bool{}
	for _, f := range unneeded {
		if f.IsBase || f.hasDamageNote {
			err = backups.Remove(ctx, in.Place, f.Name())
		} else {
			err = in.Place.Remove(ctx, f.Name())
		}
		if err != nil {
			break
		}
		removed[f] = true
		delete(in.damage, f.Name())
	}
	if errors.Is(err, backups.ErrRefused) {
		in.refusedAt = time.Now()
	}
	in.progress.endListing(c.Where(func(f *File) bool { return !removed[f] }), in.clock.now())
	return err
}
