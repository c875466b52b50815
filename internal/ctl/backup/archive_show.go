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
	"paxos/internal/disk/backups"
	"paxos/internal/disk/packs"
	"paxos/paxos"
)

// This file implements backup show and backup verify for an archive. An archive consists of bases (full backups) and
// segments (files with consecutive log entries). A span is a base and the unbroken log after it, and restores one
// period. A survey lists the spans and the gaps between them.

// ArchivePeriod is a period that an archive can restore, or a gap.
type ArchivePeriod struct {
	Cluster paxos.ClusterID `json:"cluster"`
	archive.Period
	Gap bool `json:"gap"`
	// OtherHistory marks a gap after which the cluster continued without the last writes before the gap.
	OtherHistory bool `json:"other_history,omitempty"`
	// Revision is the last one of the period, or 0 if that is unknown.
	Revision paxos.Number `json:"revision,omitempty"`
	Bases    int          `json:"bases"`
	Segments int          `json:"segments"`
	Bytes    paxos.Number `json:"bytes"`
}

// ArchiveSummary is the result of backup show for an archive.
type ArchiveSummary struct {
	Periods []ArchivePeriod `json:"periods"`
	// Damage has one line for each unusable file, with the reason.
	Damage []string `json:"damage"`
}

// showArchive lists an archive's periods. It reads only the start and the end of each base, and the last segment of
// each period. It fails if the place can restore nothing.
func (l *loader) showArchive(ctx context.Context, a *openPlace) error {
	a.damagedCount = maxDamageReported // name no damaged files on the way: the summary lists them all
	summary := ArchiveSummary{Periods: []ArchivePeriod{}, Damage: []string{}}
	for _, cluster := range a.catalog.Clusters() {
		survey, err := l.checkBoundaries(ctx, a, a.catalog.Of(cluster))
		if err != nil {
			return archiveError(err)
		}
		summary.Periods = append(summary.Periods, a.periodsOf(cluster, survey)...)
	}
	for _, f := range a.catalog {
		if f.Damage != "" {
			summary.Damage = append(summary.Damage, f.Name()+" cannot be used: "+f.Damage)
		}
	}
	if err := l.Print(summary, summary.rows); err != nil || len(summary.Periods) > 0 {
		return err
	}
	separate, err := backups.Newest(ctx, a.Place, a.selectedCluster)
	if err != nil {
		return placeError(err)
	} else if separate.Name == "" {
		return exit.Errorf(exit.Failure, repairHint, "the archive can restore nothing: it has no complete base")
	}
	l.Inform("the archive has no complete base: only separate backups, and the log after them, can " +
		"be restored; see paxosctl backup list")
	return nil
}

func (summary ArchiveSummary) rows(row func(...any)) {
	row("CLUSTER", "RESTORES", "FROM", "TO", "LAST REVISION", "BASES", "SEGMENTS", "SIZE")
	for _, p := range summary.Periods {
		// Round inwards, so that --until accepts both times.
		from, why := utcTime(p.From.Add(time.Second-1)), "no: GAP"
		if p.OtherHistory {
			why = "no: ANOTHER HISTORY"
		}
		if p.Gap {
			row(p.Cluster, why, utcTime(p.From), utcTime(p.To.Add(time.Second-1)), "-", "-", "-", "-")
		} else {
			row(p.Cluster, "yes", min(from, utcTime(p.To)), utcTime(p.To), human.Dash(p.Revision), p.Bases, p.Segments,
				human.Bytes(p.Bytes))
		}
	}
	if slices.ContainsFunc(summary.Periods, func(p ArchivePeriod) bool { return p.OtherHistory }) {
		row("the cluster has lost writes, and went on with another history; the period before that still has them")
	}
	for _, line := range summary.Damage {
		row(line)
	}
}

// checkBoundaries checks the start and the end of each base, and the last segment of each span. It returns the survey
// of the files, in which each span ends with a file that is known to be intact. A damaged file changes the spans, so
// the check is repeated until it finds no more damage.
func (l *loader) checkBoundaries(ctx context.Context, a *openPlace, files archive.Catalog) (archive.Survey, error) {
	for _, f := range files {
		if _, known := a.intact[f]; f.IsBase && f.Damage == "" && !known {
			if err := l.recordDamage(ctx, a, f, backups.CheckEnds(ctx, a.Place, f.Name())); err != nil {
				return archive.Survey{}, err
			}
		}
	}
	for {
		survey, before := files.Survey(a.now()), a.damagedCount
		for _, s := range survey.Spans {
			for _, f := range slices.Backward(s.Segments) {
				if err := l.checkSegments(ctx, a, archive.Catalog{f}, false, func(int) {}); err != nil {
					return survey, err
				} else if f.Damage == "" {
					break
				}
			}
		}
		if a.damagedCount == before {
			return survey, nil
		}
	}
}

