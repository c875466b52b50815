package member

import (
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/plans"
	"paxos/paxos"
)

func Command(env *cli.Env) *cobra.Command {
	return cli.Group(&cobra.Command{
		Use: "member", Short: "Lists, adds, removes and replaces acceptors and learners.",
		Long: `Lists, adds, removes and replaces acceptors and learners while the cluster works. Start a new node with
an empty directory first: it waits to be added. A command ends when the change is complete, and only
then may the disks of those who left be deleted. After a timeout the same command goes on.`,
		Example: "  paxosctl member list\n  paxosctl member add acceptor4 acceptor5\n" +
			"  paxosctl member replace acceptor1=acceptor6",
	}, memberList(env), memberAdd(env), memberRemove(env), memberReplace(env), memberQuorum(env))
}

func memberAdd(env *cli.Env) *cobra.Command {
	return changeCommand(env, &cobra.Command{
		Use: "add NODE...", Short: "Makes acceptors and learners members that run and wait.", Args: cli.NodeArgs,
		Example: "  paxosctl member add acceptor4 acceptor5\n  paxosctl member add learner3",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, id := range cli.NodeIDs(args) {
			if err := c.Add(want, id); err != nil {
				return err
			}
		}
		return nil
	})
}

func memberRemove(env *cli.Env) *cobra.Command {
	return changeCommand(env, &cobra.Command{
		Use: "remove NODE...", Short: "Ends the membership of acceptors and learners, running or not.",
		Args: cli.NodeArgs,
		Long: `Ends the membership of acceptors and learners, running or not. A proposer is in no configuration: it
hands over if it leads, and stands for election no more until it starts again.`,
		Example: "  paxosctl member remove acceptor4 acceptor5\n  paxosctl member remove proposer1",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, id := range cli.NodeIDs(args) {
			if err := c.Remove(want, id); err != nil {
				return err
			}
		}
		return nil
	})
}

func memberReplace(env *cli.Env) *cobra.Command {
	return changeCommand(env, &cobra.Command{
		Use: "replace OLD=NEW|NODE...", Short: "Lets new nodes, or new disks, take the places of members.",
		Args: cli.NodeArgs,
		Long: `Lets new nodes take the places of members. NODE alone takes in the new disk of an acceptor now, without
waiting for --heal-after.`,
		Example: "  paxosctl member replace acceptor1=acceptor4 learner1=learner3\n  paxosctl member replace acceptor2",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, arg := range args {
			old, next, _ := strings.Cut(arg, "=")
			if err := c.Replace(want, paxos.NodeID(old), paxos.NodeID(next), strings.Contains(arg, "=")); err != nil {
				return err
			}
		}
		return nil
	})
}

func memberQuorum(env *cli.Env) *cobra.Command {
	var read, write uint32
	cmd := changeCommand(env, &cobra.Command{
		Use: "quorum", Short: "Sets how many acceptors an election and a read need, and how many a write.",
		Args: cli.ExactArgs(),
		Long: `Sets how many acceptors an election and a linearizable read need, and how many a write. The sum must
exceed the number of acceptors. If one size is given, the other is the least that does; if none is, both
are more than half again. A smaller quorum of one kind makes the other kind larger, and with it the number
of acceptors that a change of members and healing need.`,
		Example: "  paxosctl member quorum --read 4 --write 2\n  paxosctl member quorum",
	}, func(_ *memberChange, want *client.MemberChange, _ []string) error {
		plans.SetQuorums(want, read, write)
		return nil
	})
	cmd.Flags().Uint32Var(&read, "read", 0, "acceptors that an election and a linearizable read need")
	cmd.Flags().Uint32Var(&write, "write", 0, "acceptors that must have a value on their disks")
	return cmd
}
