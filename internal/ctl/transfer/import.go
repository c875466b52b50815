package transfer

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/kv"
	"paxos/paxos"
)

type importCmd struct {
	*cli.Env
	format           string
	givenFormat      keyfile.Format // the value of --format, or ""
	prefix, toPrefix string
	toPrefixGiven    bool
	dryRun, anew     bool
	withLeased       bool
	noRaise          bool
	source           keySource
	snapshot         *kv.View // the state in etcd's snapshot; nil for other files
}

type importResult struct {
	Format keyfile.Format `json:"format"`
	Keys   int            `json:"keys"`
	// Written counts the keys that this run wrote, and Before the keys that an earlier, interrupted run wrote.
	Written  int          `json:"written"`
	Before   int          `json:"before"`
	Leased   int          `json:"leased_left_out,omitempty"`
	Revision paxos.Number `json:"revision"`
	Seconds  float64      `json:"seconds"`
	Rate     float64      `json:"per_second"`
}

type dryRunResult struct {
	Format  keyfile.Format `json:"format"`
	Keys    int            `json:"keys"`
	New     int            `json:"new"`
	Changed int            `json:"changed"`
	Equal   int            `json:"equal"`
}

// importTimeout is the default timeout for one block, a batch of keys that is written as one transaction. It is longer
// than a restart of the cluster.
const importTimeout = time.Minute

var importHelp = `It reads JSON Lines and CSV, also as spreadsheets save them, etcd's snapshot, and the output of
consul kv export and etcdctl get -w json. A Consul key's flags are stored in an extra key, which the
counts include. An existing key gets the file's value and loses its lease; other keys stay.

Keys of etcd's snapshot keep their leases, which begin their time to live anew. Other files lack
that time, so their leased keys are left out, unless you add --leased.

Before it writes keys of etcd, it raises the store's revision above etcd's, which only root may do.
Watches of the imported prefix must then read the keys again. Other watches go on.

It checks the whole file first: a bad line is exit code 2, and nothing is written. Then it writes up
to ` + fmt.Sprint(BlockKeys) + ` keys in each revision, so readers see a partial import. A later failure
is exit code 1, or 6 if the cluster did not answer.

To resume, import the same file again within 23 hours: keys that were already written are not
touched. After a complete import, or with --anew, all keys are written again.`

// Import returns the command paxosctl import.
func Import(env *cli.Env, loadEtcd EtcdLoader) *cobra.Command {
	f := &importCmd{Env: env}
	cmd := &cobra.Command{
		Use: "import FILE|-", SuggestFor: []string{"restore", "load"},
		Short: "Writes the keys of a file into the store.", Args: cli.ExactArgs("FILE"),
		Long: importHelp,
		Example: `  paxosctl import backup.jsonl
  paxosctl import --dry-run config.csv
  gunzip -c backup.jsonl.gz | paxosctl import -
  paxosctl import --prefix config/ --to-prefix test/config/ backup.jsonl`,
	}
	addFormatFlag(env, cmd, &f.format, "jsonl, csv, etcd or consul (default: detected)", keyfile.Etcd, keyfile.Consul)
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&f.toPrefix, "to-prefix", "", "replace --prefix with this")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only count new, changed and equal keys")
	cmd.Flags().BoolVar(&f.anew, "anew", false, "start over instead of resuming")
	cmd.Flags().BoolVar(&f.withLeased, "leased", false, "also write the leased keys of a file, which then never expire")
	cmd.Flags().BoolVar(&f.noRaise, "no-raise", false, "keep the store's revision: only if no program has etcd's")
	env.StoreFlags(cmd, "time limit of each block (default 1m)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		defer kv.Catch(&err)
		format, err := parseFormat(f.format, keyfile.Etcd, keyfile.Consul)
		if err != nil {
			return err
		}
		f.givenFormat, f.toPrefixGiven = format, cmd.Flags().Changed("to-prefix")
		if f.toPrefixGiven && f.toPrefix == "" && f.prefix == "" {
			return exit.Usagef("an empty --to-prefix without --prefix renames no key: is a variable not set?")
		}
		f.Timeout = cmp.Or(f.Timeout, importTimeout)
		file, cleanup, err := f.openInput(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer cleanup()
		if f.source = f.fileSource(file); isEtcdSnapshot(file) {
			if f.snapshot, cleanup, err = loadEtcd(cmd.Context(), &env.Printer, args[0], file); err != nil {
				return err
			}
			defer cleanup()
			f.source = f.snapshotEntries
		}
		plan, err := f.plan(format)
		if err != nil {
			return err
		}
		if plan.keys+plan.leased == 0 && plan.outsidePrefix > 0 {
			return exit.Errorf(exit.NotFound,
				"nothing was changed; "+human.Count(plan.outsidePrefix, "other key")+
					" can be imported without --prefix",
				"%s has no key that begins with %s", human.Cell(args[0]), human.Quote(f.prefix))
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		return f.run(cmd.Context(), p, plan)
	}
	return cmd
}

func (f *importCmd) run(ctx context.Context, p *cli.Cluster, plan *importPlan) error {
	defer f.WarnIfSlow()()
	if len(plan.ignoredColumns) > 0 {
		f.Warn("not imported: %s %q", human.Plural(len(plan.ignoredColumns), "the column", "the columns"),
			plan.ignoredColumns)
	}
	if w := plan.warning; w != nil {
		f.Warn("warning: %s, so they are taken as text; %s", w.Detail, w.Hint)
	}
	if plan.outsidePrefix > 0 {
		f.Warn("%s left out: they do not begin with %s", human.Count(plan.outsidePrefix, "key"), human.Quote(f.prefix))
	}
	if plan.leased > 0 {
		f.Warn("%s left out: the file does not say when their leases end; --leased writes them without a lease",
			human.Count(plan.leased, "key"))
	}
	if plan.keys == 0 {
		f.Warn("there are no keys to import")
	}
	w := &importWriter{importCmd: f, cluster: p, plan: plan, startTime: time.Now(),
		leaseIDs: map[kv.LeaseID]kv.LeaseID{}}
	err := w.probeLimits(ctx)
	f.CancelSlowWarning()
	if err == nil && f.dryRun {
		return w.compare(ctx)
	}
	if err == nil {
		err = w.run(ctx)
	}
	if err != nil {
		return w.stopError(ctx, err)
	}
	f.RecordChange("%s imported", human.Count(plan.keys, "key"))
	r := w.result()
	f.noteResumedKeys(r)
	if w.expiredKeys > 0 {
		f.Warn("%s left out: their leases have ended", human.Count(w.expiredKeys, "key"))
	}
	return f.Print(r, func(row func(...any)) {
		row("KEYS", "WRITTEN", "BEFORE", "REVISION", "SECONDS", "KEYS/S")
		row(r.Keys, r.Written, r.Before, r.Revision, fmt.Sprintf("%.1f", r.Seconds), fmt.Sprintf("%.0f", r.Rate))
	})
}

func (f *importCmd) noteResumedKeys(r importResult) {
	if r.Before > 0 {
		f.Warn("%s had been written by an interrupted run, and were not touched; --anew writes all",
			human.Count(r.Before, "key"))
	}
}
