package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

func Explain(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "explain", Short: "Explains why the cluster can or cannot write and read.", Args: cli.ExactArgs(),
		Long: `It shows the quorum, the leader, each node's state, how the proposers see the acceptors, and the
commands that would restore service. Exit code 5: writes are not possible, --timeout is too short to
tell, or Kubernetes' API server is unreachable. Exit code 2: that server denies access to the nodes.`,
		Example: "  paxosctl explain\n  paxosctl explain -o json | jq -r .writes.sentence\n  paxosctl explain --context kind-paxos",
	}
	canStop := cmd.Flags().StringSlice("can-stop", nil,
		"say in one line whether these machines or acceptors can stop; exit with 5 if not")
	env.ProposersFlag(cmd)
	env.AcceptorsFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		lookupCtx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
		list, err := env.Nodes(lookupCtx, p)
		cancel()
		if err != nil {
			return err
		}
		st := examineSettled(ctx, p, list)
		if err := cli.CheckProxy(st, true); err != nil {
			return err
		}
		e := diagnose.Explain(st, platformOf(p))
		if err := checkHadTime(ctx, env, p, st, e); err != nil {
			return err
		}
		for i, r := range e.Remedies {
			e.Remedies[i].Command = env.AddClusterFlags(r.Command)
		}
		asksCanStop := cmd.Flags().Changed("can-stop")
		if asksCanStop && !env.IsJSON() {
			return answerCanStop(env, e, *canStop)
		}
		if e.NeedsUsage() {
			e.Usage = usageOf(ctx, p, e.IsFull())
		}
		if err := env.Print(e, e.Rows); err != nil {
			return err
		}
		if asksCanStop {
			return checkCanStop(e, *canStop)
		}
		if !e.Writes.Possible {
			return exit.Errorf(exit.Unavailable, e.FirstCommand(), "writes: %s", e.Writes.Sentence)
		}
		return nil
	})
	return cmd
}

// checkHadTime returns an error if a negative verdict may only be due to a short --timeout.
func checkHadTime(ctx context.Context, env *cli.Env, p *cli.Cluster, st diagnose.Status, e diagnose.Explanation) error {
	if ctx.Err() == nil || env.Timeout >= p.AnswerTimeout() || len(st.Silent("")) == 0 ||
		e.Writes.Possible && e.Reads.Possible {
		return nil
	}
	return exit.Errorf(exit.Unavailable, "", "not known: %s did not answer within --timeout; give it %v or more",
		human.Count(len(st.Silent("")), "node"), p.AnswerTimeout())
}

// usageOf returns the quotas and, for a full store, the largest prefixes. It leaves out what the caller may not read.
func usageOf(ctx context.Context, p *cli.Cluster, isFull bool) (u diagnose.Usage) {
	const largest = 3
	ctx, cancel := context.WithTimeout(ctx, 2*p.AnswerTimeout())
	defer cancel()
	quotas, _ := p.Quotas(ctx, client.Stale)
	if u.Quotas = quotas.Quotas; isFull {
		u.Report, _ = p.Usage(ctx, "", largest, client.Stale)
	}
	return u
}

// answerCanStop prints one line if the named acceptors or machines can stop. Otherwise it returns the reason.
func answerCanStop(env *cli.Env, e diagnose.Explanation, names []string) error {
	if err := checkCanStop(e, names); err != nil {
		return err
	}
	_, err := fmt.Fprintf(env.Out, "yes: a quorum is left without %s\n", strings.Join(names, " and "))
	return err
}

// checkCanStop returns an error if writes fail, or if stopping the named acceptors or machines would leave no quorum or
// no working node of a role, or keep the log from being truncated. A refusal has its advice in its message, because a
// hint would be a second line.
func checkCanStop(e diagnose.Explanation, names []string) error {
	if len(names) == 0 {
		return exit.Usagef("--can-stop needs the name of a machine or an acceptor")
	}
	if !e.Writes.Possible {
		return exit.Errorf(exit.Unavailable, "", "no: writes fail already: %s; paxosctl explain says what helps",
			strings.TrimPrefix(e.Writes.Sentence, "NO: "))
	}
	voting := map[paxos.NodeID]bool{}
	for _, name := range names {
		id := paxos.NodeID(name)
		if !slices.Contains(e.Quorum.Configured, id) {
			id = paxos.NodeOf(name, paxos.AcceptorRole)
		}
		if !slices.Contains(e.Quorum.Configured, id) {
			return exit.Usagef("--can-stop: %q is unknown; the acceptors are %s", name, human.List(e.Quorum.Configured))
		}
		if e.CountsOn(id) {
			voting[id] = true
		}
	}
	if len(voting) > e.Quorum.Tolerated {
		return exit.Errorf(exit.Unavailable, "",
			"no: the quorum needs %s; stop one at a time, and only while the others vote", strings.Join(names, " or "))
	}
	if role := e.RoleOnlyOn(names); role != "" {
		return exit.Errorf(exit.Unavailable, "",
			"no: only %s has a working %s; paxosctl explain says why", strings.Join(names, " or "), role)
	}
	if full := e.BlockingLearners(names); len(full) > len(e.BlockingLearners(nil)) {
		return exit.Errorf(exit.Unavailable, "",
			"no: the log cannot be truncated without the snapshots of %s; make room on the disk of %s first",
			strings.Join(names, " or "), human.List(full))
	}
	return nil
}

// platformOf returns what a diagnosis needs to know about the cluster's platform and endpoints.
func platformOf(p *cli.Cluster) diagnose.Platform {
	platform := p.Remedies()
	platform.Endpoints = p.Endpoints
	return platform
}
