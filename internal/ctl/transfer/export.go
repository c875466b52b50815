package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/kv"
	"paxos/internal/store/catalog"
	"paxos/paxos"
)

type exportCmd struct {
	*cli.Env
	cli.ConsistencyFlags
	prefix    string
	format    formatFlag
	revision  uint64
	overwrite bool

	// annotations are the hidden keys, such as Consul's flags, that are exported with the keys that they describe.
	annotations annotations
	// sawCatalog is set if a key of the catalog of services was left out.
	sawCatalog bool
}

type exportResult struct {
	File     string         `json:"file"`
	Format   keyfile.Format `json:"format"`
	Keys     int            `json:"keys"`
	Leased   int            `json:"leased"` // keys with a lease
	Revision paxos.Number   `json:"revision"`
	Seconds  float64        `json:"seconds"`
	Rate     float64        `json:"per_second"`
}

func Export(env *cli.Env) *cobra.Command {
	f := &exportCmd{Env: env}
	cmd := &cobra.Command{
		Use: "export [FILE|-]", SuggestFor: []string{"dump", "backup"},
		Short: "Writes keys, as of one revision, to a file or to standard output.",
		Long: `The file appears once it is complete, and only you can read it. It replaces an earlier export or an
empty file. Any other file needs --overwrite (exit code 4), and so does replacing an export that has
keys by one that has none. Exit code 3: the revision was compacted during the export.

JSON Lines has one line for each key, {"key":"a","value":"1"}, with key_base64 or value_base64 for
binary data. CSV has the columns key, value and encoding. In a row with the encoding json, a cell in
quotation marks is a JSON string. The quotation marks keep spreadsheets from altering text such as
007, dates and formulas. The encoding base64 means that the value is in base64, and base64-both that
the key is too. Excel cuts cells at 32,767 characters.

Import refuses an export that is cut off. In CSV, a fourth column, export_row, numbers the rows, and
the last row has their total. You may sort the rows and change values. After you remove or add rows,
or remove the column encoding, import needs --edited. JSON Lines marks only its first line, with
"first":true, and its last, with "last":true. So import does not notice that other lines are missing,
or that a reordered file was cut.

A leased key has "leased":true, or leased in its encoding, and import leaves it out. Keys below
values/, locks/ and elections/ are left out unless --prefix names them.`,
		Example: `  paxosctl export backup.jsonl
  paxosctl export --prefix config/ config.csv
  paxosctl export | gzip >backup.jsonl.gz
  paxosctl export --consistency stale rescued.jsonl`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return exit.Usagef("%s: %q is not expected", cmd.CommandPath(), args[1])
			}
			if len(args) == 1 && args[0] == "" {
				return exit.Usagef("FILE is empty: is a variable not set? Standard output is -")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().Uint64Var(&f.revision, "revision", 0, "read at this revision (default: latest)")
	cmd.Flags().BoolVar(&f.overwrite, "overwrite", false, "replace any existing FILE")
	f.ConsistencyFlags.AddFlags(env, cmd)
	f.format.add(env, cmd, "jsonl or csv (default: csv if FILE ends with .csv, else jsonl)")
	env.StoreFlags(cmd, "time limit of each page (default 10s)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path := "-"
		if len(args) > 0 {
			path = args[0]
		}
		format := cmp.Or(f.format.Format, keyfile.JSONLines)
		if f.format.Format == "" && strings.EqualFold(filepath.Ext(path), ".csv") {
			format = keyfile.CSV
		}
		consistency, err := f.Option()
		if err != nil {
			return err
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		return f.run(cmd.Context(), p, path, format, consistency)
	}
	return cmd
}

func (f *exportCmd) run(ctx context.Context, p *cli.Cluster, path string, format keyfile.Format,
	consistency client.ReadOption) error {
	result := &exportResult{File: path, Format: format}
	if path == "-" {
		err := f.write(ctx, p, result, f.Out, consistency)
		if err == nil { // standard output already holds the keys
			f.Inform("%s as of revision %d in %.1fs, %.0f/s", human.Count(result.Keys, "key"), result.Revision,
				result.Seconds, result.Rate)
		}
		return err
	}
	file, err := createExport(path, f.overwrite)
	if err != nil {
		return err
	}
	if err = f.write(ctx, p, result, file, consistency); err == nil && result.Keys == 0 {
		err = f.checkEmpty(path)
	}
	if err := file.Finish(err); err != nil {
		return err
	}
	return f.Print(result, func(row func(...any)) {
		row("KEYS", "REVISION", "FORMAT", "SECONDS", "KEYS/S")
		row(result.Keys, result.Revision, result.Format, fmt.Sprintf("%.1f", result.Seconds),
			fmt.Sprintf("%.0f", result.Rate))
	})
}

// checkEmpty refuses to replace a file that has keys by an export that has none. The likely cause is a wrong prefix,
// revision or cluster, and the file may be the only copy.
func (f *exportCmd) checkEmpty(path string) error {
	if f.overwrite || !hasKeys(path) {
		return nil
	}
	cause := "there is no key to export"
	if f.prefix != "" {
		cause = "no key to export begins with " + human.Quote(f.prefix)
	}
	return exit.Errorf(exit.Conflict,
		"nothing was written; check the flags and the cluster, name another file, or use --overwrite",
		"%s, but %s has keys", cause, human.Cell(path))
}

// noteOmissions says what an import of the file will lack.
func (f *exportCmd) noteOmissions(r *exportResult) {
	if r.Leased > 0 {
		f.Note("the export includes %s with a lease, which an import leaves out unless it has --leased",
			human.Count(r.Leased, "key"))
	}
	if f.sawCatalog && f.prefix == "" {
		f.Note("the catalog of services is left out; paxosctl backup saves it")
	}
}

const exportPage = 10_000

// write reads all pages at the first page's revision, and writes their keys.
func (f *exportCmd) write(ctx context.Context, p *cli.Cluster, r *exportResult, out io.Writer,
	consistency client.ReadOption) error {
	begun := time.Now()
	defer f.noteOmissions(r)
	defer f.WarnIfSlow()()
	w := keyfile.NewWriter(out, r.Format)
	opts, err := f.readAnnotations(ctx, p, r, consistency)
	if err != nil {
		return err
	}
	var progress *cli.Progress
	for page, keysOnly := "", false; ; {
		k, err := cli.WithinTimeout(ctx, f.Env, func(ctx context.Context) (client.Keys, error) {
			if keysOnly {
				return p.Page(ctx, client.Prefix(f.prefix), page,
					append(opts[:len(opts):len(opts)], client.KeysOnly())...)
			}
			return p.Page(ctx, client.Prefix(f.prefix), page, opts...)
		})
		if err != nil {
			return f.incompleteError(r, err)
		}
		if progress == nil {
			f.CancelSlowWarning()
			printer := f.Printer
			if cli.IsTerminal(out) { // the keys themselves show progress; the format json turns the progress bar off
				printer.Format = "json"
			}
			progress = printer.StartProgress("read", int(k.Count))
			defer progress.Finish()
		}
		// While the pages hold only reserved keys, of which there may be millions, read them without values.
		if keysOnly && slices.ContainsFunc(k.Keys, func(k client.KV) bool { return !f.skips(k.Key) }) {
			keysOnly = false // read the same page again, with values
			continue
		}
		if err := f.add(w, r, k.Keys); err != nil {
			return err
		}
		progress.Add(len(k.Keys))
		keysOnly = len(k.Keys) > 0 && f.skips(k.Keys[len(k.Keys)-1].Key)
		if page = k.Page; page == "" {
			r.Seconds = max(time.Since(begun), time.Microsecond).Seconds()
			r.Rate = math.Floor(float64(r.Keys) / r.Seconds)
			return w.Flush()
		}
	}
}

func (f *exportCmd) incompleteError(r *exportResult, err error) error {
	if cli.KindOf(err) == kv.FailDenied { // the store's message may name the hidden keys of Consul's flags
		what := "all keys"
		if f.prefix != "" {
			what += " that begin with " + human.Quote(f.prefix)
		}
		return exit.Errorf(exit.Denied,
			"use --prefix to export only keys that you may read; paxosctl role get ROLE lists a role's rights",
			"you may not read %s", what)
	}
	if !errors.Is(err, client.ErrCompacted) || r.Revision == 0 {
		return err
	}
	return (&exit.Error{Code: exit.NotFound,
		Hint: "export again when there are fewer writes, or let learners keep more history",
		Err: fmt.Errorf("revision %d was compacted during the export, which is incomplete",
			r.Revision)}).Because(err)
}

// skips reports whether a key is reserved for the store's own use, such as a lock's, and --prefix does not name it.
func (f *exportCmd) skips(key string) bool {
	return slices.ContainsFunc(cli.ReservedPrefixes, func(reserved string) bool {
		return strings.HasPrefix(key, reserved) && !strings.HasPrefix(f.prefix, reserved)
	})
}

func (f *exportCmd) add(w *keyfile.Writer, r *exportResult, keys []client.KV) error {
	for _, k := range keys {
		if f.skips(k.Key) || !isCopiedDirectly(k.Key, k.Lease != nil, f.prefix) {
			f.sawCatalog = f.sawCatalog || catalog.HasKey(k.Key)
			continue
		}
		if k.Lease != nil {
			r.Leased++
		}
		entries := []keyfile.Entry{{Key: k.Key, Value: k.Text()}}
		if a, has := f.annotations.lookup(k.Key, kv.Revision(k.Create)); has {
			entries = append(entries, keyfile.Entry{Key: a.Key, Value: a.Value})
		}
		for _, e := range entries {
			e.Leased = k.Lease != nil
			if err := w.Write(e); err != nil {
				return err
			}
			r.Keys++
		}
	}
	return nil
}

// readAnnotations reads the annotations that are exported with their keys (kv.Lasting), such as Consul's flags. It
// returns options that read the keys at the same revision.
func (f *exportCmd) readAnnotations(ctx context.Context, p *cli.Cluster, r *exportResult,
	consistency client.ReadOption) ([]client.ReadOption, error) {
	opts := []client.ReadOption{consistency, client.AtRevision(f.revision), client.PageSize(exportPage)}
	f.annotations = annotations{}
	for page := ""; ; {
		k, err := cli.WithinTimeout(ctx, f.Env, func(ctx context.Context) (client.Keys, error) {
			return p.Page(ctx, client.Prefix(lastingPrefix+f.prefix), page, opts...)
		})
		if err != nil {
			return nil, f.incompleteError(r, err)
		}
		if page == "" {
			f.WarnIfNotCaughtUp(k.Freshness)
			r.Revision = cmp.Or(paxos.Number(f.revision), k.Revision)
			opts[0], opts[1] = client.SessionAfter(k.SessionToken), client.AtRevision(uint64(r.Revision))
		}
		for _, a := range k.Keys {
			f.annotations.add(kv.KeyValue{Key: a.Key, Value: a.Text(), Mod: kv.Revision(a.Mod)})
		}
		if page = k.Page; page == "" {
			return opts, nil
		}
	}
}
