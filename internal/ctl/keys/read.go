package keys

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

type readFlags struct {
	cli.ConsistencyFlags
	slot  uint64
	from  string
	limit int
	all   bool
}

func Read(env *cli.Env) *cobra.Command {
	var r readFlags
	cmd := &cobra.Command{
		Use: "read", Short: "Shows the values in log order.", Args: cli.ExactArgs(),
		Long: `The read is linearizable. Without a quorum it shows what a learner has, and says so, unless you
name a --consistency. It is one page unless you give --all.`,
		Example: "  paxosctl read\n  paxosctl read --from 120 --limit 10\n  paxosctl read --slot 42\n  paxosctl read --all -o json | jq -r '.values[].value'",
	}
	cmd.Flags().Uint64Var(&r.slot, "slot", 0, "the values of this slot only; wait until it is applied")
	cmd.Flags().StringVar(&r.from, "from", "1", "SLOT or SLOT.POSITION to begin with")
	cmd.Flags().IntVar(&r.limit, "limit", 100, "values of a page, 1 to 10000")
	cmd.Flags().BoolVar(&r.all, "all", false, "all values from there on, not one page")
	r.ConsistencyFlags.AddFlags(env, cmd)
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := r.check(cmd.Flags())
		if err != nil {
			return err
		}
		consistency, err := r.Option()
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			if r.slot != 0 {
				page, err := p.ReadSlot(ctx, paxos.Slot(r.slot))
				return printPage(env, page, err)
			}
			isExplicit, hasWarned := cmd.Flags().Changed("consistency"), false
			read := func(from client.Cursor, limit int) (page client.Page, err error) {
				if isExplicit {
					page, err = p.ReadWith(ctx, from, limit, consistency)
				} else {
					page, err = p.Read(ctx, from, limit)
				}
				hasWarned = hasWarned || warnIfOld(env, page, isExplicit)
				return page, err
			}
			if r.all {
				return printAll(env, read, from)
			}
			page, err := read(from, r.limit)
			return printPage(env, page, err)
		})
	}
	return cmd
}

func (r readFlags) check(flags *pflag.FlagSet) (client.Cursor, error) {
	var from client.Cursor
	for _, pair := range [][2]string{{"slot", "from"}, {"slot", "all"}, {"limit", "all"}} {
		if flags.Changed(pair[0]) && flags.Changed(pair[1]) {
			return from, exit.Usagef("--%s and --%s cannot be combined", pair[0], pair[1])
		}
	}
	slot, position, more := strings.Cut(r.from, ".")
	n, err := paxos.ParseUint(slot)
	if err != nil || n == 0 {
		return from, exit.Usagef("--from %q is neither SLOT nor SLOT.POSITION, from slot 1 on", r.from)
	}
	from.Slot = paxos.Slot(n)
	if more {
		n, err := paxos.ParseUint(position)
		if err != nil || n > 1<<32-1 {
			return from, exit.Usagef("--from %q is neither SLOT nor SLOT.POSITION", r.from)
		}
		from.Position = uint32(n)
	}
	switch {
	case flags.Changed("slot") && r.slot == 0:
		return from, exit.Usagef("--slot 0: the first slot is 1")
	case r.limit < 1 || r.limit > 10000:
		return from, exit.Usagef("--limit %d is not between 1 and 10000", r.limit)
	}
	return from, nil
}

// warnIfOld warns if a page may be staler than the user asked for, and reports whether it warned.
func warnIfOld(env *cli.Env, page client.Page, isExplicit bool) bool {
	isFallback := !isExplicit && page.Consistency == "stale"
	if isFallback {
		env.Note("stale: no quorum has confirmed what %s has, so newer values may be missing", page.Learner)
	}
	env.WarnIfNotCaughtUp(client.Freshness{NotCaughtUp: page.NotCaughtUp, Learner: page.Learner})
	return isFallback || page.NotCaughtUp
}

func printPage(env *cli.Env, page client.Page, err error) error {
	if err != nil {
		return err
	}
	if page.More {
		env.Note("more values follow: --from %d.%d, or --all", page.Next.Slot, page.Next.Position)
	}
	return env.Print(page, func(row func(...any)) {
		row("SLOT", "POSITION", "VALUE")
		for _, v := range page.Values {
			row(v.Slot, v.Position, human.Cell(v.Value))
		}
	})
}

// printAll prints the values page by page, because all of them may not fit in memory.
func printAll(env *cli.Env, read func(client.Cursor, int) (client.Page, error), from client.Cursor) error {
	asJSON := env.IsJSON()
	line := func(v client.Value) error {
		_, err := fmt.Fprintf(env.Out, "%-8d  %-8d  %s\n", v.Slot, v.Position, human.Cell(v.Value))
		return err
	}
	begin, separator, end := "SLOT      POSITION  VALUE\n", "", ""
	if asJSON {
		begin, separator, end = `{"values":[`, ",", "]}\n"
		line = func(v client.Value) error { return printCompact(env, v) }
	}
	prefix := begin
	for more := true; more; {
		page, err := read(from, 1000)
		if err != nil {
			// Keep the output well-formed. The exit code shows that it is incomplete.
			if prefix != begin {
				fmt.Fprint(env.Out, end)
			}
			return err
		}
		for _, v := range page.Values {
			fmt.Fprint(env.Out, prefix)
			if err := line(v); err != nil {
				return err
			}
			prefix = separator
		}
		from, more = page.Next, page.More && len(page.Values) > 0
	}
	if prefix == begin {
		fmt.Fprint(env.Out, begin)
	}
	fmt.Fprint(env.Out, end)
	return nil
}

func printCompact(env *cli.Env, v any) error {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := fmt.Fprint(env.Out, strings.TrimSuffix(b.String(), "\n"))
	return err
}
