package keys

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// proposeTimeout is the default of --timeout. A proposer answers within two seconds.
const proposeTimeout = 10 * time.Second

func Propose(env *cli.Env) *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "propose VALUE|-", Short: "Sends a value directly to a proposer, and waits until it is chosen.",
		Args: cli.ExactArgs("VALUE"),
		Long: `It asks the leader, unless --node names a proposer. Exit code 5: that proposer does not lead. A chosen
value has no effect if its key was used or burnt before, or if users are enabled: see paxosctl
outcome, or use send.`,
		Example: "  paxosctl propose directly",
	}
	cmd.Flags().StringVar(&key, "key", "", "idempotency key: the same key is applied once")
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		value, err := readValue(cmd.Context(), env, args[0])
		if err != nil {
			return err
		}
		if !utf8.ValidString(value) || !utf8.ValidString(key) {
			return exit.Usagef("values and keys must be UTF-8 text")
		}
		env.Timeout = cmp.Or(env.Timeout, proposeTimeout)
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			address, err := proposerAddress(ctx, env, p)
			if err != nil {
				return err
			}
			placed, err := propose(ctx, p, address, proposal{Value: value, Key: key})
			if err != nil {
				return err
			}
			env.RecordChange("the value is chosen, in slot %d", placed.Slot)
			return env.Print(placed, func(row func(...any)) {
				row("STATUS", "SLOT", "POSITION")
				row("chosen", placed.Slot, placed.Position)
			})
		})
	}
	return cmd
}

// proposerAddress returns the address of --node, or else of the leader.
func proposerAddress(ctx context.Context, env *cli.Env, p *cli.Cluster) (string, error) {
	if p.NodeAddress != "" {
		return p.NodeAddress, nil
	}
	proposers, err := env.AddressesOf(ctx, p, paxos.ProposerRole)
	if err != nil {
		return "", err
	}
	leader, err := p.Nodes.LeaderAmong(ctx, proposers)
	if httpcall.IsCertificateRefused(err) {
		return "", err
	} else if err != nil {
		return "", exit.Errorf(exit.Unavailable, "paxosctl explain shows what is missing", "%s", cli.Sentence(err))
	}
	return env.AddressOf(ctx, p, leader.Node)
}

// proposal is the body of POST /propose.
type proposal struct {
	Value string `json:"value"`
	Key   string `json:"key,omitempty"`
}

// propose sends one request, without retries. After an error the outcome is unknown, unless a node refused the request
// or it was never sent.
func propose(ctx context.Context, p *cli.Cluster, address string, v proposal) (paxos.Placed, error) {
	var answer paxos.Proposed
	err := p.Nodes.Post(ctx, address, "/propose", v, &answer)
	if err == nil && len(answer.Placed) == 1 {
		return answer.Placed[0], nil
	}
	err = cmp.Or(err, errors.New("the answer has no slot"))
	sentence, hint := cli.Describe(httpcall.Cause(err))
	code := exit.Unknown
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		code = codeOfRefusal(problem)
	} else if httpcall.IsCertificateRefused(err) {
		code, hint = exit.Denied, cli.RefusedCertificateHint
	} else if errors.Is(err, client.ErrUnavailable) {
		code = exit.Unavailable
	}
	return paxos.Placed{}, (&exit.Error{Code: code, Hint: hint, Err: errors.New(sentence)}).Because(httpcall.Cause(err))
}

// codeOfRefusal returns the exit code for a proposer's error response. A proxy's 503 leaves the outcome unknown.
func codeOfRefusal(p *client.Problem) int {
	switch {
	case p.Kind() == "not-leading", p.Kind() == "disk-full",
		p.Kind() != "" && p.Status == http.StatusServiceUnavailable:
		return exit.Unavailable
	case p.Status == http.StatusUnauthorized, p.Status == http.StatusForbidden:
		return exit.Denied
	case p.Status >= 400 && p.Status < 500:
		return exit.Usage
	}
	return exit.Unknown
}
