package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// An archive consists of bases (full backups) and segments (files with consecutive log entries). A span is a base and
// the unbroken log after it, and can restore every moment of its period. A gap lies between two spans. This file
// selects the part of an archive that --until or --revision asks for.

// hasTarget reports whether --until or --revision asks for an earlier state than the newest.
func (l *loader) hasTarget() bool { return !l.until.IsZero() || l.revision != 0 }

// selection is the part of an archive to restore: a span, one of its bases, and the last slot to apply. If base is nil,
// the span's log continues the state of a source outside the archive.
type selection struct {
	span archive.Span
	base *archive.File
	last paxos.Slot
}

// archiveSources returns the base and the log that choose selects, as sources for package salvage, which builds a state
// from them. It checks all their files first. If a file is damaged, it calls choose again, which then avoids that file
// or ends earlier.
func (l *loader) archiveSources(ctx context.Context, a *openPlace,
	choose func(context.Context, *openPlace) (selection, error)) ([]*salvage.Source, error) {
	for {
		before := a.damagedCount
		s, err := choose(ctx, a)
		var sources []*salvage.Source
		if err == nil && a.damagedCount == before {
			sources, err = l.openSelection(ctx, a, s)
		}
		if damage, ok := errors.AsType[*archive.DamageError](err); ok {
			err = l.recordDamage(ctx, a, damage.File, damage)
		}
		switch {
		case err != nil && a.missingKeyErr != nil && cli.ExitCode(err) == exit.NotFound:
			return nil, archiveError(a.missingKeyErr)
		case err != nil || a.damagedCount == before:
			return sources, archiveError(err)
		}
	}
}

// archiveError adds an exit code and a hint to an error from reading an archive.
func archiveError(err error) error {
	if errors.Is(err, backups.ErrEncrypted) && !errors.As(err, new(*exit.Error)) {
		return decryptionError(err)
	}
	return placeError(err)
}

// openSelection checks the selection's files, and opens them as sources. It returns nil if it has found a damaged file.
func (l *loader) openSelection(ctx context.Context, a *openPlace, s selection) ([]*salvage.Source, error) {
	s.span.Segments = s.span.Segments.Where(func(f *archive.File) bool {
		return (s.base == nil || f.Last > s.base.Last) && f.First <= s.last
	})
	meter, before := l.NewMeter("of the log checked"), a.damagedCount
	for batch := range slices.Chunk(s.span.Segments, parallelChecks) {
		if err := l.checkSegments(ctx, a, batch, true, meter.Add); err != nil {
			return nil, err
		}
		// intact has the revision at the end of a checked segment. No segment after the wanted revision is needed.
		if end := batch[len(batch)-1]; l.revision != 0 && uint64(a.intact[end]) > l.revision {
			s.last = end.Last
			break
		}
	}
	if a.damagedCount > before {
		return nil, nil
	} else if a.log != nil {
		a.log.Close()
	}
	a.log = a.Log(ctx, s.span)
	log, err := a.log.Source(a.address, s.last)
	if err != nil || s.base == nil {
		return []*salvage.Source{log}, err
	}
	b, err := l.loadNamed(ctx, a.Place.Address(s.base.Name()))
	if err != nil {
		return nil, l.recordBaseDamage(ctx, a, s.base, err)
	} else if b.header.Cluster != s.base.Cluster || b.header.Slot != s.base.Last {
		return nil, l.recordDamage(ctx, a, s.base, errors.New("it has another state than its name says"))
	}
	l.Inform("taking %s, of the cluster %s", human.Cell(b.name), s.base.Cluster)
	base := salvage.SourceFromBase(b.name, b.header.Cluster, b.base())
	base.Saved = s.base.EffectiveTime()
	return []*salvage.Source{base, log}, nil
}

func errNoBase(a *openPlace) error {
	return exit.Errorf(exit.NotFound, "its log can still continue a backup or a learner's directory: "+addSourcesHint,
		"%s has no base that can be used", human.Cell(a.address))
}

// chooseTarget selects what --until or --revision asks for, or else the end of the archive.
func (l *loader) chooseTarget(ctx context.Context, a *openPlace) (selection, error) {
	spans := a.survey().Spans
	switch {
	case len(spans) == 0:
		return selection{}, errNoBase(a)
	case l.revision != 0:
		return l.chooseRevision(ctx, a, spans)
	case !l.until.IsZero():
		return l.chooseMoment(ctx, a, spans)
	}
	return selectWholeSpan(spans[len(spans)-1]), nil
}

func selectWholeSpan(s archive.Span) selection { return selection{s, s.Bases[len(s.Bases)-1], s.Last} }

