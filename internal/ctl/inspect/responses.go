package inspect

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/page/observe"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

const (
	maxResponses = 1000 // a client service keeps no more
	shownRunes   = 64   // the most runes of a sent value that are shown
)

// response is an outcome that a learner has reported, with a description of the command's value.
type response struct {
	client.Response
	Value string `json:"value,omitempty"`
}

// Responses returns the command "paxosctl responses".
func Responses(env *cli.Env) *cobra.Command {
	var limit int
	cmd := &cobra.Command{
		Use: "responses", Short: "Shows the latest outcomes that learners reported to a client service.",
		Args:    cli.ExactArgs(),
		Long:    `The oldest comes first. VALUE is the beginning of the command, if you may read it and a node has it.`,
		Example: "  paxosctl responses\n  paxosctl responses --node client2 --limit 5",
	}
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of responses, 1 to 1000")
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if limit < 1 || limit > maxResponses {
			return exit.Usagef("--limit %d is not between 1 and %d", limit, maxResponses)
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			got, err := p.Responses(ctx, limit)
			if err != nil {
				return err
			}
			list, err := withValues(ctx, env, p, got.Responses)
			if err != nil {
				return err
			}
			return env.Print(map[string]any{"responses": list}, func(row func(...any)) {
				row("LEARNER", "STATUS", "SLOT", "POSITION", "COMMAND", "VALUE")
				for _, r := range list {
					command := fmt.Sprintf("%v/%d", r.Session, r.Sequence)
					row(r.Learner, r.Status, r.Slot, r.Position, command, human.Dash(r.Value))
				}
			})
		})
	}
	return cmd
}

// withValues adds to each report a description of its command, if one can be found. It first looks for a label, the
// short description that an acceptor makes of a vote. A label describes only the first command of its slot. So if a
// slot has several commands, or no label, withValues looks in the log for a value that was sent to the command's
// position.
func withValues(ctx context.Context, env *cli.Env, p *cli.Cluster, reports []client.Response) ([]response, error) {
	list := make([]response, len(reports))
	if len(reports) == 0 {
		return list, nil
	}
	labeler := &labeler{note: env.Note, cluster: p}
	var slots []paxos.Slot
	for _, r := range reports {
		slots = append(slots, r.Slot)
	}
	labels, applied := labeler.labels(ctx, slots), appliedEvents(ctx, env, p, reports[len(reports)-1].Learner)
	for i, r := range reports {
		event := applied[r.Slot]
		label := labels[voteKey{r.Slot, event.Ballot}]
		if label == "" || event.Count > 1 {
			if sent := describeSentValue(ctx, p, client.Cursor{Slot: r.Slot, Position: r.Position}); sent != "" {
				label = sent
			} else if label != "" {
				label = "(its slot has " + label + ")"
			}
		}
		list[i] = response{r, label}
	}
	return list, nil
}

// appliedEvents returns a learner's latest events of the kind "applied", which name the ballot of each chosen value. It
// returns nil if the learner does not answer.
func appliedEvents(ctx context.Context, env *cli.Env, p *cli.Cluster, id paxos.NodeID) map[paxos.Slot]client.Event {
	ctx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	address, err := env.AddressOf(ctx, p, id)
	if err != nil {
		return nil
	}
	log, err := p.Nodes.Events(ctx, address, nodeclient.Events{Limit: maxResponses, Kinds: []string{"applied"}})
	if err != nil {
		return nil
	}
	events := map[paxos.Slot]client.Event{}
	for _, e := range log.Events {
		events[e.Slot] = e
	}
	return events
}

// describeSentValue describes the value that was sent to a position in the log. It returns "" if there is no such
// value, or if it cannot be read.
func describeSentValue(ctx context.Context, p *cli.Cluster, at client.Cursor) string {
	page, err := p.ReadWith(ctx, at, 1, client.Stale)
	if err != nil || len(page.Values) == 0 || page.Values[0].Slot != at.Slot || page.Values[0].Position != at.Position {
		return ""
	}
	runes := []rune(page.Values[0].Value)
	shown := runes[:min(len(runes), shownRunes)]
	return describeLabel(observe.Label{Verb: "send", Value: []byte(string(shown)), Cut: len(shown) < len(runes)})
}
