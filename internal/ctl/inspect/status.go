package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

func Status(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Shows the health and state of every node, and the leader.", Args: cli.ExactArgs(),
		Long: `Every slot below a node's watermark is chosen, and at learners and clients also applied. Exit code
5: no proposer leads, no quorum has room, or no learner or client service is ready.`,
		Example: "  paxosctl status\n  paxosctl status -o json | jq -r .leader",
	}
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		list, err := env.Nodes(ctx, p)
		if err != nil {
			return err
		}
		st := examineSettled(ctx, p, list)
		if err := cli.CheckProxy(st, false); err != nil {
			return err
		}
		if err := printStatus(env, st); err != nil {
			return err
		}
		return checkUsable(env, st)
	})
	return cmd
}

// settleLimit is how long nodes may take to notice that others have stopped, or are reachable again.
const settleLimit = 2 * time.Second

// examineSettled asks all nodes for their health. While their answers contradict each other, it retries for
// settleLimit, rather than blame the network.
func examineSettled(ctx context.Context, p *cli.Cluster, list []diagnose.Target) diagnose.Status {
	examine := func(nodes []diagnose.Target) diagnose.Status { return cli.Examine(ctx, p, nodes) }
	for end := time.Now().Add(settleLimit); ; {
		st := diagnose.ExamineCurrent(list, examine)
		if !isUnsettled(st) || time.Now().After(end) || !sleep.For(ctx, settleLimit/20) {
			return st
		}
	}
}

// isUnsettled reports whether an outage may just have begun or ended. In the first case a proposer still leads, though
// too few acceptors are in its reach, or a client service names a leader that is silent. In the second all nodes answer
// and a proposer leads, but no client service serves.
func isUnsettled(st diagnose.Status) bool {
	i := slices.IndexFunc(st.Nodes, func(n diagnose.NodeStatus) bool { return n.ID == st.Leader && n.Health != nil })
	if i < 0 {
		return slices.Contains(st.Silent(paxos.ProposerRole), st.Service(nil).Leader)
	}
	leader, inReach, isAnyLost := st.Nodes[i], 0, false
	for _, n := range st.Nodes {
		switch {
		case n.Role != paxos.AcceptorRole:
		case n.Health == nil || slices.Contains(leader.Health.CutFrom, n.ID):
			isAnyLost = true
		default:
			inReach++
		}
	}
	return isAnyLost && inReach < leader.RoleState().Needed || len(st.Silent("")) == 0 && st.Service(nil).Refused
}

// checkUsable returns an error with a remedy if the cluster cannot serve requests. If st lists no client service at
// all, their absence is not an error.
func checkUsable(env *cli.Env, st diagnose.Status) error {
	learnerReady := slices.ContainsFunc(st.Nodes, func(n diagnose.NodeStatus) bool {
		return n.Role == paxos.LearnerRole && n.Health != nil && n.Health.Fit()
	})
	hasClientService := !slices.ContainsFunc(st.Nodes,
		func(n diagnose.NodeStatus) bool { return n.Role == paxos.ClientRole }) ||
		slices.ContainsFunc(st.Nodes,
			func(n diagnose.NodeStatus) bool { return n.Role == paxos.ClientRole && n.Health != nil })
	const noLearner = "no learner is ready: nothing can be read, and writes cannot be confirmed"
	const noLeader = "no proposer leads: nothing can be sent"
	const quorum = "a quorum of acceptors and one proposer are needed; "
	var platform diagnose.Platform
	if env.Cluster != nil {
		platform = platformOf(env.Cluster)
	}
	service := st.Service(platform.Endpoints)
	switch startAll := env.Platform().StartCommand(st.Silent("")); {
	case service.Leader != "" && st.HasUnexplainedSilence(platform.State):
		// A client service reaches a leader, so the silent nodes may be hidden only from paxosctl.
	case st.Leader == "" && !learnerReady:
		return exit.Errorf(exit.Unavailable, quorum+cmp.Or(startAll, startLearner), "%s; %s", noLeader, noLearner)
	case st.Leader == "":
		return exit.Errorf(exit.Unavailable, quorum+cmp.Or(startAll, "paxosctl explain shows what is missing"),
			"%s", noLeader)
	case !learnerReady && len(st.Silent(paxos.LearnerRole)) == 0:
		// The learners may be waiting for acceptors whose failure the leader has not noticed yet.
		return exit.Errorf(exit.Unavailable, cmp.Or(startAll, "the table shows what the learners wait for"),
			"%s", noLearner)
	case !learnerReady:
		return exit.Errorf(exit.Unavailable, cmp.Or(startAll, startLearner), "%s", noLearner)
	case !hasClientService:
		return exit.Errorf(exit.Unavailable, cmp.Or(env.Platform().StartCommand(st.Silent(paxos.ClientRole)),
			"start a client service"), "no client service answers: nothing can be written or read")
	case service.Refused:
		return exit.Errorf(exit.Unavailable, cmp.Or(startAll, "paxosctl explain"), "%s", service.Sentence())
	}
	if why := st.FullState(); why != "" {
		return exit.Errorf(exit.Unavailable, why, "%s", diagnose.FullStateSentence)
	}
	if full, hint := st.FullDisks(); st.LacksRoom() {
		return exit.Errorf(exit.Unavailable, hint, "%s", diagnose.DescribeFull(full))
	}
	return nil
}