// chooseMoment selects the state at --until. If the archive does not cover that moment, it takes the last earlier state
// with --allow-older, and fails otherwise.
func (l *loader) chooseMoment(ctx context.Context, a *openPlace, spans []archive.Span) (selection, error) {
	moment := l.until.Time
	for _, s := range slices.Backward(spans) {
		if s.Has(moment) {
			last, err := a.SlotBefore(ctx, s, moment)
			i := slices.IndexFunc(s.Segments, func(f *archive.File) bool { return f.Last > last })
			if err == nil && i >= 0 && s.Segments[i].IsMistimed() {
				l.Note("warning: the follower's clock was wrong then, so some writes before that moment may be " +
					"missing; --revision is exact")
			}
			return selection{s, s.BaseAt(moment), last}, err
		}
	}
	show := "paxosctl backup show " + human.Quote(a.address) + " lists what it can restore"
	for i, s := range slices.Backward(spans) {
		if s.To.After(moment) {
			continue
		} else if l.allowOlder {
			l.until = momentFlag{Time: s.To}
			last, err := a.SlotBefore(ctx, s, s.To.Add(time.Millisecond)) // later files may have wrong times
			return selection{s, s.BaseAt(s.To), last}, err
		}
		outlook := "A running follower stores the last seconds shortly; paxosctl explain says if it is behind"
		if i+1 < len(spans) {
			outlook = "A gap follows, until " + firstSecond(spans[i+1])
		}
		return selection{}, exit.Errorf(exit.NotFound, "nothing was changed; to take the earlier state, add "+
			allowOlderFlag+"; "+show, "the archive does not reach %s: its last earlier state is of %s. %s",
			utcTime(moment), utcTime(s.To), outlook)
	}
	return selection{}, exit.Errorf(exit.NotFound, "nothing was changed; "+show, "the archive begins after %s, at %s",
		utcTime(moment), firstSecond(spans[0]))
}

// firstSecond returns the first whole second of a span, as --until takes it.
func firstSecond(s archive.Span) string { return utcTime(s.From.Add(time.Second - 1)) }

// chooseRevision selects the newest base at or below --revision, and the log after it.
func (l *loader) chooseRevision(ctx context.Context, a *openPlace, spans []archive.Span) (selection, error) {
	for _, s := range slices.Backward(spans) {
		for _, base := range slices.Backward(s.Bases) {
			if revision, err := l.revisionOf(ctx, a, base); err != nil {
				return selection{}, l.recordBaseDamage(ctx, a, base, err)
			} else if uint64(revision) <= l.revision {
				return selection{s, base, s.Last}, l.refuseTwoHistories(ctx, a, spans, s, revision)
			}
		}
	}
	return selection{}, exit.Errorf(exit.NotFound, "nothing was changed", "the archive begins after revision %d",
		l.revision)
}

// refuseTwoHistories fails if an earlier span of another history also contains --revision. Such a span ends above the
// revision of the chosen base, which happens only if old copies of the cluster's disks were put back.
func (l *loader) refuseTwoHistories(ctx context.Context, a *openPlace, spans []archive.Span, chosen archive.Span,
	base kv.Revision) error {
	for _, s := range spans {
		if s.History == chosen.History || !s.To.Before(chosen.From) || len(s.Segments) == 0 {
			continue
		}
		last := s.Segments[len(s.Segments)-1:]
		if err := l.checkSegments(ctx, a, last, true, func(int) {}); err != nil {
			return err
		}
		if end := uint64(a.intact[last[0]]); end > uint64(base) && end >= l.revision {
			return exit.Errorf(exit.Conflict, "nothing was changed; use --until",
				"revision %d is ambiguous: the cluster went back to an earlier revision after %s", l.revision,
				utcTime(s.To))
		}
	}
	return nil
}

var errStopReading = errors.New("the rest is not needed")

// revisionOf returns the revision of a base. It reads only the beginning of the file.
func (l *loader) revisionOf(ctx context.Context, a *openPlace, base *archive.File) (revision kv.Revision, _ error) {
	name := a.Place.Address(base.Name())
	opened, err := l.openSource(ctx, name)
	if err != nil {
		return 0, err
	}
	defer opened.Close()
	from := &snapshot.Stoppable{Reader: opened}
	_, _, _, err = snapshot.Load(from, name, func(r io.Reader) (paxos.State, error) {
		view, err := kv.ReadHeader(r)
		if err == nil {
			revision, err = view.Revision(), errStopReading
			from.Stop(err)
		}
		return nil, err
	})
	if revision != 0 {
		return revision, nil
	}
	return 0, err
}

// reportTarget prints which state was built from an archive, and returns its time. It fails if the state does not have
// the requested revision.
func (l *loader) reportTarget(a *openPlace, plan *salvage.Plan, state *kv.View) (time.Time, error) {
	moment, ok := a.log.TimeOf(state.Applied() - 1)
	if !l.until.IsZero() {
		moment = l.until.Time
	} else if !ok {
		moment = plan.Holdings[plan.Base].Saved
	}
	if l.revision != 0 && uint64(state.Revision()) != l.revision && !l.allowOlder {
		return moment, exit.Errorf(exit.NotFound, "nothing was changed; to take that one, add "+allowOlderFlag,
			"the archive does not have revision %d: its last earlier one is %d, of %s", l.revision, state.Revision(),
			utcTime(moment))
	}
	l.Inform("the state is that of %s, %v ago, at revision %d", utcAndLocalTime(moment),
		time.Since(moment).Round(time.Second), state.Revision())
	if l.until.isRelative {
		l.Inform("if you repeat the command, write --until %s, or it takes a later state",
			moment.UTC().Format(time.RFC3339Nano))
	}
	return moment, nil
}
