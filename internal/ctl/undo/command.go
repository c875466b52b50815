package undo

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// Command holds the flags of an undo: paxosctl restore --prefix, which writes old values of keys back into a running
// cluster. The old values come from a Source, such as a backup.
type Command struct {
	*cli.Env
	Selection
	dryRun, onlyMissing, overwrite bool
}

// NewCommand adds the flags to paxosctl restore.
func NewCommand(env *cli.Env, cmd *cobra.Command) *Command {
	c, flags := &Command{Env: env}, cmd.Flags()
	flags.StringArrayVar(&c.prefixes, "prefix", nil, "bring back the keys with this prefix; may be repeated")
	flags.StringArrayVar(&c.patterns, "match", nil,
		"bring back the keys with this pattern, where * is any text; may be repeated")
	flags.BoolVar(&c.all, "all", false, "confirm --prefix '', which selects all keys")
	flags.StringVar(&c.from, "from", "", "with --prefix: leave out the keys before this one")
	flags.BoolVar(&c.exact, "exact", false, "with --prefix: only the key that equals the prefix")
	flags.BoolVar(&c.dryRun, "dry-run", false, "with --prefix: print the plan, and change nothing")
	flags.BoolVar(&c.onlyMissing, "missing", false, "with --prefix: write the missing keys, and keep those that differ")
	flags.BoolVar(&c.overwrite, "overwrite", false, "with --prefix: also write the keys that differ")
	cli.Exclusive(cmd, "missing", "overwrite")
	return c
}

// Check validates the flags. Call it before any other method.
func (c *Command) Check(cmd *cobra.Command) error {
	for _, name := range []string{"from", "all", "exact", "dry-run", "missing", "overwrite"} {
		if cmd.Flags().Changed(name) && c.IsEmpty() {
			return exit.Usagef("--%s requires --prefix or --match", name)
		}
	}
	return c.compile()
}

// undoRun holds the state of one undo on one cluster.
type undoRun struct {
	*Command
	cluster   *cli.Cluster
	clusterID paxos.ClusterID // zero if no client service has reported it
	source    *Source
	startTime time.Time
	// unblockedKeys holds the keys that the undo must not write. Learners were blocked on their lost values, and the
	// commands that the learners apply now may still change these keys.
	unblockedKeys map[string]bool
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
	for i := 0; i < len(cluster.Endpoints) && u.clusterID.IsZero(); i++ {
		callCtx, cancel := context.WithTimeout(ctx, cluster.AnswerTimeout())
		health, _ := cluster.Health(callCtx, cluster.Endpoints[i]) // if the cluster is down, the first read fails
		cancel()
		u.clusterID = health.Cluster
	}
	return u, nil
}

func (u *undoRun) undo(ctx context.Context) error {
	defer u.WarnIfSlow()()
	supplier := newSupplier(u)
	u.unblockedKeys = supplier.unblockedKeys
	p, err := u.supplyAndCompare(ctx, supplier)
	if err != nil {
		return err
	}
	r := u.newResult(p, len(supplier.repaired))
	switch {
	case u.source.IsEtcd && u.source.State.Revision() > p.comparedAt:
		return exit.Errorf(exit.Usage, "nothing was changed; paxosctl import takes the same file, raises the "+
			"revision and keeps the leases", "%s is from an etcd at revision %d, and not from the past of this "+
			"cluster, which is at %d", human.Cell(u.source.Name), u.source.State.Revision(), p.comparedAt)
	case u.dryRun:
		return u.printPlan(r, p, func(keyState) bool { return true })
	case r.Different > 0 && !u.onlyMissing && !u.overwrite:
		return cmp.Or(u.printPlan(r, p, func(s keyState) bool { return s == different }), exit.Errorf(exit.Conflict,
			"nothing was written; --missing keeps their present values and writes only the missing keys, "+
				"--overwrite writes both",
			"%s %s from the source", human.Count(r.Different, "key"), human.Plural(r.Different, "differs", "differ")))
	}
	u.note("%s", r.heading())
	w := &writer{undoRun: u, comparedAt: p.comparedAt}
	if err := w.writeAll(ctx, p); err != nil {
		return err
	}
	r.addOutcomes(p, w.revision)
	if err := u.writeCatalog(ctx, r); err != nil {
		return err
	}
	return u.report(r, p, w.refusal)
}

// supplyAndCompare sends the learners the values that they have lost to disk damage, and then compares the store with
// the source. It repeats both steps if the comparison reveals more lost values.
func (u *undoRun) supplyAndCompare(ctx context.Context, s *supplier) (p *plan, err error) {
	keys := u.count(u.source.State)
	for {
		before := len(s.repaired)
		if !u.dryRun {
			if err := s.run(ctx); err != nil {
				return nil, err
			}
		}
		if len(s.repaired) == 0 && p == nil && keys == 0 {
			if err := u.checkHasKeys(u.source); err != nil {
				return nil, err
			}
		}
		if p != nil && len(s.repaired) == before {
			return p, nil
		}
		if p, err = u.compare(ctx, keys); err != nil || p.lost == 0 {
			return p, u.readError(err)
		}
	}
}

func (u *undoRun) readError(err error) error {
	if cli.KindOf(err) != kv.FailDenied {
		return err
	}
	// Replace the store's message, because it may name the hidden keys that hold Consul's flags.
	return exit.Errorf(exit.Denied, "nothing was changed; paxosctl role get ROLE lists a role's rights",
		"you may not read all keys that %s may select; a pattern needs all keys with the text before its first *",
		u.Selection.String())
}

// note writes a note, unless the output is JSON.
func (c *Command) note(format string, args ...any) {
	if c.Format != "json" {
		c.Note(format, args...)
	}
}
