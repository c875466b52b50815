package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/ctl/transfer"
	"paxos/internal/snapshot"
	"paxos/kv"
	"paxos/paxos"
)

// restoreCmd is one run of "restore".
type restoreCmd struct {
	*cli.Env
}

func Restore(env *cli.Env) *cobra.Command {
	r := &transfer.PrefixRestore{Env: env}
	var all bool
	cmd := &cobra.Command{
		Use: "restore FILE|-", Short: "Makes a new cluster of a backup, or writes some of its keys.",
		Args: cli.ExactArgs("FILE|-"),
		Long: `Makes a new cluster of a backup, or of standard input with -. All nodes must run and be blank:
started with new directories, and not initialised (paxosctl local up --blank does so here). The
new cluster has everything that is in the backup: keys with their revisions, leases, locks, the
values of send, and what is remembered of commands. Its own revisions begin far above those in the
backup, and the older history is compacted, so that watchers of the lost cluster notice.

The whole file is read before any node is asked for anything. The cluster exists with the last step;
what ends before that is begun again, or goes on, with the same command. Said again after it was
done, it only gives the state to learners that have none, such as emptied ones.

With --prefix the cluster must be there: the keys of the backup that begin with it are written as
puts, with their present values and without leases. What else is in the store stays. Values of send,
locks and elections are left out.

The keys are written as paxosctl import does it: up to ` + fmt.Sprint(transfer.BlockKeys) + ` keys at one revision. If that ends
early, the same command goes on within ` + fmt.Sprint(transfer.HoursRemembered) + ` hours, and leaves what it had written
as it is now; with --anew it writes everything once more.`,
		Example: `  paxosctl restore paxos.backup
  paxosctl restore s3://company-backups/paxos/NAME
  gunzip <paxos.backup.gz | paxosctl restore -
  paxosctl restore paxos.backup --prefix config/
  paxosctl restore paxos.backup --prefix config/ --from config/m`,
	}
	cmd.Flags().StringVar(&r.Prefix, "prefix", "", "write the keys that begin with this into the cluster that is there")
	cmd.Flags().BoolVar(&all, "all", false, "with --prefix '': yes, all keys of the backup")
	cmd.Flags().StringVar(&r.From, "from", "", "with --prefix: leave out the keys before this one")
	cmd.Flags().BoolVar(&r.Anew, "anew", false,
		"with --prefix: write all keys, also what a run that did not end has written")
	l := &loader{Printer: &env.Printer}
	s3Flag(cmd, &l.s3)
	env.StoreFlags(cmd, "end after this time, such as 10m (default: when nothing goes on for 30s)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		written := cmd.Flags().Changed("prefix")
		for _, name := range []string{"from", "anew", "all"} {
			if cmd.Flags().Changed(name) && !written {
				return exit.Usagef("--%s goes with --prefix", name)
			}
		}
		if written && r.Prefix == "" && !all {
			return exit.Usagef("all keys begin with an empty --prefix: is a variable not set? Say --all too, to " +
				"write them")
		}
		b, err := l.loadBackup(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if written {
			return r.Run(cmd, b.name, b.state)
		}
		return (&restoreCmd{env}).createCluster(cmd, b)
	}
	return cmd
}

// loadedBackup is a backup that was read, whole and sound.
type loadedBackup struct {
	name   string
	state  *kv.View
	digest paxos.Digest
	bytes  int64
}

// loadBackup reads a backup to its end.
func (l *loader) loadBackup(ctx context.Context, name string) (*loadedBackup, error) {
	from, err := l.openSource(ctx, name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = from.Close() }()
	size := &countedWriter{Writer: io.Discard}
	_, state, digest, err := snapshot.Load(io.TeeReader(from, size), name, kv.ReadState)
	if err != nil {
		return nil, readError(name, size.bytes, err)
	}
	return &loadedBackup{name, state.(*kv.View), digest, size.bytes}, nil
}
