package keys

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

const waitTimeoutUsage = "how long to wait (default: no limit)"

func Lock(env *cli.Env) *cobra.Command {
	ttl := cli.TTL(30 * time.Second)
	var owner string
	var try, show bool
	cmd := &cobra.Command{
		Use: "lock NAME [-- COMMAND...]", Short: "Waits for a lock, and holds it while a command runs.",
		Long: `paxosctl exits with COMMAND's exit code. COMMAND's environment has PAXOS_LOCK, PAXOS_TOKEN,
PAXOS_FENCE and PAXOS_LEASE. Without COMMAND, paxosctl prints the token and holds the lock until
interrupted.

COMMAND ends before the lock does, even if paxosctl is killed or stopped. An interrupt sends SIGTERM,
and SIGKILL after 5 s. Without a renewal they come at 90 % and 95 % of the TTL. If somebody revokes
the lock, SIGKILL comes at once. The exit code of a lost lock is 4. If the whole host is paused,
COMMAND may outlive its lock, so it should write with --fence or the header If-Fence.

On Linux, all processes that COMMAND starts end with it, daemons too. On macOS its process group
does, unless standard input is a terminal.`,
		Example: "  paxosctl lock backup -- ./backup.sh\n  paxosctl lock backup -- sh -c 'paxosctl put --fence \"$PAXOS_FENCE\" backup/last \"$(date)\"'\n" +
			"  paxosctl lock --try backup -- ./backup.sh\n  paxosctl lock --show backup",
		ValidArgsFunction: completeQueue(env, "locks/"),
	}
	cmd.Flags().Var(&ttl, "ttl", "how long the lock outlives a dead holder, at least 1s")
	cmd.Flags().StringVar(&owner, "owner", "", "holder's name that others see (default: host and process)")
	cmd.Flags().BoolVar(&try, "try", false, "do not wait: exit code 4 if it is held")
	cmd.Flags().BoolVar(&show, "show", false, "only show who holds it, and who waits")
	env.StoreFlags(cmd, waitTimeoutUsage)
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ownArgs, program, err := splitProgramArgs(cmd, args, "NAME")
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			if show {
				queue, err := p.LockQueue(ctx, ownArgs[0])
				return printQueue(env, queue, err)
			}
			take := p.Lock
			if try {
				take = p.TryLock
			}
			h := newHolder(env, p, program)
			l, err := take(ctx, ownArgs[0], client.TTL(time.Duration(ttl)), client.Owner(ownerOrDefault(owner)),
				h.renewalOption())
			if err != nil {
				return env.WriteError(err)
			}
			return h.hold(cmd.Context(), l, l.Unlock, "PAXOS_LOCK="+ownArgs[0], "PAXOS_FENCE="+fenceOf(l.Place()))
		})
	}
	return cmd
}

// printPlace prints one entry in the queue of a lock or an election. Its token is the fencing token.
func printPlace(env *cli.Env, p client.Place) error {
	return env.Print(p, func(row func(...any)) {
		row("NAME", "TOKEN", "LEASE", "VALUE")
		row(human.Cell(p.Name), p.Token, p.Lease, human.Cell(p.Value))
	})
}

func printQueue(env *cli.Env, q client.Queue, err error) error {
	if err != nil {
		return err
	}
	return env.Print(q, func(row func(...any)) {
		row("PLACE", "TOKEN", "LEASE", "VALUE")
		if q.Holder != nil {
			row("holds", q.Holder.Token, q.Holder.Lease, human.Cell(q.Holder.Value))
		}
		for i, p := range q.Queue {
			row(i+1, p.Token, p.Lease, human.Cell(p.Value))
		}
	})
}

func Elect(env *cli.Env) *cobra.Command {
	ttl := cli.TTL(30 * time.Second)
	var observe, leader bool
	cmd := &cobra.Command{
		Use: "elect NAME [VALUE] [-- COMMAND...]", Short: "Takes part in an election, or watches it.",
		Long: `It waits until it leads, publishes VALUE, and runs COMMAND as paxosctl lock does, with
PAXOS_ELECTION, PAXOS_TOKEN and PAXOS_LEASE. Without COMMAND it leads until interrupted. With
--leader, exit code 3 means that nobody leads.`,
		Example:           "  paxosctl elect scheduler 10.0.0.7:80 -- ./scheduler\n  paxosctl elect scheduler --leader -o value\n  paxosctl elect scheduler --observe",
		ValidArgsFunction: completeQueue(env, "elections/"),
	}
	cmd.Flags().Var(&ttl, "ttl", "how long leadership outlives a dead leader, at least 1s")
	cmd.Flags().BoolVar(&observe, "observe", false, "show who leads, whenever that changes")
	cmd.Flags().BoolVar(&leader, "leader", false, "show who leads")
	cli.Exclusive(cmd, "observe", "leader")
	env.StoreFlags(cmd, waitTimeoutUsage, "table", "json", "value")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names := []string{"NAME", "VALUE"}
		if observe || leader {
			names = names[:1]
		}
		ownArgs, program, err := splitProgramArgs(cmd, args, names...)
		if err != nil {
			return err
		}
		if len(program) > 0 && len(names) == 1 {
			return exit.Usagef("%s: --leader and --observe run no command", cmd.CommandPath())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			e := p.Election(ownArgs[0])
			switch {
			case leader:
				place, err := e.Leader(ctx)
				return printLeader(env, place, err)
			case observe:
				return printLeaders(ctx, env, e)
			}
			h := newHolder(env, p, program)
			l, err := e.Campaign(ctx, ownArgs[1], client.TTL(time.Duration(ttl)), h.renewalOption())
			if err != nil {
				return env.WriteError(err)
			}
			return h.hold(cmd.Context(), l, l.Resign, "PAXOS_ELECTION="+ownArgs[0])
		})
	}
	return cmd
}

func printLeader(env *cli.Env, p client.Place, err error) error {
	switch {
	case errors.Is(err, client.ErrNotFound):
		sentence := cli.Sentence(err)
		return exit.Errorf(exit.NotFound, "to become a candidate, run paxosctl elect NAME VALUE", "%s", sentence)
	case err != nil:
		return err
	case env.Format == "value":
		_, err := fmt.Fprintln(env.Out, env.Escape(p.Value))
		return err
	}
	return printPlace(env, p)
}

func printLeaders(ctx context.Context, env *cli.Env, e client.Election) error {
	for p, err := range e.ObserveWithStatus(ctx, newOutageReporter(ctx, env)) {
		switch {
		case ctx.Err() != nil:
			return nil // Ctrl-C and --timeout are the normal ways to stop observing
		case err != nil:
			return err
		case env.Format == "value":
			err = env.PrintLine(p, "%s", env.Escape(p.Value))
		case !p.Held:
			err = env.PrintLine(p, "-         nobody leads")
		default:
			err = env.PrintLine(p, "%-8d  %s", p.Token, human.Cell(p.Value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
