package ctl

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/paxos"
)

func (a *app) member() *cobra.Command {
	return group(&cobra.Command{
		Use: "member", Short: "Lists, adds, removes and replaces acceptors and learners.",
		Long: `Lists, adds, removes and replaces acceptors and learners while the cluster works. Start a new node with
an empty directory first: it waits to be added. A command ends when the change is complete, and only
then may the disks of those who left be deleted. After a timeout the same command goes on.`,
		Example: "  paxosctl member list\n  paxosctl member add acceptor4 acceptor5\n" +
			"  paxosctl member replace acceptor1=acceptor6",
	}, a.memberList(), a.memberAdd(), a.memberRemove(), a.memberReplace(), a.memberQuorum())
}

func (a *app) memberAdd() *cobra.Command {
	return a.changeCommand(&cobra.Command{
		Use: "add NODE...", Short: "Makes acceptors and learners members that run and wait.", Args: someNodes,
		Example: "  paxosctl member add acceptor4 acceptor5\n  paxosctl member add learner3",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, id := range idsIn(args) {
			if err := c.add(want, id); err != nil {
				return err
			}
		}
		return nil
	})
}

func (a *app) memberRemove() *cobra.Command {
	return a.changeCommand(&cobra.Command{
		Use: "remove NODE...", Short: "Ends the membership of acceptors and learners, running or not.", Args: someNodes,
		Long: `Ends the membership of acceptors and learners, running or not. A proposer is in no configuration: it
hands over if it leads, and stands for election no more until it starts again.`,
		Example: "  paxosctl member remove acceptor4 acceptor5\n  paxosctl member remove proposer1",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, id := range idsIn(args) {
			if err := c.remove(want, id); err != nil {
				return err
			}
		}
		return nil
	})
}

func (a *app) memberReplace() *cobra.Command {
	return a.changeCommand(&cobra.Command{
		Use: "replace OLD=NEW|NODE...", Short: "Lets new nodes, or new disks, take the places of members.",
		Args: someNodes,
		Long: `Lets new nodes take the places of members. NODE alone takes in the new disk of an acceptor now, without
waiting for --heal-after.`,
		Example: "  paxosctl member replace acceptor1=acceptor4 learner1=learner3\n  paxosctl member replace acceptor2",
	}, func(c *memberChange, want *client.MemberChange, args []string) error {
		for _, arg := range args {
			old, next, _ := strings.Cut(arg, "=")
			if err := c.replace(want, paxos.NodeID(old), paxos.NodeID(next), strings.Contains(arg, "=")); err != nil {
				return err
			}
		}
		return nil
	})
}

func (a *app) memberQuorum() *cobra.Command {
	var read, write uint32
	cmd := a.changeCommand(&cobra.Command{
		Use: "quorum", Short: "Sets how many acceptors an election and a read need, and how many a write.",
		Args: exactly(),
		Long: `Sets how many acceptors an election and a linearizable read need, and how many a write. The sum must
exceed the number of acceptors. If one size is given, the other is the least that does; if none is, both
are more than half again. A smaller quorum of one kind makes the other kind larger, and with it the number
of acceptors that a change of members and healing need.`,
		Example: "  paxosctl member quorum --read 4 --write 2\n  paxosctl member quorum",
	}, func(_ *memberChange, want *client.MemberChange, _ []string) error {
		want.Read, want.Write = read, write
		switch all := uint32(len(want.Acceptors)); {
		case read == 0 && write > 0 && write <= all:
			want.Read = all + 1 - write
		case write == 0 && read > 0 && read <= all:
			want.Write = all + 1 - read
		}
		return nil
	})
	cmd.Flags().Uint32Var(&read, "read", 0, "acceptors that an election and a linearizable read need")
	cmd.Flags().Uint32Var(&write, "write", 0, "acceptors that must have a value on their disks")
	return cmd
}

