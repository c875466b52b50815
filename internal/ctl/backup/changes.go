package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/salvage"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
)

// A span of an archive is a full backup (its base) and the unbroken log after it. Replaying the spans yields the
// changes.

// Change is a change of a key, with its time. Only an archive records times; the store's own history does not.
type Change struct {
	Time time.Time `json:"time,omitzero"`
	client.KeyChange
}

// changesCmd implements paxosctl backup changes.
type changesCmd struct {
	*loader
	keys         kv.Span
	since, upTo  momentFlag
	limit        int
	changes      []Change // the newest, at most limit
	omitted      int
	lastRevision kv.Revision
}

func listChanges(env *cli.Env) *cobra.Command {
	c := &changesCmd{loader: newLoader(&env.Printer, false)}
	cmd := &cobra.Command{
		Use:   "changes [PLACE] KEY",
		Short: "Lists when a key or a prefix was changed, and by whom.",
		Long: `With PLACE it replays that archive, and needs no cluster. Otherwise it reads the store's own history, which
has no times, and knows the users only since the learner's start. To undo a change, give its time to
restore --until, or the revision before it to restore --revision.`,
		Example: "  paxosctl backup changes archive config/ --prefix\n" +
			"  paxosctl backup changes s3://company-backups/paxos config/port --since '3 days ago'\n" +
			"  paxosctl backup changes config/ --prefix",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.ExactArgs("PLACE", "KEY")(cmd, args)
			}
			return cli.ExactArgs("KEY")(cmd, args)
		},
	}
	isPrefix := cmd.Flags().Bool("prefix", false, "all keys that begin with KEY")
	cmd.Flags().Var(&c.since, "since", "leave out earlier changes (default: 1 day ago)")
	cmd.Flags().Var(&c.upTo, "until", "leave out this moment and all later ones")
	cmd.Flags().IntVar(&c.limit, "limit", 100, "show only so many of the newest changes")
	c.accessFlags(cmd)
	c.clusterFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		defer c.close()
		if c.keys = (kv.Span{Key: args[len(args)-1]}); *isPrefix {
			c.keys = kv.Prefix(c.keys.Key)
		}
		if c.limit < 1 {
			return exit.Usagef("--limit %d: the minimum is 1", c.limit)
		}
		if len(args) == 1 {
			return c.listFromStore(env, cmd)
		}
		if c.useRunningCluster(env); c.since.IsZero() {
			c.since.Time = time.Now().Add(-day)
		}
		if c.upTo.IsZero() {
			c.upTo.Time = time.Now().AddDate(100, 0, 0) // this host's clock may be behind
		} else if !c.since.Before(c.upTo.Time) {
			return exit.Usagef("--until is not after --since, which is %s", utcTime(c.since.Time))
		}
		return c.run(cmd.Context(), args[0])
	}
	return cmd
}

// listFromStore lists the changes in the history of a running cluster.
func (c *changesCmd) listFromStore(env *cli.Env, cmd *cobra.Command) error {
	if !c.since.IsZero() || !c.upTo.IsZero() || c.fromCluster != "" ||
		isBucket(c.keys.Key) {
		return exit.Errorf(exit.Usage, "name the archive's PLACE, and then the KEY",
			"%s: with one argument it reads the store's history, which has no times", cmd.CommandPath())
	}
	list, err := cli.FromCluster(env, cmd, func(ctx context.Context, p *cli.Cluster) (client.KeyChanges, error) {
		return p.LastChanges(ctx, client.From(c.keys.Key, c.keys.End), c.limit)
	})
	if err != nil {
		return err
	}
	for _, change := range list.Changes {
		change.Key = cmp.Or(string(change.KeyBase64), change.Key)
		c.changes = append(c.changes, Change{KeyChange: change})
	}
	if len(list.Changes) == 0 {
		advice := "check the spelling"
		if c.keys.End == "" {
			advice = "for a prefix, add --prefix"
		}
		c.Inform("the store's history has no change of %s; %s", human.Quote(c.keys.Key), advice)
	}
	if list.More {
		c.Inform("earlier changes are left out: see --limit")
	} else if list.Compacted > 0 {
		c.Inform("the history begins at revision %d; an archive has earlier changes", list.Compacted)
	}
	return c.print()
}

var errNoMoreSpans = errors.New("no span is left")

