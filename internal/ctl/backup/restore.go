package backup

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/undo"
	"paxos/internal/disk/etcddb"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// restoreCmd makes a new cluster from a loaded backup.
type restoreCmd struct {
	*cli.Env
	backup        *loadedBackup
	longRevisions bool
}

const restoreHelp = `It waits for the nodes, which must be blank: started with new directories and not initialised
(paxosctl local up --blank). The new cluster has everything in the backup. Its revisions start far
above the backup's, and older history is compacted, so that old watchers notice. The whole file is
checked first. Repeat the command to resume, or to send the state to learners that have none.

You may name any number of backups and data directories. The result is the newest state in them, plus
the later writes in the journals. Each value comes from any copy that is intact.

A source may be the place of an archive (paxosctl backup --follow). --until or --revision then ends
the replay of its log there. The moment is printed, with its revision, before anything changes.

--prefix or --match brings keys back into a running cluster. --revision then also takes them from the
history in a backup, or without a source from that of the store.
The command compares first, checks rights and room, and writes the missing keys. If any key differs,
it lists those, writes nothing, and exits with 4: --missing or --overwrite then decides.
It deletes nothing, and never touches an equal key. A key that another writer changes meanwhile
stays as that writer left it (exit code 4). Repeat the command to resume.

A key that was written with a time to live returns with the time that it has left, or with --ttl. A
key of a shared lease returns only if that lease still lives. Sent values, locks and elections do not
return. A source that is not from this cluster or one of its ancestors needs --from-cluster.

It first hands the learners the values that they have lost. If they were waiting for one, they go on,
and its key is not written again.`

// Restore returns the command paxosctl restore.
func Restore(env *cli.Env) *cobra.Command {
	var long bool
	var values string
	cmd := &cobra.Command{
		Use:   "restore [FILE|-|DIRECTORY|PLACE...]",
		Short: "Makes a new cluster from a backup or etcd's snapshot, or brings selected keys back.",
		Long:  restoreHelp,
		Example: `  paxosctl restore paxos.backup
  paxosctl restore s3://company-backups/paxos/NAME
  paxosctl restore s3://company-backups/paxos --until '10 minutes ago' --prefix config/
  paxosctl restore paxos.backup old/m1 old/m2 old/m3
  paxosctl restore etcd-snapshot.db
  gunzip <paxos.backup.gz | paxosctl restore -
  paxosctl restore paxos.backup --prefix config/ --dry-run
  paxosctl restore paxos.backup --prefix config/ --missing`,
	}
	keys := undo.NewRestore(env, cmd)
	cmd.Flags().BoolVar(&long, "long-revisions", false, "begin above a lost cluster whose revisions had 16 digits")
	cmd.Flags().StringVar(&values, "values", "auto", "auto, disk or memory; values on disk stay there")
	l := newLoader(&env.Printer, false)
	l.restoreFlags(cmd)
	cmd.Flags().Lookup("revision").Usage += "; with --prefix, of any source"
	env.StoreFlags(cmd, "time limit (default: 30s without progress)")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && !keys.IsEmpty() && cmd.Flags().Changed("revision") {
			return nil
		} else if len(args) == 0 && !keys.IsEmpty() {
			return exit.Errorf(exit.Usage, "name a backup or an archive, or give --revision to use the store's own "+
				"history; paxosctl backup changes KEY lists its revisions", "%s: the source is missing",
				cmd.CommandPath())
		} else if len(args) == 0 && cmd.Flags().Changed("revision") {
			return exit.Errorf(exit.Usage, "add --prefix to bring keys back, or name an archive to make a new cluster",
				"%s: --revision alone selects nothing", cmd.CommandPath())
		}
		return sourceArgs(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		defer l.close()
		defer kv.Catch(&err)
		switch err := keys.Check(cmd); {
		case err != nil:
			return err
		case !keys.IsEmpty() && (long || values != "auto"):
			return exit.Usagef("--long-revisions or --values is for a new cluster, and cannot be used with --prefix")
		case !slices.Contains([]string{"auto", "disk", "memory"}, values):
			return exit.Usagef("--values takes auto, disk or memory")
		case !keys.IsEmpty():
			l.useRunningCluster(env)
			return l.restoreKeys(cmd.Context(), keys, args)
		}
		l.s3.Timeout = env.Timeout
		b, err := l.loadBackup(cmd.Context(), args)
		if err != nil {
			return err
		}
		b.applyValuesFlag(&env.Printer, values)
		return (&restoreCmd{env, b, long}).run(cmd)
	}
	return cmd
}

