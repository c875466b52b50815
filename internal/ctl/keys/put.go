package keys

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

func Put(env *cli.Env) *cobra.Command {
	var flags writeFlags
	var lease leaseFlag
	var ttl cli.TTL
	var keep, prev bool
	cmd := &cobra.Command{
		Use: "put KEY VALUE|-", Short: "Sets a key to a value.", Args: cli.ExactArgs("KEY", "VALUE"),
		Long: `VALUE is any bytes; - reads standard input. The write is retried until --timeout and applied once.
On success it is on the disks of a quorum of acceptors. Exit code 4: a condition did not hold.`,
		Example: "  paxosctl put config/color green\n  paxosctl put config/logo - <logo.png\n  paxosctl put --if-missing owner \"$HOSTNAME\"\n" +
			"  paxosctl put --ttl 30s sessions/ana active\n" +
			"  paxosctl put --lease 00000000000000ab workers/7 ready\n  paxosctl put --if-match 12 config/color blue",
		ValidArgsFunction: completeKeys(env, 1),
	}
	flags.addFlags(cmd, true)
	cmd.Flags().Var(&lease, "lease", "attach the key to this lease: it is deleted when the lease ends")
	cmd.Flags().Var(&ttl, "ttl", "delete the key after this time, at least 1s")
	cmd.Flags().BoolVar(&keep, "keep-lease", false, "leave the key attached to its lease (default: detach it)")
	cmd.Flags().BoolVar(&prev, "prev", false, "show the key as it was before")
	env.CompleteFlag(cmd, "lease", completeLeases(env))
	cli.Exclusive(cmd, "lease", "keep-lease", "ttl")
	env.NodeFlag(cmd)
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		value, err := readValue(cmd.Context(), env, args[1])
		if err != nil {
			return err
		}
		opts, err := flags.options(cmd)
		if err != nil {
			return err
		}
		if lease.id != 0 {
			opts = append(opts, client.WithLease(lease.id))
		}
		if cmd.Flags().Changed("ttl") {
			opts = append(opts, client.WithTTL(time.Duration(ttl)))
		}
		if keep {
			opts = append(opts, client.KeepLease())
		}
		if prev {
			opts = append(opts, client.WithPrev())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			w, err := p.Put(ctx, args[0], value, opts...)
			if err != nil {
				return env.WriteError(err)
			}
			// If printing fails, the error must still say "KEY is set, at revision N".
			recordWrite(env, "is set", w)
			return printWriteResult(env, w)
		})
	}
	return cmd
}

func Del(env *cli.Env) *cobra.Command {
	var flags writeFlags
	var s cli.SpanFlags
	var prev, all bool
	cmd := &cobra.Command{
		Use: "del KEY", SuggestFor: []string{"delete", "rm", "remove"},
		Short: "Deletes a key, or many at one revision.", Args: cli.ExactArgs("KEY"),
		Long:              `A missing key is not an error.`,
		Example:           "  paxosctl del config/color\n  paxosctl del --prefix config/\n  paxosctl del --prev config/color -o json",
		ValidArgsFunction: completeKeys(env, 1),
	}
	flags.addFlags(cmd, true)
	s.AddFlags(cmd)
	cmd.Flags().BoolVar(&prev, "prev", false, "show the keys as they were before")
	cmd.Flags().BoolVar(&all, "all", false, "confirm a range that starts at the empty KEY")
	env.NodeFlag(cmd)
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts, err := flags.options(cmd)
		if err != nil {
			return err
		}
		if all {
			opts = append(opts, client.WithAll())
		}
		if prev {
			opts = append(opts, client.WithPrev())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			w, err := p.DeleteRange(ctx, s.Span(args[0]), opts...)
			if err != nil {
				return env.WriteError(err)
			}
			keys := human.Plural(int(w.Deleted), "key is", "keys are")
			recordWrite(env, fmt.Sprintf("%d %s deleted", w.Deleted, keys), w)
			return env.Print(deletion{w, w.Deleted}, func(row func(...any)) {
				row("DELETED", "REVISION", "SLOT")
				row(w.Deleted, w.Revision, w.Slot)
				prevRows(row, w.Prev)
			})
		})
	}
	return cmd
}

// deletion is the result of del. It shows a count of zero too.
type deletion struct {
	client.Written
	Deleted paxos.Number `json:"deleted"`
}