const startLearner = "start a learner; paxosctl members lists the nodes"

func printStatus(env *cli.Env, st diagnose.Status) error {
	return env.Print(st, func(row func(...any)) {
		row("NODE", "ADDRESS", "GOSSIP", "HEALTH", "WATERMARK", "VERSION", "STATE")
		for _, n := range st.Nodes {
			if n.Health == nil {
				row(n.ID, n.Address, human.Dash(n.Gossip), "silent", "-", "-", n.Problem)
				continue
			}
			health, summary := n.Health.Status, n.Summary()
			if l := n.Health.Limits; l != nil && l.DiskBytes > 0 {
				summary += "; " + human.Bytes(l.DiskUsedBytes) + " of " + human.Bytes(l.DiskBytes) + " on disk, " +
					human.Bytes(l.UsedBytes) + " of " + human.Bytes(l.StateBytes) + " in memory"
			}
			if room := n.Disk(); n.Full(st) || room != nil && room.Full { // also for a learner's disk
				health, summary = "full", "its disk is full; "+summary
			}
			row(n.ID, n.Address, human.Dash(n.Gossip), health, n.Watermark(),
				human.Dash(shortVersion(n.Health.Version)), summary)
		}
	})
}

// shortVersion returns "v1.2.0" for "v1.2.0 0b28590d8281", and the commit for "(devel) 0b28590d8281".
func shortVersion(version string) string {
	name, commit, _ := strings.Cut(version, " ")
	if commit != "" && (name == "(devel)" || strings.HasPrefix(name, "v0.0.0-")) {
		return commit
	}
	return name
}

func Leader(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "leader", Short: "Shows which proposer leads.", Args: cli.ExactArgs(),
		Long: `Every slot below CHOSEN BELOW is chosen; that slot itself may still be free. ACCEPTORS answer the
leader, and NEEDED of them are a quorum. Exit code 5: no proposer leads, so nothing can be written.`,
		Example: "  paxosctl leader\n  curl -s -X POST $(paxosctl leader -o json | jq -r .address)/propose -d '{\"value\":\"x\"}'",
	}
	env.ProposersFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		lookupCtx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		list, err := env.AddressesOf(lookupCtx, p, paxos.ProposerRole)
		cancel()
		if err != nil {
			return err
		}
		l, err := p.Nodes.LeaderAmong(ctx, list)
		if err != nil && l.Node != "" {
			hint := "one may be elected any moment; paxosctl status shows more"
			if l.Answering < l.Needed {
				hint = "start acceptors; paxosctl status lists the nodes"
			}
			return exit.Errorf(exit.Unavailable, hint, "%s", cli.Sentence(err))
		}
		if err != nil {
			return err
		}
		return env.Print(l, func(row func(...any)) {
			row("LEADER", "ADDRESS", "BALLOT", "CHOSEN BELOW", "ACCEPTORS", "NEEDED")
			row(l.Leader, human.Dash(l.Address), l.Ballot, l.Chosen, l.Answering, l.Needed)
		})
	})
	return cmd
}

func Members(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "members", Short: "Shows the nodes as gossip sees them: alive, suspect, dead or left.",
		Args:    cli.ExactArgs(),
		Long:    `Gossip does not decide who votes: see paxosctl member list.`,
		Example: "  paxosctl members\n  paxosctl members -o json | jq -r '.members[] | select(.role == \"learner\") | .rest'",
	}
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		m, err := env.GossipMembers(ctx, p)
		if err != nil {
			return err
		}
		return env.Print(m, func(row func(...any)) {
			row("NODE", "ROLE", "ADDRESS", "GOSSIP", "STATE", "STARTED", "ALSO AT")
			for _, n := range m.Members {
				row(n.ID, n.Role, n.REST, n.Gossip, n.State, time.UnixMilli(int64(n.Started)).Format(time.DateTime),
					human.Dash(strings.Join(n.Others, ",")))
			}
		})
	})
	return cmd
}
