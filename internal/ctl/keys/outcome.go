package keys

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

func addKeyFlag(cmd *cobra.Command, isKey *bool) {
	cmd.Flags().BoolVar(isKey, "key", false, "treat the argument as a key")
}

// Outcome returns the command outcome.
func Outcome(env *cli.Env) *cobra.Command {
	var isKey bool
	cmd := &cobra.Command{
		Use: "outcome KEY|SESSION/SEQUENCE", Short: "Shows the outcome of a command.",
		Args: cli.ExactArgs("KEY|SESSION/SEQUENCE"),
		Long: `Name the command by its idempotency key, or by the SESSION/SEQUENCE that send prints.

  applied     it took effect; exit code 4 if its condition did not hold
  failed      it changed nothing, and never will (exit code 4)
  burnt       it can no longer be applied
  key-reused  it was not applied, because another command used the key
  partly      in a bundle, the puts without an idempotency key took effect; ask about the others by their keys
  expired     its session is closed, and the outcome is forgotten
  confirmed   it ended long ago, and the outcome is forgotten
  not-seen    this learner has not applied it yet (exit code 3); it may still arrive`,
		Example: "  paxosctl outcome order-4711\n  paxosctl outcome 0123456789abcdef/7",
	}
	addKeyFlag(cmd, &isKey)
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := requestOutcome(env, cmd, args[0], isKey, cli.CommandName.Outcome)
		if err != nil {
			return err
		}
		if err := printOutcome(env, o); err != nil {
			return err
		}
		switch o.Status {
		case "expired":
			return exit.Errorf(exit.NotFound, "look at the keys that it would have changed; paxosctl burn "+
				outcomeArgs(args[0], isKey)+" ensures that the command is not applied later",
				"the session of %s has expired or is not known to %s: the outcome is forgotten", args[0], o.Learner)
		case "failed":
			return exit.Errorf(exit.Conflict, "", "%s changed nothing: %s", args[0], failureDetail(o))
		case "applied":
			if conditionFailed(o) {
				return exit.Errorf(exit.Conflict, "", "the condition of %s did not hold", args[0])
			}
		case "not-seen":
			return exit.Errorf(exit.NotFound,
				"paxosctl burn "+outcomeArgs(args[0], isKey)+" cancels the command if it is not yet applied",
				"%s was not seen at %s yet", args[0], o.Learner)
		}
		return nil
	}
	return cmd
}

func failureDetail(o client.Outcome) string {
	var p client.Problem
	if err := json.Unmarshal(o.Result, &p); err != nil || p.Detail == "" {
		return "it could not be executed"
	}
	return p.Detail
}

// conditionFailed reports whether a write was applied and its condition did not hold.
func conditionFailed(o client.Outcome) bool {
	var result struct {
		Succeeded *bool `json:"succeeded"`
	}
	return json.Unmarshal(o.Result, &result) == nil && result.Succeeded != nil && !*result.Succeeded
}

// outcomeArgs returns the arguments that name the command in a suggested call of paxosctl outcome or burn.
func outcomeArgs(name string, isKey bool) string {
	if isKey {
		return cli.KeyArgs(name)
	}
	return human.Quote(name)
}

// Burn returns the command burn.
func Burn(env *cli.Env) *cobra.Command {
	var isKey bool
	cmd := &cobra.Command{
		Use: "burn KEY|SESSION/SEQUENCE", Short: "Ensures that a command with an unknown outcome is never applied.",
		Args: cli.ExactArgs("KEY|SESSION/SEQUENCE"),
		Long: `Exit code 4: the command could not be burnt, for example because it was already applied. paxosctl
outcome --help explains names and statuses.`,
		Example: "  paxosctl burn order-4711",
	}
	addKeyFlag(cmd, &isKey)
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := requestOutcome(env, cmd, args[0], isKey, cli.CommandName.Burn)
		if err != nil {
			return env.WithOutcomeHint(err, outcomeArgs(args[0], isKey))
		}
		if o.Status == "burnt" {
			env.RecordChange("%s is burnt, and never applies from now on", args[0])
		}
		if err := printOutcome(env, o); err != nil {
			return err
		}
		if o.Status != "burnt" {
			return exit.Errorf(exit.Conflict, "nothing was changed", "%s is not burnt: it is %s", args[0],
				describeStatus(o.Status))
		}
		return nil
	}
	return cmd
}

func describeStatus(status string) string {
	switch status {
	case "confirmed":
		return "confirmed: it was settled long ago, and its outcome is forgotten"
	case "expired":
		return "expired: its session is not open; it can no longer be applied, and any earlier outcome is forgotten"
	}
	return status
}

// requestOutcome calls do, which looks up or burns the named command, and returns the command's outcome.
func requestOutcome(env *cli.Env, cmd *cobra.Command, name string, isKey bool,
	do func(cli.CommandName, context.Context, *cli.Cluster) (client.Outcome, error)) (client.Outcome, error) {
	if name == "" {
		return client.Outcome{}, exit.Usagef("%s: the key is empty", cmd.CommandPath())
	}
	return cli.FromCluster(env, cmd, func(ctx context.Context, p *cli.Cluster) (client.Outcome, error) {
		return do(cli.ParseCommand(name, isKey), ctx, p)
	})
}

func printOutcome(env *cli.Env, o client.Outcome) error {
	return env.Print(o, func(row func(...any)) {
		if o.Revision != 0 {
			row("STATUS", "SLOT", "POSITION", "COMMAND", "LEARNER", "REVISION", "RESULT")
			row(o.Status, o.Slot, o.Position, commandOf(o), human.Dash(o.Learner), o.Revision,
				cli.ShortValue(client.KV{ValueBase64: o.Result}))
			return
		}
		row("STATUS", "SLOT", "POSITION", "COMMAND", "LEARNER")
		if o.Slot == 0 {
			row(o.Status, "-", "-", "-", human.Dash(o.Learner))
			return
		}
		row(o.Status, o.Slot, o.Position, commandOf(o), human.Dash(o.Learner))
	})
}

// commandOf returns the command's name, or "-" for a burnt key.
func commandOf(o client.Outcome) string {
	if o.Sequence == 0 {
		return "-"
	}
	return fmt.Sprintf("%v/%d", o.Session, o.Sequence)
}
