package transfer

import (
	"cmp"
	"context"
	"io"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/undo"
	"paxos/internal/kv"
)

type importCmd struct {
	*cli.Env
	format                      formatFlag
	prefix, toPrefix            string
	toPrefixGiven               bool
	withLeased, noRaise, edited bool
}

const importHelp = `It reads JSON Lines and CSV, also as spreadsheets save them, etcd's snapshot, and the output of
consul kv export and etcdctl get -w json. A bad line is exit code 2, and nothing is written.

It compares the file with the store, checks rights and room, and writes the missing keys. If any key
differs in its value, its lease or Consul's flags, it lists those, writes nothing, and exits with 4:
--missing or --overwrite then decides. With --overwrite, the right to write is enough. Keys that are
not in the file stay, and so does a key that another writer changes meanwhile (exit code 4).

Many keys share a revision, and readers see a partial import. A failure after the first write is
exit code 1, or 6 if the cluster did not answer. Repeat the command to resume: it compares again.

Keys of etcd's snapshot keep their leases, which begin their time to live anew. Other files lack
that time, so their leased keys are left out, unless you add --leased.

Before it writes keys of etcd, it raises the store's revision above etcd's, which only root may do.
Watches of the imported prefix must then read the keys again. Other watches go on.`

// Import returns the command paxosctl import.
func Import(env *cli.Env) *cobra.Command {
	f := &importCmd{Env: env}
	cmd := &cobra.Command{
		Use: "import FILE|-", SuggestFor: []string{"restore", "load"},
		Short: "Writes the keys of a file into the store.", Args: cli.ExactArgs("FILE"),
		Long: importHelp,
		Example: `  paxosctl import backup.jsonl
  paxosctl import --dry-run --overwrite config.csv
  gunzip -c backup.jsonl.gz | paxosctl import -
  paxosctl import --prefix config/ --to-prefix test/config/ backup.jsonl`,
	}
	keys := undo.NewImport(env, cmd)
	f.format.add(env, cmd, "jsonl, csv, etcd or consul (default: detected)", "etcd", "consul")
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().StringVar(&f.toPrefix, "to-prefix", "", "replace --prefix with this")
	cmd.Flags().BoolVar(&f.edited, "edited", false, "accept an export whose rows or columns you have changed")
	cmd.Flags().BoolVar(&f.withLeased, "leased", false, "also write the leased keys of a file, which then never expire")
	cmd.Flags().BoolVar(&f.noRaise, "no-raise", false, "keep the store's revision: only if no program has etcd's")
	env.StoreFlags(cmd, "time limit of each request (default 1m)")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		defer kv.Catch(&err)
		f.toPrefixGiven = cmd.Flags().Changed("to-prefix")
		if f.toPrefixGiven && f.toPrefix == "" && f.prefix == "" {
			return exit.Usagef("an empty --to-prefix without --prefix renames no key: is a variable not set?")
		}
		f.Timeout = cmp.Or(f.Timeout, undo.WriteTimeout)
		spool := &cli.Spool{Printer: &env.Printer}
		defer spool.Close()
		source, err := f.load(cmd.Context(), args[0], spool)
		if err != nil {
			return err
		}
		return keys.Run(cmd.Context(), source)
	}
	return cmd
}

// load reads and checks the whole input. spool keeps its values.
func (f *importCmd) load(ctx context.Context, name string, spool *cli.Spool) (*undo.Source, error) {
	in, title := io.Reader(f.In), "standard input"
	if name != "-" {
		file, _, err := cli.OpenFile(name)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }() // it was only read
		in, title = file, name
	}
	s := newSourceBuilder(f, spool)
	switch err := s.addInput(ctx, name, in); {
	case err != nil:
		return nil, err
	case s.selected == 0 && s.outsidePrefix > 0:
		return nil, exit.Errorf(exit.NotFound,
			"nothing was changed; "+human.Count(s.outsidePrefix, "other key")+" can be imported without --prefix",
			"%s has no key that begins with %s", human.Cell(title), human.Quote(f.prefix))
	case s.selected == 0:
		f.Warn("there are no keys to import")
	case s.outsidePrefix > 0:
		f.Warn("%s left out: they do not begin with %s", human.Count(s.outsidePrefix, "key"), human.Quote(f.prefix))
	}
	return s.finish(title), nil
}