func (a *openPlace) periodsOf(cluster paxos.ClusterID, survey archive.Survey) (periods []ArchivePeriod) {
	for _, s := range survey.Spans {
		p := ArchivePeriod{Cluster: cluster, Period: s.Period, Bases: len(s.Bases), Segments: len(s.Segments)}
		for _, f := range slices.Concat(s.Bases, s.Segments) {
			p.Bytes, p.Revision = p.Bytes+paxos.Number(f.Size), a.intact[f]
		}
		periods = append(periods, p)
	}
	for _, gap := range survey.Gaps() {
		periods = append(periods,
			ArchivePeriod{Cluster: cluster, Period: gap.Period, Gap: true, OtherHistory: gap.IsFork})
	}
	slices.SortStableFunc(periods, func(x, y ArchivePeriod) int { return x.From.Compare(y.From) })
	return periods
}

// verifyArchive reads all files of an archive, lists the periods, and replays the newest log of each cluster.
func (l *loader) verifyArchive(ctx context.Context, a *openPlace) error {
	// Forget the damage that was only guessed from the listing, because every file is read now.
	a.catalog.IgnoreSuspicions()
	a.damagedCount = maxDamageReported // name no damaged files on the way: showArchive lists them all
	// Skip marks: they have no entries, and only record that the log was idle.
	segments := a.catalog.Where(func(f *archive.File) bool { return !f.IsBase && !f.IsMark() })
	if err := l.checkSegments(ctx, a, segments, false, l.NewMeter("of the log checked").Add); err != nil {
		return archiveError(err)
	}
	for _, f := range a.catalog {
		if f.IsBase && f.Damage == "" {
			if err := l.verifyBase(ctx, a, f); err != nil {
				return archiveError(err)
			}
		}
		if _, isRead := a.intact[f]; isRead {
			a.ClearDamageNotes(ctx, f)
		}
	}
	if err := l.showArchive(ctx, a); err != nil {
		return err
	}
	all := a.catalog
	for _, cluster := range all.Clusters() {
		a.catalog = all.Of(cluster)
		if err := l.verifyCluster(ctx, a, cluster); err != nil {
			return err
		}
	}
	if a.undecryptedBases > 0 {
		l.Inform("warning: no --identity opens %s; those periods need another key",
			human.Count(a.undecryptedBases, "base"))
	}
	l.Inform("all listed periods can be restored, and the newest state was replayed")
	return nil
}

// verifyBase reads a whole base, and records any damage. If no key decrypts the base, it verifies only the checksum.
func (l *loader) verifyBase(ctx context.Context, a *openPlace, base *archive.File) error {
	name := a.Place.Address(base.Name())
	from, err := l.openSource(ctx, name)
	if errors.Is(err, backups.ErrEncrypted) { // an earlier key may be lost or retired
		result := backups.CheckWhole(ctx, a.Place, base.Name())
		if errors.Is(result, backups.ErrNoChecksum) {
			return err
		}
		a.intact[base], a.undecryptedBases = 0, a.undecryptedBases+1
		return l.recordDamage(ctx, a, base, result)
	} else if err == nil {
		defer from.Close()
		_, err = l.decodeStream(ctx, name, from,
			func(r io.Reader) (paxos.State, error) { return readState(r, packs.Drop) })
	}
	if err == nil {
		a.intact[base] = 0
	}
	return l.recordBaseDamage(ctx, a, base, err)
}

const repairHint = "a running follower mends the archive within an hour, and a new one at once; then run verify again"

// verifyCluster fails if the newest state cannot be restored, or if damaged files make an earlier period unrestorable.
func (l *loader) verifyCluster(ctx context.Context, a *openPlace, cluster paxos.ClusterID) error {
	survey := a.survey()
	if !survey.CanRestoreEnd() {
		return exit.Errorf(exit.Failure, repairHint, "the last writes of the cluster %s cannot be restored", cluster)
	}
	ifIntact := a.catalog.WithoutDamage().Survey(a.now())
	lost := ifIntact.Slots() > survey.Slots() || len(survey.Gaps()) > len(ifIntact.Gaps())
	clear(a.intact) // the earlier checks did not test decryption
	if err := l.replay(ctx, a, l.chooseTarget, nil); err != nil {
		return err
	} else if a.missingKeyErr != nil && !a.survey().CanRestoreEnd() {
		return archiveError(a.missingKeyErr)
	} else if lost {
		return exit.Errorf(exit.Failure, "a running follower stores lost segments again while the learners have "+
			"them; otherwise copy the files back, or remove them to accept the loss",
			"the newest state of the cluster %s can be restored, but damaged files have cost an earlier period",
			cluster)
	}
	return nil
}
