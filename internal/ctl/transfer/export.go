package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
	"paxos/internal/keyfile"
	"paxos/kv"
	"paxos/paxos"
)

// exportCmd are the flags of export.
type exportCmd struct {
	*cli.Env
	cli.Freshness
	prefix    string
	format    string
	revision  uint64
	noLeased  bool
	overwrite bool

	annotations annotations
}

// exportResult is the result.
type exportResult struct {
	File     string         `json:"file"`
	Format   keyfile.Format `json:"format"`
	Keys     int            `json:"keys"`
	Leased   int            `json:"leased"` // of them, or left out
	Revision paxos.Number   `json:"revision"`
	Seconds  float64        `json:"seconds"`
	Rate     float64        `json:"per_second"`
}

func Export(env *cli.Env) *cobra.Command {
	f := &exportCmd{Env: env}
	cmd := &cobra.Command{
		Use: "export [FILE|-]", SuggestFor: []string{"dump", "backup"}, Short: "Writes keys to a file.",
		Long: `Writes all keys, or those that begin with --prefix, to a file that paxosctl import reads, or to
standard output. They are as of one revision. If so much is written meanwhile that this revision is
compacted, the export fails with exit code 3.

The file takes its name when it is whole, and only you may read it. It replaces an earlier export or
an empty file; anything else only with --overwrite, and is exit code 4 without.

JSON Lines has a line for each key: {"key":"a","value":"1"}, with key_base64 or value_base64 for
what is no text. CSV has the columns key, value and encoding. With the encoding json, cells in
quotation marks are JSON strings: so is written what a spreadsheet would change, such as 007, a
date, or a formula. With base64 the value is no text, with base64-both the key is none. Excel cuts
cells at 32,767 characters.

Keys attached to a lease are written too, and the lease is not: where they are imported, they stay
until somebody deletes them. What the store alone writes (below values/, locks/ and elections/) is
left out unless --prefix names it.`,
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
	cmd.Flags().Uint64Var(&f.revision, "revision", 0, "as the store was at this revision (default: now)")
	cmd.Flags().BoolVar(&f.noLeased, "no-leased", false, "leave out keys that are attached to a lease")
	cmd.Flags().BoolVar(&f.overwrite, "overwrite", false, "replace FILE whatever it is")
	f.Freshness.AddFlags(cmd)
	formatFlag(cmd, &f.format, "jsonl or csv (default: csv if FILE ends with .csv, else jsonl)")
	env.StoreFlags(cmd, "how long to keep trying to read each part, such as 500ms or 1m (default 10s)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		path := "-"
		if len(args) > 0 {
			path = args[0]
		}
		format, err := f.chooseFormat(path)
		if err != nil {
			return err
		}
		fresh, err := f.Option()
		if err != nil {
			return err
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		return f.run(cmd.Context(), p, path, format, fresh)
	}
	return cmd
}

// formatFlag adds --format, which takes jsonl, csv and the formats in more.
func formatFlag(cmd *cobra.Command, format *string, about string, more ...keyfile.Format) {
	cmd.Flags().StringVar(format, "format", "", about)
	var names []string
	for _, one := range append([]keyfile.Format{keyfile.JSONLines, keyfile.CSV}, more...) {
		names = append(names, string(one))
	}
	_ = cmd.RegisterFlagCompletionFunc("format", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
}

// parseFormat reads --format; "" is left to be found out.
func parseFormat(text string, more ...keyfile.Format) (keyfile.Format, error) {
	if format := keyfile.Format(strings.ToLower(text)); slices.Contains(more, format) {
		return format, nil
	}
	switch strings.ToLower(text) {
	case "":
		return "", nil
	case "jsonl", "ndjson", "json":
		return keyfile.JSONLines, nil
	case "csv":
		return keyfile.CSV, nil
	}
	if len(more) > 0 {
		return "", exit.Usagef("--format %q is neither jsonl nor csv, nor one of %v", text, more)
	}
	return "", exit.Usagef("--format %q is neither jsonl nor csv", text)
}

func (f *exportCmd) chooseFormat(path string) (keyfile.Format, error) {
	format, err := parseFormat(f.format)
	if format == "" && err == nil {
		format = keyfile.JSONLines
		if strings.EqualFold(filepath.Ext(path), ".csv") {
			format = keyfile.CSV
		}
	}
	return format, err
}

// run writes the file, and says what is in it.
func (f *exportCmd) run(ctx context.Context, p *cli.Cluster, path string, format keyfile.Format,
	fresh client.ReadOption) error {
	begun := time.Now()
	result := &exportResult{File: path, Format: format}
	if path == "-" {
		if err := f.write(ctx, p, result, f.Out, fresh); err != nil {
			return err
		}
		if f.Format == "json" {
			return nil // standard output is the keys
		}
		took := time.Since(begun)
		f.Note("%s as of revision %d in %.1fs, %.0f/s%s", human.Count(result.Keys, "key"), result.Revision,
			took.Seconds(),
			perSecond(result.Keys, took), f.leaseNote(result))
		return nil
	}
	file, err := createExport(path, f.overwrite)
	if err != nil {
		return err
	}
	if err := file.Finish(f.write(ctx, p, result, file, fresh)); err != nil {
		return err
	}
	took := time.Since(begun)
	result.Seconds, result.Rate = took.Seconds(), perSecond(result.Keys, took)
	if about := f.leaseNote(result); about != "" {
		f.Note("%s", strings.TrimPrefix(about, "; "))
	}
	return f.Print(result, func(row func(...any)) {
		row("KEYS", "REVISION", "FORMAT", "SECONDS", "KEYS/S")
		row(result.Keys, result.Revision, result.Format, fmt.Sprintf("%.1f", result.Seconds),
			fmt.Sprintf("%.0f", result.Rate))
	})
}

// leaseNote says what became of keys with a lease, "" if there are none.
func (f *exportCmd) leaseNote(r *exportResult) string {
	switch {
	case r.Leased == 0:
		return ""
	case f.noLeased:
		return fmt.Sprintf("; %s with a lease left out", human.Count(r.Leased, "key"))
	}
	return fmt.Sprintf("; %s with a lease among them, which will have none where they are imported: --no-leased "+
		"leaves them out", human.Count(r.Leased, "key"))
}

// exportPage is how many keys are asked for at once: the most that there may be.
const exportPage = 10_000

// write reads all pages, which are of the revision of the first one, and writes the keys.
func (f *exportCmd) write(ctx context.Context, p *cli.Cluster, r *exportResult, out io.Writer,
	fresh client.ReadOption) error {
	defer f.WarnIfSlow()()
	w, err := keyfile.NewWriter(out, r.Format)
	if err != nil {
		return err
	}
	opts, err := f.readAnnotations(ctx, p, r, fresh)
	if err != nil {
		return err
	}
	var shown *progress
	for page, named := "", false; ; {
		k, err := withTimeout(f.Env, ctx, func(ctx context.Context) (client.Keys, error) {
			if named {
				return p.Page(ctx, client.Prefix(f.prefix), page,
					append(opts[:len(opts):len(opts)], client.KeysOnly())...)
			}
			return p.Page(ctx, client.Prefix(f.prefix), page, opts...)
		})
		if err != nil {
			return f.incompleteError(r, err)
		}
		if shown == nil {
			f.Answered()
			r.Revision = cmp.Or(r.Revision, paxos.Number(f.revision), k.Revision)
			shown = startProgress(&f.Printer, int(k.Count), cli.IsTerminal(out))
			defer shown.end()
			opts[0] = client.SessionAfter(k.SessionToken)
		}
		// Of the store's own keys there may be millions: their values are not asked for.
		if named && slices.ContainsFunc(k.Keys, func(k client.KV) bool { return !f.leavesOut(k.Key) }) {
			named = false // the same page again, with values
			continue
		}
		if err := f.add(w, r, k.Keys); err != nil {
			return err
		}
		shown.add(len(k.Keys))
		named = len(k.Keys) > 0 && f.leavesOut(k.Keys[len(k.Keys)-1].Key)
		if page = k.Page; page == "" {
			return w.Flush()
		}
	}
}

// incompleteError says why an export ends early.
func (f *exportCmd) incompleteError(r *exportResult, err error) error {
	if lacksRight(err) { // the store's own sentence may name the hidden keys that hold Consul's flags
		what := "all keys"
		if f.prefix != "" {
			what += " that begin with " + human.Quote(f.prefix)
		}
		return exit.Errorf(exit.Denied, "--prefix exports a part; paxosctl role get ROLE shows what you may read",
			"you may not read %s", what)
	}
	if !errors.Is(err, client.ErrCompacted) || r.Revision == 0 {
		return err
	}
	return (&exit.Error{Code: exit.NotFound,
		Hint: "export again when less is written, or let learners keep more history",
		Err: fmt.Errorf("so much was written meanwhile that revision %d is forgotten, and the export is not whole",
			r.Revision)}).Because(err)
}

// leavesOut reports whether the store alone writes a key, and --prefix does not name it.
func (f *exportCmd) leavesOut(key string) bool {
	return slices.ContainsFunc(cli.ReservedPrefixes, func(own string) bool {
		return strings.HasPrefix(key, own) && !strings.HasPrefix(f.prefix, own)
	})
}

// add writes keys, each with its annotation.
func (f *exportCmd) add(w *keyfile.Writer, r *exportResult, keys []client.KV) error {
	for _, k := range keys {
		if f.leavesOut(k.Key) || !copiedAlone(k.Key, k.Lease != nil, f.prefix) {
			continue
		}
		if k.Lease != nil {
			r.Leased++
			if f.noLeased {
				continue
			}
		}
		entries := []keyfile.Entry{{Key: k.Key, Value: k.Text()}}
		if a, has := f.annotations.of(k.Key, kv.Revision(k.Create)); has {
			entries = append(entries, keyfile.Entry{Key: a.Key, Value: a.Value})
		}
		for _, e := range entries {
			if err := w.Write(e); err != nil {
				return err
			}
			r.Keys++
		}
	}
	return nil
}

// readAnnotations reads the lasting annotations of the keys. It gives the options with which the keys are of the same
// revision.
func (f *exportCmd) readAnnotations(ctx context.Context, p *cli.Cluster, r *exportResult,
	fresh client.ReadOption) ([]client.ReadOption, error) {
	opts := []client.ReadOption{fresh, client.AtRevision(f.revision), client.PageSize(exportPage)}
	f.annotations = annotations{}
	for page := ""; ; {
		k, err := withTimeout(f.Env, ctx, func(ctx context.Context) (client.Keys, error) {
			return p.Page(ctx, client.Prefix(LastingPrefix+f.prefix), page, opts...)
		})
		if page == "" && errors.Is(err, client.ErrBadRequest) {
			return opts, nil // releases of version 1 have none, and refuse their prefix
		}
		if err != nil {
			return nil, f.incompleteError(r, err)
		}
		if page == "" {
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

// withTimeout asks for as long as --timeout says, each time anew.
func withTimeout[T any](env *cli.Env, ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := env.WithTimeout(ctx)
	defer cancel()
	return ask(ctx)
}
