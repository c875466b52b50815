package local

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
)

// localCut returns the command that simulates a network partition, called a cut.
func localCut(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "cut NODE...", Short: "Cuts nodes off from the others, for a time.",
		Long: `NODE may be "leader". The nodes on both sides drop their protocol messages to each other. Gossip and
HTTP requests still pass, so you can watch both sides, and a client service reaches every learner.`,
		Example: "  paxosctl local cut leader acceptor1\n" +
			"  paxosctl local cut leader --from acceptor1,acceptor2 --for 30s",
		Args: cli.NodeArgs, ValidArgsFunction: dir.CompleteNodes(true),
	}
	from := cmd.Flags().StringSlice("from", nil, "the nodes on the other side (default: all others)")
	duration := cmd.Flags().Duration("for", 5*time.Minute, "when the cut heals by itself")
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *duration <= 0 {
			return exit.Usagef("--for %v is not positive", *duration)
		}
		c, ids, err := resolveNodes(dir, cmd, nodeAction{acceptsLeader: true, allowsSingleNode: true}, args)
		if err != nil {
			return err
		}
		cut := local.Fault{Kind: local.Cut, Nodes: ids}
		if len(*from) > 0 {
			_, cut.From, err = resolveNodes(dir, cmd, nodeAction{acceptsLeader: true, allowsSingleNode: true}, *from)
			if err != nil {
				return err
			}
		}
		cut.Until = time.Now().Add(*duration)
		if cut, err = (&local.Faults{Dir: c.Dir()}).Inject(cmd.Context(), cut); errors.Is(err, local.ErrBadFault) {
			return exit.Usagef("%w", err)
		} else if err != nil {
			return err
		}
		dir.Note("the cut heals in %v, or with %s", *duration, dir.LocalCommand("heal", nil))
		return dir.Print(cut, func(row func(...any)) {
			row("CUT OFF", "FROM")
			row(human.List(cut.Nodes), human.List(cut.From))
		})
	}
	return cmd
}

func localHeal(dir *cli.LocalDir) *cobra.Command {
	cmd := &cobra.Command{
		Use: "heal", Short: "Ends all cuts, and the faults of the web page and of scenes.", Args: cli.ExactArgs(),
		Example: "  paxosctl local heal",
	}
	dir.DataFlag(cmd)
	dir.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := dir.RequireCluster()
		if err != nil {
			return err
		}
		healed, err := (&local.Faults{Dir: c.Dir()}).Heal(cmd.Context(), func(local.Fault) bool { return true })
		if err != nil {
			return err
		}
		dir.Note("%s ended", human.Count(len(healed), "fault"))
		return dir.Print(append([]local.Fault{}, healed...), func(func(...any)) {})
	}
	return cmd
}
