package undo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// Command holds the flags of an undo, which writes the keys of a Source into a running cluster.
type Command struct {
	*cli.Env
	Selection
	// FromCluster is the flag --from-cluster: a cluster whose keys are accepted, although it is unrelated.
	FromCluster                    paxos.ClusterID
	dryRun, onlyMissing, overwrite bool
	ttl                            cli.TTL
}

// NewImport adds the flags that paxosctl import shares with paxosctl restore. The command selects all keys of its
// source.
func NewImport(env *cli.Env, cmd *cobra.Command) *Command {
	c := &Command{Env: env, Selection: Selection{prefixes: []string{""}, spans: []kv.Span{kv.Prefix("")}}}
	c.addPlanFlags(cmd, "")
	return c
}

// NewRestore adds the flags to paxosctl restore.
func NewRestore(env *cli.Env, cmd *cobra.Command) *Command {
	c, flags := &Command{Env: env}, cmd.Flags()
	flags.StringArrayVar(&c.prefixes, "prefix", nil, "bring back the keys with this prefix; may be repeated")
	flags.StringArrayVar(&c.patterns, "match", nil,
		"bring back the keys with this pattern, where * is any text; may be repeated")
	flags.BoolVar(&c.all, "all", false, "confirm --prefix '', which selects all keys")
	flags.StringVar(&c.from, "from", "", "with --prefix: leave out the keys before this one")
	flags.BoolVar(&c.exact, "exact", false, "with --prefix: only the key that equals the prefix")
	flags.Var(&c.ttl, "ttl", "with --prefix: the time to live of keys whose own is unknown or over")
	c.addPlanFlags(cmd, "with --prefix: ")
	return c
}

func (c *Command) addPlanFlags(cmd *cobra.Command, condition string) {
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, condition+"check and print the plan, and change nothing")
	cmd.Flags().BoolVar(&c.onlyMissing, "missing", false,
		condition+"write the missing keys, and keep those that differ")
	cmd.Flags().BoolVar(&c.overwrite, "overwrite", false, condition+"also write the keys that differ")
	cli.Exclusive(cmd, "missing", "overwrite")
}

// Check validates the flags of NewRestore. Call it before any other method.
func (c *Command) Check(cmd *cobra.Command) error {
	for _, name := range []string{"from", "all", "exact", "ttl", "dry-run", "missing", "overwrite"} {
		if cmd.Flags().Changed(name) && c.IsEmpty() {
			return exit.Usagef("--%s requires --prefix or --match", name)
		}
	}
	if ms := paxos.LogTime(time.Duration(c.ttl).Milliseconds()); cmd.Flags().Changed("ttl") &&
		(ms < kv.MinTTL || ms > kv.MaxTTL) {
		return exit.Usagef("--ttl is from 1s to 365 days, not %v", &c.ttl)
	}
	return c.compile()
}

// undoRun holds the state of one undo on one cluster.
type undoRun struct {
	*Command
	cluster *cli.Cluster
	// clusterID is zero until a client service has reported it. The same holds for ancestors and hasAncestors, which
	// says that the list is complete.
	clusterID    paxos.ClusterID
	ancestors    []paxos.ClusterID
	hasAncestors bool
	source       *Source
	startTime    time.Time
	supplier     *supplier
}

// Run restores the selected keys from a source. The caller must defer kv.Catch, because reading a value may panic.
func (c *Command) Run(ctx context.Context, source *Source) error {
	u, err := c.connect(ctx)
	if err != nil {
		return cmp.Or(c.checkHasKeys(source), err)
	}
	defer u.cluster.Close()
	u.source = source
	return u.undo(ctx)
}

// RunFromHistory is like Run, but takes the keys from an old revision of the store itself.
func (c *Command) RunFromHistory(ctx context.Context, revision kv.Revision, spill kv.Spill) error {
	u, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer u.cluster.Close()
	if u.source, err = u.readHistory(ctx, revision, spill); err != nil {
		return err
	}
	return u.undo(ctx)
}

func (c *Command) connect(ctx context.Context) (*undoRun, error) {
	cluster, err := cli.WithinTimeout(ctx, c.Env, c.FindCluster)
	if err != nil {
		return nil, err
	}
	u := &undoRun{Command: c, cluster: cluster, startTime: time.Now()}
	u.identify(ctx)
	return u, nil
}

// identify asks the client services for the cluster's id and ancestors, until one knows them. It reports no error: if
// the cluster is down, the first read fails.
func (u *undoRun) identify(ctx context.Context) {
	for i := 0; i < len(u.cluster.Endpoints) && !u.hasAncestors; i++ {
		callCtx, cancel := context.WithTimeout(ctx, u.cluster.AnswerTimeout())
		health, _ := u.cluster.Nodes.Health(callCtx, u.cluster.Endpoints[i])
		if cancel(); !health.Cluster.IsZero() {
			u.clusterID, u.ancestors, u.hasAncestors = health.Cluster, health.Ancestors, !health.AncestorsPending
		}
	}
}

// isRelated reports whether the source is from the running cluster or one of its ancestors.
func (u *undoRun) isRelated() bool {
	origin := u.source.Cluster
	return !origin.IsZero() && origin == u.clusterID || slices.Contains(u.ancestors, origin)
}

func (u *undoRun) undo(ctx context.Context) error {
	defer u.WarnIfSlow()()
	p, r, err := u.makePlan(ctx)
	if errors.Is(err, client.ErrUnknown) { // the plan's commands change nothing, whatever their outcome is
		return exit.Errorf(exit.Unavailable, cli.NoAnswerHint, "%s", cli.Sentence(err))
	} else if r != nil && (u.dryRun || cli.ExitCode(err) == exit.Conflict) {
		return cmp.Or(p.printPlan(r), err)
	} else if err != nil {
		return err
	}
	u.Inform("%s", r.heading())
	if err := p.writeAll(ctx); err != nil {
		return err
	}
	r.addOutcomes(p)
	if err := u.writeCatalog(ctx, r); err != nil {
		return err
	}
	return p.report(r)
}

// makePlan compares and checks. If it refuses a finished plan, it returns that plan and its result with the error.
func (u *undoRun) makePlan(ctx context.Context) (*plan, *result, error) {
	p, err := u.supplyAndCompare(ctx)
	if err == nil {
		err = p.planLeases(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	r := p.newResult()
	if r.Different > 0 && !u.onlyMissing && !u.overwrite {
		return p, r, exit.Errorf(exit.Conflict, "nothing was written; --missing keeps their present values and "+
			"writes only the missing keys, --overwrite writes both",
			"%s %s from the source", human.Count(r.Different, "key"), human.Plural(r.Different, "differs", "differ"))
	}
	p.selectWrites()
	r.Unchecked, err = p.check(ctx)
	return p, r, err
}

// supplyAndCompare sends the learners the values that they have lost to disk damage, and then compares the store with
// the source. It repeats both steps if the comparison reveals more lost values. A file has no revisions, by which
// learners name their lost values, so it supplies none.
func (u *undoRun) supplyAndCompare(ctx context.Context) (p *plan, err error) {
	s := newSupplier(u)
	u.supplier = s
	for {
		before := len(s.repaired)
		if !u.dryRun && u.source.File == nil {
			if err := s.run(ctx); err != nil {
				return nil, err
			}
		}
		if len(s.repaired) == 0 && p == nil {
			if err := u.checkHasKeys(u.source); err != nil {
				return nil, err
			}
		}
		if p != nil && len(s.repaired) == before {
			return p, nil
		}
		if p, err = u.compare(ctx); err != nil || p.lost == 0 {
			return p, err
		}
	}
}