func CAS(env *cli.Env) *cobra.Command {
	var flags writeFlags
	var missing bool
	cmd := &cobra.Command{
		Use: "cas KEY OLD NEW", Short: "Sets a key to NEW if its value is OLD.",
		Long:              `Exit code 4: the key has another value.`,
		Example:           "  paxosctl cas config/color green blue\n  paxosctl cas --missing leader \"$HOSTNAME\"",
		ValidArgsFunction: completeKeys(env, 1),
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if missing {
			return cli.ExactArgs("KEY", "NEW")(cmd, args)
		}
		return cli.ExactArgs("KEY", "OLD", "NEW")(cmd, args)
	}
	cmd.Flags().BoolVar(&missing, "missing", false, "if the key is not there, instead of OLD")
	flags.addFlags(cmd, false)
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts, err := flags.options(cmd)
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			var w client.Written
			if missing {
				w, err = p.Create(ctx, args[0], args[1], opts...)
			} else {
				w, err = p.Swap(ctx, args[0], args[1], args[2], opts...)
			}
			if err != nil {
				return env.WriteError(err)
			}
			recordWrite(env, "is set", w)
			return printWriteResult(env, w)
		})
	}
	return cmd
}

func Incr(env *cli.Env) *cobra.Command {
	var flags writeFlags
	cmd := &cobra.Command{
		Use: "incr KEY [BY]", Short: "Adds BY (default 1) to a key, and prints the sum.",
		Long: `The value is a decimal 64-bit integer; a missing key counts as 0. Exit code 4: the value is not a
number, or the sum overflows.`,
		Example:           "  paxosctl incr visits\n  paxosctl incr visits 10\n  paxosctl incr -- visits -3",
		ValidArgsFunction: completeKeys(env, 1),
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 {
			return nil
		}
		return cli.ExactArgs("KEY")(cmd, args)
	}
	flags.addFlags(cmd, false)
	env.StoreFlags(cmd, cli.RetryUsage, "value", "table", "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		by := int64(1)
		if len(args) == 2 {
			var err error
			if by, err = strconv.ParseInt(args[1], 10, 64); err != nil {
				return exit.Usagef("BY %q is not a whole number of 64 bits", args[1])
			}
		}
		return update(env, cmd, flags, func(p *cli.Cluster, opts []client.WriteOption) (client.Written, error) {
			ctx, cancel := env.CommandContext(cmd)
			defer cancel()
			return p.Increment(ctx, args[0], by, opts...)
		})
	}
	return cmd
}

func Append(env *cli.Env) *cobra.Command {
	var flags writeFlags
	cmd := &cobra.Command{
		Use: "append KEY JSON|TEXT|-", Short: "Appends an item to a JSON array, and prints its length.",
		Args: cli.ExactArgs("KEY", "JSON|TEXT"),
		Long: `A missing key counts as an empty array. An item that is not JSON is appended as a string; - reads
standard input.`,
		Example:           "  paxosctl append events '{\"what\":\"started\"}'\n  paxosctl append names Anna\n  paxosctl append names '\"7\"'",
		ValidArgsFunction: completeKeys(env, 1),
	}
	flags.addFlags(cmd, false)
	env.StoreFlags(cmd, cli.RetryUsage, "value", "table", "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		text, err := readValue(cmd.Context(), env, args[1])
		if err != nil {
			return err
		}
		var item any = text
		if json.Valid([]byte(text)) {
			item = json.RawMessage(text)
		}
		return update(env, cmd, flags, func(p *cli.Cluster, opts []client.WriteOption) (client.Written, error) {
			ctx, cancel := env.CommandContext(cmd)
			defer cancel()
			return p.Append(ctx, args[0], item, opts...)
		})
	}
	return cmd
}

// update runs the write of incr or append, and prints the new value or the array's length.
func update(env *cli.Env, cmd *cobra.Command, flags writeFlags,
	do func(*cli.Cluster, []client.WriteOption) (client.Written, error)) error {
	opts, err := flags.options(cmd)
	if err != nil {
		return err
	}
	p, err := env.FindCluster(cmd.Context())
	if err != nil {
		return err
	}
	defer p.Close()
	defer env.WarnIfSlow()()
	w, err := do(p, opts)
	if err != nil {
		return env.WriteError(err)
	}
	switch {
	case w.Count != 0:
		recordWrite(env, fmt.Sprintf("has %d items", w.Count), w)
	case w.Key != nil:
		recordWrite(env, "is "+cli.ShortValue(*w.Key), w)
	default:
		recordWrite(env, "changed", w)
	}
	switch {
	case env.Format == "value" && w.Count != 0:
		_, err = fmt.Fprintln(env.Out, w.Count)
		return err
	case env.Format == "value" && w.Key != nil:
		_, err = fmt.Fprintln(env.Out, env.Escape(w.Key.Text()))
		return err
	}
	return printWriteResult(env, w)
}
