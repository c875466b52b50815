package member

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

type memberRow struct {
	Node paxos.NodeID   `json:"node"`
	Role paxos.RoleName `json:"role"`
	// Status is the node's status: "votes", "learns", "joins", "leaves", "waits", "left", "mute" or "silent".
	Status string        `json:"is"`
	Disk   paxos.StoreID `json:"disk,omitzero"`
	Why    string        `json:"why,omitempty"`
}

func memberList(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Shows the members, and the nodes that wait or have left.", Args: cli.ExactArgs(),
		Long: `This is a learner's view, with a row for each disk of an acceptor. paxosctl members shows gossip's
view.`,
		Example: "  paxosctl member list\n  paxosctl member list -o json | jq .configuration",
	}
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		c := &memberChange{Env: env, cluster: p}
		if err := c.discover(ctx); err != nil {
			return err
		}
		config := c.Current.Configuration
		rows := append(diskRows(&c.Current), learnerRows(&c.Current, cli.Examine(ctx, p, c.nodes).Nodes)...)
		if c.Current.Warning != "" {
			env.Note("warning: %s", c.Current.Warning)
		}
		return env.Print(map[string]any{"cluster": c.Current.Cluster, "configuration": config, "members": rows},
			func(row func(...any)) {
				row(diagnose.DescribeConfiguration(config))
				row()
				row("NODE", "ROLE", "IS", "DISK", "WHY")
				for _, r := range rows {
					disk := "-"
					if r.Disk != 0 {
						disk = r.Disk.String()
					}
					row(r.Node, r.Role, r.Status, disk, human.Dash(r.Why))
				}
			})
	})
	return cmd
}

// diskRows returns a row for each acceptor's disk that the configuration lists, or that answers the learner. During a
// change of members, c.Before is the previous configuration, and c.Since is 0 until the new one has begun. c.Has covers
// the new members, and c.Lists the old and the new.
func diskRows(m *client.Membership) (rows []memberRow) {
	c := m.Configuration
	seen := map[paxos.StoreOf]client.SeenDisk{}
	disks := c.ListedDisks()
	for _, d := range m.Disks {
		seen[d.StoreOf], disks = d, paxos.Union(disks, []paxos.StoreOf{d.StoreOf})
	}
	slices.SortStableFunc(disks, func(a, b paxos.StoreOf) int { return cmp.Compare(a.Acceptor, b.Acceptor) })
	for _, disk := range disks {
		d, answers := seen[disk]
		r := memberRow{Node: disk.Acceptor, Role: paxos.AcceptorRole, Disk: disk.Store, Why: d.Why}
		switch {
		case !answers && c.At == 0:
			r.Status = "votes" // while c.At is 0, the log has no configuration, and no disk is asked
		case !answers:
			r.Status, r.Why = "silent", "it is listed, and this disk does not answer"
		case d.Standing == paxos.Mute || d.Standing == paxos.Blank:
			r.Status = "mute"
		case c.Has(disk) && (d.Standing != paxos.Member || c.Since == 0 && !c.Before.Has(disk)):
			r.Status, r.Why = "joins", "it votes when the configuration has begun"
		case c.Has(disk):
			r.Status = "votes"
		case c.Lists(disk):
			r.Status, r.Why = "leaves", "it is needed until the change is complete"
		case d.Standing == paxos.Waiting:
			r.Status = "waits"
		case d.Standing == paxos.Left && c.Complete():
			r.Status, r.Why = "left", "it may be stopped, and this disk deleted"
		default:
			r.Status = "left"
			r.Why = "it is not listed; keep its disk, which may be another cluster's or still be needed"
		}
		rows = append(rows, r)
	}
	return rows
}

// learnerRows returns a row for each learner that is listed or answers. A watermark of "1" means that a learner has
// applied nothing. m.Holders are the learners that have saved a snapshot with the new configuration.
func learnerRows(m *client.Membership, nodes []diagnose.NodeStatus) (rows []memberRow) {
	c := m.Configuration
	states, ids := map[paxos.NodeID]diagnose.NodeStatus{}, c.ListedLearners()
	for _, n := range nodes {
		if n.Role == paxos.LearnerRole && n.Health != nil {
			states[n.ID], ids = n, paxos.Union(ids, []paxos.NodeID{n.ID})
		}
	}
	for _, id := range diagnose.Sorted(ids) {
		r := memberRow{Node: id, Role: paxos.LearnerRole, Status: "learns"}
		switch n, answers := states[id]; {
		case !answers:
			r.Status, r.Why = "silent", "it is listed, and does not answer"
		case !c.ListsLearner(id) && n.Watermark() != "1" && n.ClusterID() != m.Cluster:
			r.Status, r.Why = "left", "its disk belongs to another cluster: keep it"
		case !c.ListsLearner(id) && n.Watermark() != "1":
			r.Status, r.Why = "left", "it may be stopped, and its disk deleted"
		case !c.ListsLearner(id):
			r.Status, r.Why = "waits", "new: paxosctl member add "+string(id)
		case !slices.Contains(c.Learners, id):
			r.Status, r.Why = "leaves", "it is needed until the change is complete"
		case n.Field("fetched_percent") != "":
			r.Why = fmt.Sprintf("fetches a snapshot: %s %%", n.Field("fetched_percent"))
		case !c.Complete() && c.Since != 0 && !slices.Contains(m.Holders, id):
			r.Why = "saves the state"
		default:
			r.Why = n.Health.Why
		}
		rows = append(rows, r)
	}
	return rows
}