// run lists the changes in the archive at address. It replays one span after another, from --since on.
func (c *changesCmd) run(ctx context.Context, address string) error {
	err := c.findPlaces(ctx, []string{address})
	a := c.archiveIn(address)
	if err != nil {
		return err
	} else if a == nil {
		return exit.Errorf(exit.Usage, "name the place into which paxosctl backup --follow writes, and then the key",
			"there is no archive at %s", human.Cell(address))
	}
	a.backups = nil
	if err := c.selectCluster(ctx, a); err != nil {
		return err
	}
	a.catalog.IgnoreSuspicions()
	for from, begun := c.since.Time, a.now(); err == nil; {
		var span archive.Span
		err = c.replay(ctx, a, func(ctx context.Context, a *openPlace) (s selection, err error) {
			if s, err = c.chooseSpan(ctx, a, from); s.span.From.After(from) {
				c.lastRevision = 0 // after a gap the cluster may have gone back, and used revisions again
			}
			span = s.span
			return s, err
		}, func(m *kv.Machine, before kv.Revision) error { return c.add(a.log, m, before) })
		if from = span.Latest().Add(time.Millisecond); from.After(begun) && span.Latest().After(span.To) {
			err = cmp.Or(err, errNoMoreSpans) // with a wrong file time, a span's end follows the clock
		}
	}
	if !errors.Is(err, errNoMoreSpans) {
		return err
	} else if a.missingKeyErr != nil && len(c.changes) == 0 {
		return archiveError(a.missingKeyErr)
	} else if len(a.survey().Spans) == 0 {
		return errNoBase(a)
	}
	for _, gap := range a.survey().Gaps() {
		switch {
		case !gap.To.After(c.since.Time) || !gap.From.Before(c.upTo.Time):
		case gap.IsFork:
			c.Inform("at %s the cluster went on with another history, without the last changes before %s",
				utcTime(gap.To), utcTime(gap.From))
		default:
			c.Inform("the archive has no changes from %s to %s: a gap", utcTime(gap.From),
				utcTime(gap.To))
		}
	}
	if c.omitted > 0 {
		c.Inform("%s left out: see --limit and --until", human.Count(c.omitted, "earlier change"))
	} else if len(c.changes) == 0 {
		c.Inform("the archive has no such change since %s: see --since and --prefix",
			utcTime(c.since.Time))
	}
	return cmp.Or(c.print(), archiveError(a.missingKeyErr))
}

// chooseSpan selects the earliest span that extends to from or beyond.
func (c *changesCmd) chooseSpan(ctx context.Context, a *openPlace, from time.Time) (selection, error) {
	spans := slices.DeleteFunc(a.survey().Spans, func(s archive.Span) bool {
		return s.Latest().Before(from) || !s.From.Before(c.upTo.Time)
	})
	if len(spans) == 0 || !from.Before(c.upTo.Time) {
		return selection{}, errNoMoreSpans
	}
	s := slices.MinFunc(spans, func(x, y archive.Span) int { return x.From.Compare(y.From) })
	last, err := a.SlotBefore(ctx, s, c.upTo.Time)
	return selection{s, s.BaseAt(from), last}, err
}

// replay applies the log of the selection that pick returns to its base, and discards the resulting state. It passes
// the state machine and its previous revision to changed, for each slot that changes the store.
func (l *loader) replay(ctx context.Context, a *openPlace,
	pick func(context.Context, *openPlace) (selection, error),
	changed func(*kv.Machine, kv.Revision) error) error {
	sources, err := l.archiveSources(ctx, a, pick)
	if err != nil {
		return err
	}
	plan, err := choosePlan(ctx, sources, salvage.Options{})
	if err == nil {
		_, err = plan.Build(ctx, sources, salvage.Builder{Spill: l.spool.Spill, Changed: changed,
			Applied: l.NewMeter("of the log applied").Add})
	}
	return archiveError(err)
}

// add records the changes of the slot that m has just applied.
func (c *changesCmd) add(log *archive.Log, m *kv.Machine, before kv.Revision) error {
	when, _ := log.TimeOf(m.Applied() - 1)
	if when.Before(c.since.Time) || m.Revision() <= c.lastRevision { // spans that two followers wrote may overlap
		return nil
	}
	groups, _ := m.LastChanges(c.keys, max(before, c.lastRevision), math.MaxInt)
	c.lastRevision = m.Revision()
	for _, g := range groups {
		if c.changes = append(c.changes, Change{when.UTC(), kvjson.KeyChangeOf(g)}); len(c.changes) > c.limit {
			c.changes, c.omitted = c.changes[1:], c.omitted+1
		}
	}
	return nil
}

func (c *changesCmd) print() error {
	return c.Print(append([]Change{}, c.changes...), func(row func(...any)) {
		row("TIME", "REVISION", "CHANGE", "KEY", "BY")
		for _, change := range c.changes {
			when, key, by := "-", human.Cell(kv.FlatName(change.Key)), "-"
			if !change.Time.IsZero() {
				when = utcTime(change.Time)
			}
			if change.Keys > 1 {
				key += fmt.Sprintf(" and %d more", change.Keys-1)
			}
			if change.Expired {
				by = "(expiry)"
			} else if change.User != "" {
				by = human.Cell(change.User)
			}
			row(when, change.Revision, change.Type, key, by)
		}
	})
}
