package keys

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// Compact returns the command compact.
func Compact(env *cli.Env) *cobra.Command {
	var keep uint64
	cmd := &cobra.Command{
		Use: "compact REVISION", Short: "Discards the history below a revision.",
		Long: `Reads and watches of older revisions then fail. Current values stay. Exit code 3: the history was
already compacted to REVISION.

--keep counts only revisions that exist, not the numbers that an import from etcd has skipped. If the
history is that short already, there is nothing to do, and the exit code is 0.`,
		Example: "  paxosctl compact 120\n  paxosctl compact --keep 10000",
	}
	cmd.Flags().Uint64Var(&keep, "keep", 0, "keep this many revisions, instead of naming REVISION")
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("keep") {
			return cli.ExactArgs()(cmd, args)
		}
		return cli.ExactArgs("REVISION")(cmd, args)
	}
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, args []string) error {
		if len(args) == 0 {
			return compactToLast(ctx, env, p, keep)
		}
		revision, err := paxos.ParseUint(args[0])
		if err != nil || revision == 0 {
			return exit.Usagef("REVISION %q is not a positive number", args[0])
		}
		err = compact(ctx, env, p, revision)
		if errors.Is(err, client.ErrCompacted) {
			return (&exit.Error{Code: exit.NotFound, Err: errors.New(cli.Sentence(err)),
				Hint: "nothing is left to do: that history is gone, and its room is free or soon will be"}).Because(err)
		}
		return err
	})
	return cmd
}

// compact discards the history below a revision, and prints the result.
func compact(ctx context.Context, env *cli.Env, p *cli.Cluster, revision uint64) error {
	c, err := p.Compact(ctx, revision)
	if errors.Is(err, client.ErrCompacted) {
		return err
	} else if err != nil {
		return env.WriteError(err)
	}
	env.RecordChange("the history below revision %d is forgotten", revision)
	return printCompacted(env, c)
}

// compactToLast discards all but the last keep revisions. It succeeds if the history is that short already.
func compactToLast(ctx context.Context, env *cli.Env, p *cli.Cluster, keep uint64) error {
	if keep == 0 {
		return exit.Usagef("--keep 0: the minimum is --keep 1, because the last revision is always kept")
	}
	found, err := oldestToKeep(ctx, p, keep)
	if err != nil {
		return err
	}
	env.CancelSlowWarning()
	if found.Past > 1 {
		if err := compact(ctx, env, p, uint64(found.Past)); !errors.Is(err, client.ErrCompacted) {
			return err
		}
	}
	env.Note("the store has at most %s: there is nothing to compact", human.Count(keep, "revision"))
	return printCompacted(env, client.Compacted{Revision: found.Revision})
}

// oldestToKeep finds the oldest of the last keep revisions. Only the store knows which revisions it has skipped.
func oldestToKeep(ctx context.Context, p *cli.Cluster, keep uint64) (client.PastRevision, error) {
	found, err := p.RevisionBefore(ctx, keep-1)
	problem, refused := errors.AsType[*client.Problem](err)
	if refused && (problem.Kind() == "wrong-method" || problem.Kind() == "not-found") {
		return found, (&exit.Error{Code: exit.Conflict,
			Err:  errors.New("the node cannot count revisions for --keep: is it of an earlier release?"),
			Hint: "nothing was compacted; upgrade all nodes, or name the revision: paxosctl compact REVISION",
		}).Because(err)
	}
	return found, err
}

func printCompacted(env *cli.Env, c client.Compacted) error {
	return env.Print(c, func(row func(...any)) {
		row("REVISION", "COMPACTED")
		row(c.Revision, human.Dash(c.Compacted))
	})
}
