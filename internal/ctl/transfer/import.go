package transfer

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
	"paxos/internal/keyfile"
	"paxos/paxos"
)

// importCmd are the flags of import.
type importCmd struct {
	*cli.Env
	format           string
	given            keyfile.Format // by --format; "" for none
	prefix, toPrefix string
	toPrefixGiven    bool
	dryRun, anew     bool
	source           keySource
	repeat           string // what continues a run that did not end
}

// importResult is the result.
type importResult struct {
	Format keyfile.Format `json:"format"`
	Keys   int            `json:"keys"`
	// Written are those that this run wrote, Before those that an interrupted one had written.
	Written  int          `json:"written"`
	Before   int          `json:"before"`
	Revision paxos.Number `json:"revision"`
	Seconds  float64      `json:"seconds"`
	Rate     float64      `json:"per_second"`
}

// dryRunResult is the result of --dry-run.
type dryRunResult struct {
	Format  keyfile.Format `json:"format"`
	Keys    int            `json:"keys"`
	New     int            `json:"new"`
	Changed int            `json:"changed"`
	Equal   int            `json:"equal"`
}

// importTimeout is how long a block is tried without --timeout: a cluster that is restarted comes back
// sooner.
const importTimeout = time.Minute

func Import(env *cli.Env) *cobra.Command {
	f := &importCmd{Env: env, repeat: "import the same file again"}
	cmd := &cobra.Command{
		Use: "import FILE|-", SuggestFor: []string{"restore", "load"},
		Short: "Writes the keys of a file into the store.", Args: cli.ExactArgs("FILE"),
		Long: `Writes the keys of a file, or of standard input, into the store: JSON Lines and CSV as paxosctl
export writes them, and as editors and spreadsheets save them. It also takes what consul kv export
and etcdctl get --prefix '' -w json write: their keys get the names that they had, and Consul's flags,
which count as keys of their own. If it cannot tell whether keys that were cut out of such a dump are
base64, it asks for --format. Other keys stay, and a key that is there gets the value of the file,
without a lease.

The whole file is checked first. A line that cannot be imported is named, and nothing is written
then (exit code 2). Then up to ` + fmt.Sprint(BlockKeys) + ` keys at a time are written at one revision; others see the
import grow. An import that fails after it has written keys has exit code 1, or 6 if the cluster did
not answer.

An import that did not end is continued by importing the same file again, from anywhere, within 23
hours: what it had written is left as it is now, whoever changed or deleted it since. Once it has
ended, importing the file again writes all its keys anew; so does --anew at once, and a file with
other keys, values or order.`,
		Example: `  paxosctl import backup.jsonl
  paxosctl import --dry-run config.csv
  gunzip -c backup.jsonl.gz | paxosctl import -
  paxosctl import --prefix config/ --to-prefix test/config/ backup.jsonl`,
	}
	formatFlag(cmd, &f.format, "jsonl, csv, etcd or consul (default: as the file looks)", keyfile.Etcd, keyfile.Consul)
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&f.toPrefix, "to-prefix", "", "begin the keys with this, in place of --prefix")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "say how many keys are new, changed and equal, and write nothing")
	cmd.Flags().BoolVar(&f.anew, "anew", false, "write all keys, also what an import that did not end has written")
	env.StoreFlags(cmd, "how long to keep trying each part, such as 10s or 5m (default 1m)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		format, err := parseFormat(f.format, keyfile.Etcd, keyfile.Consul)
		if err != nil {
			return err
		}
		f.given, f.toPrefixGiven = format, cmd.Flags().Changed("to-prefix")
		f.Timeout = cmp.Or(f.Timeout, importTimeout)
		file, leave, err := f.openInput(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer leave()
		f.source = f.ofFile(file)
		plan, err := f.plan(format)
		if err != nil {
			return err
		}
		if plan.keys == 0 && plan.left > 0 {
			return exit.Errorf(exit.NotFound,
				"nothing was changed; "+human.Count(plan.left, "other key")+" can be imported without --prefix",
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
	if len(plan.columns) > 0 {
		f.Tell("not imported: %s %q", human.Plural(len(plan.columns), "the column", "the columns"), plan.columns)
	}
	if w := plan.warning; w != nil {
		f.Tell("warning: %s, so they are taken as text; %s", w.Detail, w.Hint)
	}
	if plan.left > 0 {
		f.Tell("%s left out: they do not begin with %s", human.Count(plan.left, "key"), human.Quote(f.prefix))
	}
	if plan.keys == 0 {
		f.Tell("there are no keys to import")
	}
	w := &importWriter{importCmd: f, to: p, plan: plan, begun: time.Now()}
	err := w.tryLimits(ctx)
	f.Answered()
	if err == nil && f.dryRun {
		return w.compare(ctx)
	}
	if err == nil {
		err = w.run(ctx)
	}
	if err != nil {
		return w.stopped(ctx, err)
	}
	f.Changed("%s imported", human.Count(plan.keys, "key"))
	r := w.result()
	f.tellBefore(r)
	return f.Print(r, func(row func(...any)) {
		row("KEYS", "WRITTEN", "BEFORE", "REVISION", "SECONDS", "KEYS/S")
		row(r.Keys, r.Written, r.Before, r.Revision, fmt.Sprintf("%.1f", r.Seconds), fmt.Sprintf("%.0f", r.Rate))
	})
}

func (f *importCmd) tellBefore(r importResult) {
	if r.Before > 0 {
		f.Tell("%s had been written by a run that did not end, and left as they are now; --anew writes all",
			human.Count(r.Before, "key"))
	}
}
