package keys

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

type getCmd struct {
	*cli.Env
	cli.SpanFlags
	cli.ConsistencyFlags
	revision uint64
	limit    int
	keysOnly bool
	count    bool
}

func Get(env *cli.Env) *cobra.Command {
	g := &getCmd{Env: env}
	cmd := &cobra.Command{
		Use: "get KEY", SuggestFor: []string{"ls", "list", "range"}, Short: "Reads a key, or many.",
		Args: cli.ExactArgs("KEY"),
		Long: `It prints the exact value, but escapes control characters on a terminal. Several keys are a table,
as of one revision. Exit code 3: the key does not exist.

A linearizable read sees every acknowledged write, and needs a quorum of acceptors. session sees at
least what --session-token saw, bounded is at most --max-age old, and stale returns whatever one
learner has.`,
		Example: "  paxosctl get config/color\n  paxosctl get --prefix config/\n  paxosctl get --prefix '' --keys-only -o value\n" +
			"  paxosctl get config/color -o json --consistency bounded --max-age 500ms\n  paxosctl get --prefix config/ --revision 12 -o ndjson",
		ValidArgsFunction: completeKeys(env, 1),
	}
	g.SpanFlags.AddFlags(cmd)
	g.ConsistencyFlags.AddFlags(env, cmd)
	cmd.Flags().Uint64Var(&g.revision, "revision", 0, "read at this revision (default: latest)")
	cmd.Flags().IntVar(&g.limit, "limit", 0, "maximum number of keys (default: all)")
	cmd.Flags().BoolVar(&g.keysOnly, "keys-only", false, "leave the values out")
	cmd.Flags().BoolVar(&g.count, "count", false, "print only the number of keys")
	cli.Exclusive(cmd, "count", "limit")
	cli.Exclusive(cmd, "count", "keys-only")
	env.NodeFlag(cmd)
	env.StoreFlags(cmd, cli.RetryUsage, "value", "table", "json", "ndjson")
	cmd.Flags().Lookup("output").Usage += "; table is the default for several keys"
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		fresh, err := g.Option()
		if err != nil {
			return err
		}
		if g.limit < 0 {
			return exit.Usagef("--limit %d is negative", g.limit)
		}
		opts := []client.ReadOption{fresh, client.AtRevision(g.revision)}
		if g.keysOnly {
			opts = append(opts, client.KeysOnly())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			many := g.IsRange()
			if many && !cmd.Flags().Changed("output") {
				env.Format = "table"
			}
			switch {
			case g.count:
				return g.printCount(p.Count(ctx, g.Span(args[0]), opts...))
			case many:
				return g.printRange(ctx, p, g.Span(args[0]), opts)
			case g.keysOnly || g.limit != 0:
				return exit.Usagef("--keys-only and --limit require --prefix, --end or --from-key")
			}
			return g.printOne(args[0])(p.Get(ctx, args[0], opts...))
		})
	}
	return cmd
}

func (g *getCmd) printCount(k client.Keys, err error) error {
	if g.WarnIfNotCaughtUp(k.Freshness); err != nil {
		return err
	}
	return g.PrintLine(k, "%d", k.Count)
}

func (g *getCmd) printOne(key string) func(client.Got, error) error {
	return func(got client.Got, err error) error {
		switch g.WarnIfNotCaughtUp(got.Freshness); {
		case errors.Is(err, client.ErrNotFound):
			return exit.Errorf(exit.NotFound,
				"paxosctl get --prefix "+human.Quote(directory(key))+" shows what is there", "there is no key %q", key)
		case err != nil:
			return err
		case g.Format == "value":
			return g.printValue(got.Text())
		case g.Format == "ndjson":
			return cli.WriteJSON(g.Out, got, "")
		}
		return g.Print(got, func(row func(...any)) { g.rows(row, []client.KV{got.KV}) })
	}
}

func directory(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// printValue writes a value. It adds a newline only on a terminal.
func (g *getCmd) printValue(text string) error {
	if cli.IsTerminal(g.Out) && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	_, err := fmt.Fprint(g.Out, g.Escape(text))
	return err
}

func (g *getCmd) rows(row func(...any), keys []client.KV) {
	if g.keysOnly {
		row("KEY", "REVISION", "VERSION", "LEASE")
	} else {
		row("KEY", "VALUE", "REVISION", "VERSION", "LEASE")
	}
	for _, k := range keys {
		lease := leaseOf(k)
		if g.keysOnly {
			row(human.Cell(k.Key), k.Mod, k.Version, lease)
			continue
		}
		row(human.Cell(k.Key), cli.ShortValue(k), k.Mod, k.Version, lease)
	}
}

const maxPage = 1000

// printRange prints keys up to --limit. Line formats are streamed; tables and JSON need all pages first.
func (g *getCmd) printRange(ctx context.Context, p *cli.Cluster, span client.KeySpan, opts []client.ReadOption) error {
	var all client.Keys
	for page, left := "", g.limit; ; {
		size := maxPage
		if left > 0 {
			size = min(size, left)
		}
		k, err := p.Page(ctx, span, page, append(opts[:len(opts):len(opts)], client.PageSize(size))...)
		if err != nil {
			return err
		}
		g.CancelSlowWarning()
		if err := g.printLines(k.Keys); err != nil {
			return err
		}
		if page == "" {
			all = k
			g.WarnIfNotCaughtUp(k.Freshness)
		} else if g.Format == "json" || g.Format == "table" {
			total := min(int(all.Count), cmp.Or(g.limit, math.MaxInt))
			all.Keys = append(slices.Grow(all.Keys, max(0, total-len(all.Keys))), k.Keys...)
		}
		all.More, all.Page, page = k.More, k.Page, k.Page
		left -= len(k.Keys)
		if page == "" || g.limit > 0 && left <= 0 {
			break
		}
	}
	if all.Page != "" {
		g.Note("%d keys in all; --limit left some out", all.Count)
	}
	if g.Format == "value" || g.Format == "ndjson" {
		return nil
	}
	return g.Print(all, func(row func(...any)) { g.rows(row, all.Keys) })
}

func (g *getCmd) printLines(keys []client.KV) error {
	out, isTerminal := bufio.NewWriter(g.Out), cli.IsTerminal(g.Out)
	for _, k := range keys {
		var err error
		switch {
		case g.Format == "ndjson":
			err = cli.WriteJSON(out, k, "")
		case g.Format != "value":
		case g.keysOnly && isTerminal:
			_, err = fmt.Fprintln(out, human.Cell(k.Key))
		case g.keysOnly:
			_, err = fmt.Fprintln(out, k.Key)
		case isTerminal:
			_, err = fmt.Fprintln(out, g.Escape(k.Text()))
		default:
			_, err = fmt.Fprintln(out, k.Text())
		}
		if err != nil {
			return err
		}
	}
	return out.Flush()
}
