package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/salvage"
	"paxos/kv"
	"paxos/paxos"
)

// Change is the puts or the deletes of one revision, among the keys that were asked for.
type Change struct {
	Time     time.Time    `json:"time"`
	Revision paxos.Number `json:"revision"`
	Type     string       `json:"type"` // "put" or "delete"
	Key      string       `json:"key"`  // the first one
	Keys     int          `json:"keys"`
}

type changesCmd struct {
	*loader
	keys         kv.Span
	since, upTo  momentFlag
	limit        int
	changes      []Change // the last ones
	omitted      int
	lastRevision kv.Revision
}

func listChanges(pr *cli.Printer) *cobra.Command {
	c := &changesCmd{loader: newLoader(pr, false)}
	cmd := &cobra.Command{
		Use: "changes PLACE KEY", Args: cli.ExactArgs("PLACE", "KEY"),
		Short: "Lists when a key or a prefix was changed, by an archive.",
		Long: `It replays the archive, and needs no cluster. To undo a change, give its time to restore --until, or the
revision before it to restore --revision.`,
		Example: "  paxosctl backup changes archive config/ --prefix\n" +
			"  paxosctl backup changes s3://company-backups/paxos config/port --since '3 days ago'",
	}
	isPrefix := cmd.Flags().Bool("prefix", false, "all keys that begin with KEY")
	cmd.Flags().Var(&c.since, "since", "leave out earlier changes (default: 1 day ago)")
	cmd.Flags().Var(&c.upTo, "until", "leave out this moment and all later ones")
	cmd.Flags().IntVar(&c.limit, "limit", 100, "show only so many of the newest changes")
	c.placeFlags(cmd)
	c.clusterFlag(cmd)
	pr.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		defer c.close()
		if c.keys = (kv.Span{Key: args[1]}); *isPrefix {
			c.keys = kv.Prefix(args[1])
		}
		if c.limit < 1 {
			return exit.Usagef("--limit %d: the minimum is 1", c.limit)
		}
		if c.since.IsZero() {
			c.since.Time = time.Now().Add(-day)
		}
		if c.upTo.IsZero() {
			c.upTo.Time = time.Now().Add(day) // the follower's clock may be ahead
		} else if !c.since.Before(c.upTo.Time) {
			return exit.Usagef("--until is not after --since, which is %s", utcTime(c.since.Time))
		}
		return c.run(cmd.Context(), args[0])
	}
	return cmd
}

var errNoMoreSpans = errors.New("no span is left")

func (c *changesCmd) run(ctx context.Context, address string) error {
	cluster, err := c.wantedCluster()
	if err == nil {
		err = c.findArchives(ctx, []string{address})
	}
	a := c.archives[address]
	if err != nil {
		return err
	} else if a == nil {
		return errNoArchive(address)
	} else if err := c.narrow(a, cluster); err != nil {
		return err
	}
	for from := c.since.Time; err == nil; {
		var span archive.Span
		err = c.replay(ctx, a, func(ctx context.Context, a *openArchive) (s selection, err error) {
			if s, err = c.chooseSpan(ctx, a, from); s.span.From.After(from) {
				c.lastRevision = 0 // after a gap the cluster may have gone back, and used revisions again
			}
			span = s.span
			return s, err
		}, func(m *kv.Machine, before kv.Revision) error { return c.add(a.log, m, before) })
		from = span.To.Add(time.Millisecond)
	}
	if !errors.Is(err, errNoMoreSpans) {
		return err
	}
	for _, gap := range a.catalog.Gaps() {
		if gap.To.After(c.since.Time) && gap.From.Before(c.upTo.Time) {
			progress(c.Printer, "the archive has no changes from %s to %s: a gap", utcTime(gap.From), utcTime(gap.To))
		}
	}
	return c.print()
}

// chooseSpan selects the first span that reaches a moment.
func (c *changesCmd) chooseSpan(ctx context.Context, a *openArchive, from time.Time) (selection, error) {
	spans := slices.DeleteFunc(a.catalog.Spans(), func(s archive.Span) bool {
		return s.To.Before(from) || !s.From.Before(c.upTo.Time)
	})
	if len(spans) == 0 || !from.Before(c.upTo.Time) {
		return selection{}, errNoMoreSpans
	}
	s := slices.MinFunc(spans, func(x, y archive.Span) int { return x.From.Compare(y.From) })
	last, err := a.SlotBefore(ctx, s, c.upTo.Time)
	return selection{s, s.BaseAt(from), last}, err
}

// replay applies a selection's log to its base, and keeps no result.
func (l *loader) replay(ctx context.Context, a *openArchive,
	pick func(context.Context, *openArchive) (selection, error),
	changed func(*kv.Machine, kv.Revision) error) error {
	sources, err := l.archiveSources(ctx, a, pick)
	if err != nil {
		return err
	}
	plan, err := choose(ctx, sources, salvage.Options{})
	if err == nil {
		_, err = plan.Build(ctx, sources, salvage.Builder{Spill: l.spool.Spill, Changed: changed,
			Applied: l.NewMeter("of the log applied").Add})
	}
	return archiveError(err)
}

// add notes the changes of the slot that m has just applied.
func (c *changesCmd) add(log *archive.Log, m *kv.Machine, before kv.Revision) error {
	when, _ := log.TimeOf(m.Applied() - 1)
	if when.Before(c.since.Time) || m.Revision() <= c.lastRevision { // the spans of two followers may overlap
		return nil
	}
	events, _, failure := m.Events(max(before+1, c.lastRevision+1, m.Compacted()), c.keys, 0, 0, false)
	if c.lastRevision = m.Revision(); failure != nil {
		return fmt.Errorf("the changes of slot %d: %v", m.Applied()-1, failure)
	}
	for _, e := range events {
		change := Change{when.UTC(), paxos.Number(e.KV.Mod), "put", e.KV.Key, 1}
		if e.Type != kv.PutEvent {
			change.Type = "delete"
		}
		if n := len(c.changes); n > 0 && c.changes[n-1].Revision == change.Revision &&
			c.changes[n-1].Type == change.Type {
			c.changes[n-1].Keys++
		} else if c.changes = append(c.changes, change); n == c.limit {
			c.changes, c.omitted = c.changes[1:], c.omitted+1
		}
	}
	return nil
}

func (c *changesCmd) print() error {
	if c.omitted > 0 {
		progress(c.Printer, "%s left out: see --limit and --until", human.Count(c.omitted, "earlier change"))
	} else if len(c.changes) == 0 {
		progress(c.Printer, "the archive has no such change since %s: see --since and --prefix",
			utcTime(c.since.Time))
	}
	return c.Print(append([]Change{}, c.changes...), func(row func(...any)) {
		row("TIME", "REVISION", "CHANGE", "KEY")
		for _, change := range c.changes {
			key := human.Cell(change.Key)
			if change.Keys > 1 {
				key += fmt.Sprintf(" and %d more", change.Keys-1)
			}
			row(utcTime(change.Time), change.Revision, change.Type, key)
		}
	})
}
