package keys

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// holding is a lock or a leadership.
type holding interface {
	Context() context.Context
	Place() client.Place
}

const untilHeld = "how long to wait (default: no limit)"

func Lock(env *cli.Env) *cobra.Command {
	ttl := ttlFlag(30 * time.Second)
	var owner string
	var try, show bool
	cmd := &cobra.Command{
		Use: "lock NAME [-- COMMAND...]", Short: "Waits for a lock, and holds it while a command runs.",
		Long: `paxosctl exits with COMMAND's exit code. COMMAND's environment has PAXOS_LOCK, PAXOS_TOKEN,
PAXOS_FENCE and PAXOS_LEASE. Without COMMAND, paxosctl prints the token and holds the lock until
interrupted.

If the lock is lost, COMMAND gets SIGTERM, then SIGKILL after 5 s, and the exit code is 4. A paused
COMMAND may outlive its lock, so it should write with --fence or the header If-Fence.

` + killedHelp,
		Example: "  paxosctl lock backup -- ./backup.sh\n  paxosctl lock backup -- sh -c 'paxosctl put --fence \"$PAXOS_FENCE\" backup/last \"$(date)\"'\n" +
			"  paxosctl lock --try backup -- ./backup.sh\n  paxosctl lock --show backup",
		ValidArgsFunction: completeQueue(env, "locks/"),
	}
	cmd.Flags().Var(&ttl, "ttl", "how long the lock outlives a dead holder, at least 1s")
	cmd.Flags().StringVar(&owner, "owner", "", "holder's name that others see (default: host and process)")
	cmd.Flags().BoolVar(&try, "try", false, "do not wait: exit code 4 if it is held")
	cmd.Flags().BoolVar(&show, "show", false, "only show who holds it, and who waits")
	env.StoreFlags(cmd, untilHeld)
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		words, program, err := programOf(cmd, args, "NAME")
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			if show {
				queue, err := p.LockQueue(ctx, words[0])
				return printQueue(env, queue, err)
			}
			take := p.Lock
			if try {
				take = p.TryLock
			}
			l, err := take(ctx, words[0], client.TTL(time.Duration(ttl)), client.Owner(ownerOr(owner)))
			if err != nil {
				return env.WriteError(err)
			}
			environment := append(lockEnvironment(l.Place()), "PAXOS_LOCK="+words[0], "PAXOS_FENCE="+fenceOf(l.Place()))
			return hold(cmd.Context(), env, l, l.Unlock, program, environment)
		})
	}
	return cmd
}

func lockEnvironment(p client.Place) []string {
	return []string{"PAXOS_TOKEN=" + strconv.FormatUint(uint64(p.Token), 10), "PAXOS_LEASE=" + p.Lease.String()}
}

// hold runs program while h is held, or waits for an interrupt, and then releases h.
func hold(ctx context.Context, env *cli.Env, h holding, letGo func(context.Context) error, program,
	environment []string) error {
	lost := h.Context()
	running, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(lost, stop)()
	var ended error
	if len(program) > 0 {
		ended = runProgram(running, env, program, env.In, environment...)
	} else {
		if err := printPlace(env, h.Place()); err != nil {
			ended = err
		} else {
			<-running.Done()
		}
	}
	if lost.Err() != nil {
		sentence := cli.Sentence(context.Cause(lost))
		if errors.Is(context.Cause(lost), client.ErrUnknown) {
			sentence = "its lease could not be renewed in time"
		}
		hint := "any new holder has a higher token, so writes with --fence are safe"
		return (&exit.Error{Code: exit.Conflict, Hint: hint,
			Err: fmt.Errorf("%q was lost: %s", h.Place().Name, sentence)}).Because(context.Cause(lost))
	}
	// Release even after an interrupt, so that the next holder need not wait for the TTL.
	after, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	if err := letGo(after); err != nil {
		sentence := cli.Sentence(err)
		env.Note("%q was not released, and ends with its lease: %s", h.Place().Name, sentence)
		if ended == nil {
			return (&exit.Error{Code: cli.ExitCode(err), Err: errors.New(sentence)}).Because(err)
		}
	}
	return ended
}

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
	ttl := ttlFlag(30 * time.Second)
	var observe, leader bool
	cmd := &cobra.Command{
		Use: "elect NAME [VALUE] [-- COMMAND...]", Short: "Takes part in an election, or watches it.",
		Long: `It waits until it leads, publishes VALUE, and runs COMMAND as paxosctl lock does, with
PAXOS_ELECTION, PAXOS_TOKEN and PAXOS_LEASE. Without COMMAND it leads until interrupted. With
--leader, exit code 3 means that nobody leads.

` + killedHelp,
		Example:           "  paxosctl elect scheduler 10.0.0.7:80 -- ./scheduler\n  paxosctl elect scheduler --leader -o value\n  paxosctl elect scheduler --observe",
		ValidArgsFunction: completeQueue(env, "elections/"),
	}
	cmd.Flags().Var(&ttl, "ttl", "how long leadership outlives a dead leader, at least 1s")
	cmd.Flags().BoolVar(&observe, "observe", false, "show who leads, whenever that changes")
	cmd.Flags().BoolVar(&leader, "leader", false, "show who leads")
	cli.Exclusive(cmd, "observe", "leader")
	env.StoreFlags(cmd, untilHeld, "table", "json", "value")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		names := []string{"NAME", "VALUE"}
		if observe || leader {
			names = names[:1]
		}
		words, program, err := programOf(cmd, args, names...)
		if err != nil {
			return err
		}
		if len(program) > 0 && len(names) == 1 {
			return exit.Usagef("%s: --leader and --observe run no command", cmd.CommandPath())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			e := p.Election(words[0])
			switch {
			case leader:
				place, err := e.Leader(ctx)
				return printLeader(env, place, err)
			case observe:
				return printLeaders(ctx, env, e)
			}
			l, err := e.Campaign(ctx, words[1], client.TTL(time.Duration(ttl)))
			if err != nil {
				return env.WriteError(err)
			}
			return hold(cmd.Context(), env, l, l.Resign, program,
				append(lockEnvironment(l.Place()), "PAXOS_ELECTION="+words[0]))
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
	for p, err := range e.ObserveWithStatus(ctx, outageNotes(ctx, env)) {
		switch {
		case ctx.Err() != nil:
			return nil // how observing ends
		case err != nil:
			return err
		case env.Format == "json":
			err = env.PrintJSON(p, "")
		case env.Format == "value":
			_, err = fmt.Fprintln(env.Out, env.Escape(p.Value))
		case !p.Held:
			_, err = fmt.Fprintln(env.Out, "-         nobody leads")
		default:
			_, err = fmt.Fprintf(env.Out, "%-8d  %s\n", p.Token, human.Cell(p.Value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
