package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/silence"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// Slow returns the command slow.
func Slow(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{Use: "slow", Short: "Shows the latest slow requests of all nodes, and where their time went.",
		Long: `The oldest comes first, and times are in milliseconds. TURN is the wait behind other requests, or for a
quota. QUORUM is the wait for the acceptors' disks and links. LEARNER is the time to apply or read the keys.
SENDING is the transfer from and to the caller. The cause "node" is the time outside these steps.`,
		Example: "  paxosctl slow\n  paxosctl slow --limit 100 -o json"}
	limit := cmd.Flags().Int("limit", 20, "how many requests to show")
	cmd.Args = cobra.MatchAll(cli.ExactArgs(), func(*cobra.Command, []string) error {
		if *limit < 1 {
			return exit.Usagef("--limit %d: the minimum is 1", *limit)
		}
		return nil
	})
	env.RemoteFlags(cmd)
	cmd.RunE = env.RunWithCluster(func(ctx context.Context, p *cli.Cluster, _ []string) error {
		list, err := slowRequests(ctx, env, p)
		if err != nil {
			return err
		}
		slices.SortStableFunc(list, func(a, b client.SlowRequest) int { return a.Time.Compare(b.Time) })
		list = list[max(len(list)-*limit, 0):]
		return env.Print(client.SlowRequests{Requests: list}, func(row func(...any)) {
			row("TIME (UTC)", "NODE", "CALLER", "REQUEST", "BYTES",
				"TOOK", "TURN", "QUORUM", "LEARNER", "SENDING", "CAUSE", "ID")
			for _, r := range list {
				row(r.Time.UTC().Format(time.DateTime), r.Node, human.Cell(cmp.Or(r.Caller, r.Address)),
					strings.Join(append([]string{r.API, r.Verb}, r.Keys...), " "), r.Received+r.Sent, r.Took, r.Turn,
					r.Quorum, r.Learner, r.Sending, r.Cause,
					human.Dash(human.OptionalCell(cmp.Or(r.RequestID, r.Traceparent))))
			}
		})
	})
	return cmd
}

// slowRequests asks the nodes that serve users. It warns of each that does not answer, and fails if none does.
func slowRequests(ctx context.Context, env *cli.Env, p *cli.Cluster) ([]client.SlowRequest, error) {
	nodes, err := env.Nodes(ctx, p)
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(t diagnose.Target) bool {
		return t.Role != paxos.ClientRole && t.Role != paxos.LearnerRole || t.Gossip == "left"
	})
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(env.Timeout, 2*p.AnswerTimeout()))
	defer cancel()
	answers, errs := make([]client.SlowRequests, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { answers[i], errs[i] = p.Nodes.SlowRequests(ctx, n.Address) })
	}
	asking.Wait()
	if len(errs) > 0 && !slices.Contains(errs, nil) {
		denied := slices.IndexFunc(errs, func(err error) bool { return errors.Is(err, client.ErrDenied) })
		return nil, silence.Pick(errs[max(denied, 0)], silence.Pick(errs...))
	}
	list := []client.SlowRequest{}
	for i, n := range nodes {
		if list = append(list, answers[i].Requests...); errs[i] != nil {
			env.Warn("the requests at %s are missing: %s", n.ID, cli.Sentence(errs[i]))
		}
	}
	return list, nil
}