// restoreKeys loads the sources of restore --prefix, and writes the selected keys into the running cluster.
func (l *loader) restoreKeys(ctx context.Context, keys *undo.Command, args []string) (err error) {
	if keys.FromCluster, err = l.wantedCluster(); err != nil {
		return err
	}
	if len(args) == 0 {
		return keys.RunFromHistory(ctx, kv.Revision(l.revision), l.spool.Spill)
	}
	args = distinctSources(args)
	var rewindTo kv.Revision
	if len(args) == 1 && !mayBePlace(args[0]) { // a backup has no log to replay, but it has old revisions
		rewindTo, l.revision = kv.Revision(l.revision), 0
		l.fromCluster = "" // one backup leaves nothing to choose
	}
	l.needsValue = keys.Needs
	b, err := l.loadBackup(ctx, args)
	if err != nil {
		return err
	}
	state, hasKeys := b.state.(*kv.View)
	if !hasKeys {
		return exit.Usagef("--prefix: the backup is of a program's own state machine, and has no keys")
	}
	base, _ := b.replayedFrom.(*kv.View)
	source := &undo.Source{Name: sourceName(b.name), Cluster: b.header.Cluster, Time: b.time, State: state, Base: base,
		IsEtcd: b.etcd != nil && !b.etcd.HasFullState}
	if rewindTo != 0 {
		if err := keys.Rewind(source, rewindTo, l.spool.Spill); err != nil {
			return err
		}
	}
	return keys.Run(ctx, source)
}

// loadedBackup is a state that was read from a backup, or built from several sources.
type loadedBackup struct {
	name          string
	header        snapshot.Header // zero for a file of etcd
	state         paxos.State
	digest        paxos.Digest
	bytes         int64
	time          time.Time        // of the state, or of its file; zero if it is not known
	etcd          *etcddb.Database // nil unless the file is etcd's
	versionRaised bool             // applying --values raised the cluster version
	// replayedFrom is the saved state to which later slots were applied to get state, or nil. It may have values that
	// those slots have replaced.
	replayedFrom paxos.State
}

// revisionWarning says why the revisions of the new cluster may be too long or too low, or returns "". A restored
// cluster's revisions start at a number derived from the clock, so that they exceed the old cluster's. That number has
// at most 14 digits (short revisions), or 16 with --long-revisions. next is the new cluster's first state.
func (b *loadedBackup) revisionWarning(plan restorePlan, next firstState) string {
	const tooLong = "revisions have more than 14 digits, which Lua rounds, "
	switch view, hasKeys := b.state.(*kv.View); {
	case !hasKeys || plan.Revisions != shortRevisions:
	case view.Revision() >= kv.FirstLongRevision:
		return tooLong + "as in the backup. For short ones, write the keys into a new cluster with restore --prefix"
	case next.(*kv.View).Revision() >= kv.FirstLongRevision:
		return tooLong + "because they follow this machine's clock. If it is wrong, restore onto blank nodes again"
	case b.etcd != nil && !b.etcd.IsOurs: // its programs have seen only etcd's revisions
	case view.Version() < paxos.HistoryVersion || b.versionRaised || b.etcd != nil && !b.etcd.HasFullState:
		// A release before cluster version 5 may have restored this backup, with long revisions.
		return "revisions have at most 14 digits. If programs have seen longer ones, from a restore or recovery by " +
			"an earlier release, restore onto blank nodes with --long-revisions"
	}
	return ""
}
