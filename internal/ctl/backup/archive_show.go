package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/packs"
	"paxos/paxos"
)

// ArchivePeriod is a period that an archive can restore, or a gap.
type ArchivePeriod struct {
	Cluster paxos.ClusterID `json:"cluster"`
	archive.Period
	Gap bool `json:"gap"`
	// Revision is the last one of the period, or 0 if that is unknown.
	Revision paxos.Number `json:"revision,omitempty"`
	Bases    int          `json:"bases"`
	Segments int          `json:"segments"`
	Bytes    paxos.Number `json:"bytes"`
}

// ArchiveSummary is the result of backup show for an archive.
type ArchiveSummary struct {
	Periods []ArchivePeriod `json:"periods"`
	// Damage says for each file that cannot be used why.
	Damage []string `json:"damage"`
}

// showArchive lists an archive's periods. It reads only the last segment of each.
func (l *loader) showArchive(ctx context.Context, a *openArchive) error {
	summary, err := a.summarize(ctx)
	if err != nil {
		return archiveError(err)
	}
	if len(summary.Periods) == 0 {
		progress(l.Printer, "the archive can restore nothing: it has no complete base")
	}
	return l.Print(summary, func(row func(...any)) {
		row("CLUSTER", "RESTORES", "FROM", "TO", "LAST REVISION", "BASES", "SEGMENTS", "SIZE")
		for _, p := range summary.Periods {
			// Rounding inwards makes both times fit for --until.
			if from := utcTime(p.From.Add(time.Second - 1)); p.Gap {
				row(p.Cluster, "no: GAP", utcTime(p.From), utcTime(p.To.Add(time.Second-1)), "-", "-", "-", "-")
			} else {
				row(p.Cluster, "yes", min(from, utcTime(p.To)), utcTime(p.To), human.Dash(p.Revision), p.Bases,
					p.Segments, human.Bytes(p.Bytes))
			}
		}
		for _, line := range summary.Damage {
			row(line)
		}
	})
}

func (a *openArchive) summarize(ctx context.Context) (ArchiveSummary, error) {
	summary := ArchiveSummary{Periods: []ArchivePeriod{}, Damage: []string{}}
	for _, cluster := range a.catalog.Clusters() {
		var periods []ArchivePeriod
		for _, s := range a.catalog.Of(cluster).Spans() {
			p := ArchivePeriod{Cluster: cluster, Period: s.Period, Bases: len(s.Bases), Segments: len(s.Segments)}
			for _, f := range slices.Concat(s.Bases, s.Segments) {
				p.Bytes += paxos.Number(f.Size)
			}
			if last := s.Segments[max(len(s.Segments), 1)-1:]; len(last) > 0 {
				if isIntact, err := a.markDamage(a.checkSegments(ctx, last, func(int) {})); err != nil {
					return summary, err
				} else if !isIntact {
					return a.summarize(ctx)
				}
				p.Revision = a.revisions[last[0].Name()]
			}
			periods = append(periods, p)
		}
		for _, gap := range a.catalog.Of(cluster).Gaps() {
			periods = append(periods, ArchivePeriod{Cluster: cluster, Period: gap, Gap: true})
		}
		slices.SortStableFunc(periods, func(x, y ArchivePeriod) int { return x.From.Compare(y.From) })
		summary.Periods = append(summary.Periods, periods...)
	}
	for _, f := range a.catalog {
		if f.Damage != "" {
			summary.Damage = append(summary.Damage, (&archive.DamageError{File: f, Why: f.Damage}).Error())
		}
	}
	return summary, nil
}

// markDamage enters an archive.DamageError into the catalog, and returns any other error.
func (a *openArchive) markDamage(err error) (isIntact bool, _ error) {
	if damage, ok := errors.AsType[*archive.DamageError](err); ok {
		a.catalog.MarkDamaged(damage.File, damage.Why)
		return false, nil
	}
	return err == nil, err
}

const anewHint = "only the listed periods can be restored; to get a new base, run paxosctl backup --follow --anew"

// verifyArchive reads all files of an archive, replays the newest log of each cluster, and lists the periods.
func (l *loader) verifyArchive(ctx context.Context, a *openArchive) error {
	damaged, meter := 0, l.NewMeter("of the log checked")
	bases := a.catalog.Where(func(f archive.File) bool { return f.IsBase && f.Damage == "" })
	segments := a.catalog.Where(func(f archive.File) bool { return !f.IsBase })
	for some := range slices.Chunk(segments, checksAtOnce) {
		for err := a.checkSegments(ctx, some, meter.Add); err != nil; err = a.checkSegments(ctx, some, meter.Add) {
			damage, ok := errors.AsType[*archive.DamageError](err)
			if !ok {
				return archiveError(err)
			}
			a.catalog.MarkDamaged(damage.File, damage.Why)
			a.revisions[damage.File.Name()], damaged = 0, damaged+1
		}
	}
	for _, base := range bases {
		if isIntact, err := a.markDamage(baseError(base, l.verifyBase(ctx, a.Place.Address(base.Name())))); err != nil {
			return err
		} else if !isIntact {
			damaged++
		}
	}
	if err := l.showArchive(ctx, a); err != nil {
		return err
	} else if damaged > 0 {
		return exit.Errorf(exit.Failure, anewHint, "the archive has %s",
			human.Count(damaged, "damaged file"))
	}
	return l.replayNewest(ctx, a)
}

func (l *loader) verifyBase(ctx context.Context, name string) error {
	from, err := l.openSource(ctx, name)
	if err != nil {
		return err
	}
	defer from.Close()
	_, err = l.decodeStream(ctx, name, from, func(r io.Reader) (paxos.State, error) { return readState(r, packs.Drop) })
	return err
}

func (l *loader) replayNewest(ctx context.Context, a *openArchive) error {
	all, allGaps := a.catalog, 0
	for _, cluster := range all.Clusters() {
		a.catalog = all.Of(cluster)
		if len(a.catalog.Spans()) == 0 {
			return exit.Errorf(exit.Failure, anewHint, "the archive of the cluster %s has no complete base", cluster)
		}
		if err := l.replay(ctx, a, l.chooseGoal, nil); err != nil {
			return err
		}
		spans, gaps := a.catalog.Spans(), a.catalog.Gaps()
		if n := len(gaps); n > 0 && !gaps[n-1].From.Before(spans[len(spans)-1].To) {
			return exit.Errorf(exit.Failure, anewHint, "the archive of the cluster %s ends in a gap, so its newest "+
				"writes cannot be restored", cluster)
		}
		allGaps += len(gaps)
	}
	progress(l.Printer, "all files are intact, and the newest state can be restored; gaps before it: %d", allGaps)
	return nil
}