// roleOf gives the role of a node that is a member or that anybody knows, "" for none.
func (c *memberChange) roleOf(id paxos.NodeID) paxos.RoleName {
	switch now := c.now.Configuration; {
	case now.ListsAcceptor(id):
		return paxos.AcceptorRole
	case now.ListsLearner(id):
		return paxos.LearnerRole
	}
	if i := slices.IndexFunc(c.known, func(t target) bool { return t.ID == id }); i >= 0 {
		return c.known[i].Role
	}
	return ""
}

func (c *memberChange) unknown(id paxos.NodeID) error {
	if err := paxos.CheckNodeID(id); err != nil {
		return usage("%w", err)
	}
	hint := "start it with a new data directory; paxosctl member list shows who is there"
	if c.place.local != nil {
		hint = c.localHint("add", []paxos.NodeID{id}) + " starts it; paxosctl member list shows who is there"
	}
	return failed(ExitNotFound, "nothing was changed; "+hint, "%s is no member, and no node of that name runs", id)
}

func (c *memberChange) add(want *client.MemberChange, id paxos.NodeID) error {
	switch role := c.roleOf(id); role {
	case paxos.AcceptorRole:
		want.Acceptors = paxos.Union(want.Acceptors, []paxos.NodeID{id})
	case paxos.LearnerRole:
		want.Learners = paxos.Union(want.Learners, []paxos.NodeID{id})
	case "":
		return c.unknown(id)
	default:
		return usage("%s is a %s, and takes part from each start: only acceptors and learners are added", id, role)
	}
	return nil
}

func (c *memberChange) remove(want *client.MemberChange, id paxos.NodeID) error {
	is := func(other paxos.NodeID) bool { return other == id }
	switch c.roleOf(id) {
	case paxos.ProposerRole:
		c.retire = append(c.retire, c.known[slices.IndexFunc(c.known, func(t target) bool { return t.ID == id })])
	case paxos.ClientRole:
		return usage("%s is a client service, which keeps nothing: stop it", id)
	case "":
		return failed(ExitNotFound, "nothing was changed; paxosctl member list shows who is there",
			"%s is no member, and no node of that name runs", id)
	}
	want.Acceptors, want.Learners = slices.DeleteFunc(want.Acceptors, is), slices.DeleteFunc(want.Learners, is)
	return nil
}

// replace lets next take the place of old. Without another node, the new disk of old does.
func (c *memberChange) replace(want *client.MemberChange, old, next paxos.NodeID, other bool) error {
	role := c.roleOf(old)
	if !other || old == next {
		if !slices.Contains(want.Acceptors, old) {
			return usage("%s is no acceptor of the cluster: only those have a disk to replace; say OLD=NEW", old)
		}
		if c.waits(old) || !c.answers(paxos.StoreOf{Acceptor: old,
			Store: paxos.StoreIn(c.now.Configuration.Disks, old)}) {
			want.Renew = paxos.Union(want.Renew, []paxos.NodeID{old})
		}
		return nil
	}
	isMember := func(id paxos.NodeID) bool { return slices.Contains(slices.Concat(want.Acceptors, want.Learners), id) }
	switch nextRole := c.roleOf(next); {
	case nextRole == "":
		return c.unknown(next)
	case !isMember(old) && isMember(next):
		c.note("%s is no member, and %s is one already", old, next) // done before, or a typing error
		return nil
	case isMember(next):
		return failed(ExitConflict, "nothing was changed; if it is to leave all the same: paxosctl member remove "+
			string(old), "%s is a member already, and cannot take the place of %s", next, old)
	case !isMember(old):
		return failed(ExitNotFound, "nothing was changed; paxosctl member list shows who is there", "%s is no member",
			old)
	case role != nextRole:
		return usage("%s is of the role %s, and %s of the role %s", old, role, next, nextRole)
	}
	if err := c.add(want, next); err != nil {
		return err
	}
	return c.remove(want, old)
}
