package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

// keepBases writes a base whenever one is due.
func (s *session) keepBases(ctx context.Context) {
	for checked := (time.Time{}); ctx.Err() == nil; sleep.For(ctx, time.Second) {
		if time.Since(checked) >= checkEvery {
			checked = time.Now()
			s.checkBase(ctx)
		}
		if s.progress.needsBase() {
			s.persist(ctx, writingBase, func() error { return s.writeBase(ctx) })
		}
	}
}

// checkBase notices if the newest base is gone or cut off, as after a change of the volume. The listing that follows
// shows what else is gone.
func (s *session) checkBase(ctx context.Context) {
	base, ok := s.progress.newestBase()
	if !ok {
		return
	}
	damage := damageAtEnds(ctx, s.Place, base, len(s.Recipients) > 0)
	if damage == nil {
		return
	}
	s.Failed(fmt.Errorf("a new base is needed: %w", damage))
	s.progress.markDamaged(base, damage.Why)
	select {
	case s.relist <- struct{}{}:
	default:
	}
}

// damageAtEnds reads only the two ends of a base. It returns nil if the place does not answer.
func damageAtEnds(ctx context.Context, p backups.Place, base File, isEncrypted bool) *DamageError {
	f, err := p.Open(ctx, base.Name())
	if errors.Is(err, fs.ErrNotExist) {
		return &DamageError{base, "it is gone"}
	} else if err != nil {
		return nil
	}
	defer f.Close()
	if !isEncrypted {
		_, _, err = snapshot.Ends(f, f.Size, base.Name())
	}
	if f.Size != base.Size || errors.As(err, new(*snapshot.DamageError)) {
		return &DamageError{base, "it is damaged or cut off"}
	}
	return nil
}

// keepPruning removes the files that are no longer needed. It waits for no base, which may be failing for lack of room.
func (s *session) keepPruning(ctx context.Context) {
	period := pruneEvery
	if s.KeepFor > 0 {
		period = min(period, s.KeepFor/4)
	}
	for ctx.Err() == nil {
		s.attempt(ctx, pruning, func() error { return s.prune(ctx) })
		select {
		case <-time.After(period):
		case <-s.relist:
		case <-ctx.Done():
		}
	}
}

// writeBase names the base only after the log has reached it, or the archive would seem to have a gap before it.
func (s *session) writeBase(ctx context.Context) error {
	var base File
	out := backups.Writer{Place: s.Place, Recipients: s.Recipients}
	defer out.Discard()
	err := s.cluster.WriteState(ctx, func(h snapshot.Header, size int64) (io.Writer, error) {
		if h.Cluster != s.timeline.Cluster {
			return nil, fmt.Errorf("%w: it is that of the cluster %s", errForked, h.Cluster)
		}
		base = File{Timeline: s.timeline, Writer: s.writer, IsBase: true, First: 1, Last: h.Slot,
			Time: roundUp(time.Now())}
		return out.Begin(ctx, base.Name(), size)
	})
	for err == nil && !s.progress.hasLogUpTo(base.Last) {
		sleep.For(ctx, pollEvery)
		err = ctx.Err()
	}
	if err != nil {
		return err
	}
	stored, err := out.Store(nil)
	if base.Size = stored.Size; err == nil {
		s.progress.add(base, checkpoint{})
		s.Stored(base)
	}
	return err
}

// prune lists the archive anew, and so also notices files that somebody else has removed.
func (s *session) prune(ctx context.Context) error {
	unprepared := s.Place.Prepare(ctx) // it fails on a full disk, where removing matters most
	s.progress.beginListing()
	all, err := List(ctx, s.Place)
	if err != nil {
		return err
	}
	catalog, removed := all.Of(s.timeline.Cluster), map[string]bool{}
	if s.KeepFor > 0 {
		for _, f := range catalog.Unneeded(time.Now().Add(-s.KeepFor)) {
			if err = s.remove(ctx, f); err != nil {
				break
			}
			removed[f.Name()] = true
		}
	}
	s.progress.endListing(slices.DeleteFunc(catalog, func(f File) bool { return removed[f.Name()] }), time.Now())
	return cmp.Or(err, unprepared)
}

func (s *session) remove(ctx context.Context, f File) error {
	if f.IsBase {
		return backups.Remove(ctx, s.Place, f.Name())
	}
	return s.Place.Remove(ctx, f.Name())
}
