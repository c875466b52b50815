package backup

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/plans"
	"paxos/internal/ctl/transfer"
	"paxos/internal/disk/etcddb"
	"paxos/internal/disk/snapshot"
	"paxos/kv"
	"paxos/paxos"
)

type restoreCmd struct {
	*cli.Env
	backup        *loadedBackup
	longRevisions bool
}

var restoreHelp = `It waits for the nodes, which must be blank: started with new directories and not initialised
(paxosctl local up --blank). The new cluster has everything in the backup. Its revisions start far
above the backup's, and older history is compacted, so that old watchers notice. The whole file is
checked first. Repeat the command to resume, or to send the state to learners that have none.

You may name any number of backups and data directories. The result is the newest state in them, plus
the later slots of the journals. Each value comes from any copy that is intact.

A source may be the place of an archive (paxosctl backup --follow). --until or --revision then ends
the replay of its log there. The moment is printed, with its revision, before anything changes.

--prefix writes the matching keys into an existing cluster as paxosctl import does, without their
leases. It skips sent values, locks and elections. Other keys stay. Repeat the command within
` + fmt.Sprint(transfer.HoursRemembered) + ` hours to resume.

--prefix first hands the learners the values that they have lost. If they were waiting for one, they
go on, and its key is not written again.`

// Restore returns the command paxosctl restore.
func Restore(env *cli.Env) *cobra.Command {
	r := &transfer.PrefixRestore{Env: env}
	var all, long bool
	var values string
	cmd := &cobra.Command{
		Use: "restore FILE|-|DIRECTORY|PLACE...", Args: sourceArgs,
		Short: "Makes a new cluster from a backup or etcd's snapshot, or restores selected keys.",
		Long:  restoreHelp,
		Example: `  paxosctl restore paxos.backup
  paxosctl restore s3://company-backups/paxos/NAME
  paxosctl restore s3://company-backups/paxos --until '10 minutes ago' --prefix config/
  paxosctl restore paxos.backup old/m1 old/m2 old/m3
  paxosctl restore etcd-snapshot.db
  gunzip <paxos.backup.gz | paxosctl restore -
  paxosctl restore paxos.backup --prefix config/
  paxosctl restore paxos.backup --prefix config/ --from config/m`,
	}
	cmd.Flags().StringVar(&r.Prefix, "prefix", "", "write keys with this prefix into an existing cluster")
	cmd.Flags().BoolVar(&all, "all", false, "confirm --prefix '', which selects all keys")
	cmd.Flags().StringVar(&r.From, "from", "", "with --prefix: leave out the keys before this one")
	cmd.Flags().BoolVar(&r.Exact, "exact", false, "with --prefix: write only the key that equals the prefix")
	cmd.Flags().BoolVar(&r.Anew, "anew", false, "with --prefix: start over instead of resuming")
	cmd.Flags().BoolVar(&long, "long-revisions", false, "begin above a lost cluster whose revisions had 16 digits")
	cmd.Flags().StringVar(&values, "values", "auto", "auto, disk or memory; values on disk stay there")
	l := newLoader(&env.Printer, false)
	l.restoreFlags(cmd)
	env.StoreFlags(cmd, "time limit (default: 30s without progress)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		defer l.close()
		defer kv.Catch(&err)
		written := cmd.Flags().Changed("prefix")
		for _, name := range []string{"from", "anew", "all", "exact"} {
			if cmd.Flags().Changed(name) && !written {
				return exit.Usagef("--%s requires --prefix", name)
			}
		}
		if written && (long || values != "auto") {
			return exit.Usagef("--long-revisions or --values is for a new cluster, and cannot be used with --prefix")
		}
		if !slices.Contains([]string{"auto", "disk", "memory"}, values) {
			return exit.Usagef("--values takes auto, disk or memory")
		}
		if written && r.Prefix == "" && !all {
			return exit.Usagef("an empty --prefix matches all keys: is a variable not set? Add --all to write them")
		}
		if written {
			l.needs = r.Needs
		}
		b, err := l.loadBackup(cmd.Context(), args)
		if err != nil {
			return err
		}
		if view, hasKeys := b.state.(*kv.View); written && hasKeys {
			base, _ := b.replayedFrom.(*kv.View)
			return r.Run(cmd, b.name, view, base)
		} else if written {
			return exit.Usagef("--prefix: the backup is of a program's own state machine, and has no keys")
		}
		b.placeValues(&env.Printer, values)
		return (&restoreCmd{env, b, long}).run(cmd)
	}
	return cmd
}

type loadedBackup struct {
	name      string
	header    snapshot.Header // zero for a file of etcd
	state     paxos.State
	digest    paxos.Digest
	bytes     int64
	etcd      *etcddb.Database // nil unless the file is etcd's
	wasRaised bool             // the file has an earlier cluster version than state
	// replayedFrom is the base of state, or nil. It may have values that later slots have replaced.
	replayedFrom paxos.State
}

// revisionWarning says why the revisions of the new cluster may be too long or too low, or returns "".
func (b *loadedBackup) revisionWarning(plan plans.Restore, next firstState) string {
	const tooLong = "revisions have more than 14 digits, which Lua rounds, "
	switch view, hasKeys := b.state.(*kv.View); {
	case !hasKeys || plan.Revisions != plans.ShortRevisions:
	case view.Revision() >= kv.FirstLongRevision:
		return tooLong + "as in the backup. For short ones, write the keys into a new cluster with restore --prefix"
	case next.(*kv.View).Revision() >= kv.FirstLongRevision:
		return tooLong + "because they follow this machine's clock. If it is wrong, restore onto blank nodes again"
	case view.Version() < paxos.HistoryVersion || b.wasRaised || b.etcd != nil && !b.etcd.Whole:
		// A release before 5 can restore it.
		return "revisions have at most 14 digits. If programs have seen longer ones, from a restore or recovery by " +
			"an earlier release, restore onto blank nodes with --long-revisions"
	}
	return ""
}
