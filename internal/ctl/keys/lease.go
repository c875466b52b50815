package keys

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
)

// ownerOrDefault returns text, or a description of this process.
func ownerOrDefault(text string) string {
	if text != "" {
		return text
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	return fmt.Sprintf("%s process %d", host, os.Getpid())
}

func Lease(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "lease", Short: "Grants, renews, revokes and shows leases.",
		Long: `A lease ends when it is revoked, or not renewed for its TTL. Its keys (put --lease) are then
deleted.`,
		Example: "  paxosctl lease grant 30s\n  paxosctl lease keep-alive 00000000000000ab",
	}
	return cli.Group(cmd, leaseGrant(env), leaseRevoke(env), leaseKeepAlive(env), leaseInfo(env), leaseList(env))
}

func parseLeaseID(text string) (kv.LeaseID, error) {
	var id kv.LeaseID
	if err := id.UnmarshalText([]byte(text)); err != nil {
		return 0, exit.Usagef("%w", err)
	}
	return id, nil
}

func leaseGrant(env *cli.Env) *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "grant TTL", Short: "Makes a lease.", Args: cli.ExactArgs("TTL"),
		Long:    `TTL is at least 1s, such as 30s or 10m. A plain number means seconds.`,
		Example: "  paxosctl lease grant 30s\n  lease=$(paxosctl lease grant 30s -o value) && paxosctl put --lease \"$lease\" workers/7 ready",
	}
	cmd.Flags().StringVar(&key, "key", "", "idempotency key (default: random)")
	env.StoreFlags(cmd, cli.RetryUsage, "table", "json", "value")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ttl, err := cli.ParseTTL(args[0])
		if err != nil {
			return exit.Usagef("%w", err)
		}
		var opts []client.WriteOption
		if key != "" {
			opts = append(opts, client.Key(key))
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			l, err := p.Grant(ctx, ttl, opts...)
			if err != nil {
				return env.WriteError(err)
			}
			env.RecordChange("the lease %v is granted", l.ID)
			return printLease(env, l, l.Lease)
		})
	}
	return cmd
}

// leaseSubcommand completes cmd as a command whose only argument is a lease's ID, and whose action is do.
func leaseSubcommand(env *cli.Env, cmd *cobra.Command,
	do func(context.Context, *cli.Cluster, kv.LeaseID) error) *cobra.Command {
	cmd.Args = cli.ExactArgs("ID")
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return completeLeases(env)(cmd, args, typed)
	}
	env.StoreFlags(cmd, cli.RetryUsage, "table", "json", "value")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := parseLeaseID(args[0])
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			return env.WriteError(do(ctx, p, id))
		})
	}
	return cmd
}

func leaseRevoke(env *cli.Env) *cobra.Command {
	return leaseSubcommand(env, &cobra.Command{
		Use: "revoke ID", Short: "Ends a lease and deletes its keys, at one revision.",
		Example: "  paxosctl lease revoke 00000000000000ab",
	}, func(ctx context.Context, p *cli.Cluster, id kv.LeaseID) error {
		l, err := p.Revoke(ctx, id)
		if err != nil {
			return err
		}
		l.ID = id
		env.RecordChange("the lease %v has ended, and its keys are deleted", id)
		return printLease(env, l, l.Lease)
	})
}

func leaseKeepAlive(env *cli.Env) *cobra.Command {
	var once bool
	cmd := &cobra.Command{
		Use: "keep-alive ID", Short: "Renews a lease until interrupted.",
		Long:    `Exit code 3: the lease has ended.`,
		Example: "  paxosctl lease keep-alive 00000000000000ab\n  paxosctl lease keep-alive --once 00000000000000ab",
	}
	cmd.Flags().BoolVar(&once, "once", false, "renew it a single time")
	return leaseSubcommand(env, cmd, func(ctx context.Context, p *cli.Cluster, id kv.LeaseID) error {
		l, err := p.KeepAlive(ctx, id)
		if err == nil {
			env.RecordChange("the lease %v is renewed", id)
			err = printLease(env, l, l.Lease)
		}
		if err != nil || once {
			return err
		}
		return p.KeepAliveUntil(ctx, id)
	})
}

func leaseInfo(env *cli.Env) *cobra.Command {
	return leaseSubcommand(env, &cobra.Command{
		Use: "info ID", Short: "Shows a lease, its remaining time and its keys.",
		Example: "  paxosctl lease info 00000000000000ab",
	}, func(ctx context.Context, p *cli.Cluster, id kv.LeaseID) error {
		l, err := p.Lease(ctx, id)
		if err != nil {
			return err
		}
		return printLease(env, l, l)
	})
}

func leaseList(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Lists all leases.", Args: cli.ExactArgs(),
		Example: "  paxosctl lease list\n  paxosctl lease list -o json",
	}
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		l, err := p.Leases(ctx)
		if err != nil {
			return err
		}
		return env.Print(l, func(row func(...any)) {
			row("LEASE")
			for _, id := range l.Leases {
				row(id)
			}
		})
	})
	return cmd
}

func printLease(env *cli.Env, answer any, l client.Lease) error {
	if env.Format == "value" {
		_, err := fmt.Fprintln(env.Out, l.ID)
		return err
	}
	return env.Print(answer, func(row func(...any)) {
		row("LEASE", "TTL", "REMAINING", "KEYS")
		keys := human.Dash(len(l.Keys))
		if l.KeysHidden {
			keys = "hidden: you may not read all of them"
		}
		row(l.ID, milliseconds(l.TTL), milliseconds(l.Remaining), keys)
		for _, k := range l.Keys {
			row("", "", "", human.Cell(k))
		}
	})
}

func milliseconds(n int64) string { return human.Dash(time.Duration(n) * time.Millisecond) }
