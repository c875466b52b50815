package keys

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
)

const namesOfCommands = "A command is named by its idempotency key, or as SESSION/SEQUENCE, which send shows: 16 hexadecimal\n" +
	"digits and a number. With --key it is a key even if it looks like that."

const statuses = "  applied     it took effect, in the slot that is shown; exit code 4 if its condition did not hold\n" +
	"  failed      it changed nothing, and never will; the result says why (exit code 4)\n" +
	"  burnt       it never applies from now on\n" +
	"  key-reused  the key was used for something else before: this one was not applied\n" +
	"  partly      of puts that share the name, those without a key took effect: ask for others under their keys\n" +
	"  expired     its session is not open: whether it applied was forgotten; after a burn it never does from now on\n" +
	"  confirmed   settled long ago; whether it applied was forgotten\n" +
	"  not-seen    not applied at that learner yet"

// keyFlag adds --key, which says that the argument is a key.
func keyFlag(cmd *cobra.Command, isKey *bool) {
	cmd.Flags().BoolVar(isKey, "key", false, "the argument is a key, even if it looks like SESSION/SEQUENCE")
}

func Outcome(env *cli.Env) *cobra.Command {
	var isKey bool
	cmd := &cobra.Command{
		Use: "outcome KEY|SESSION/SEQUENCE", Short: "Tells what became of a command.",
		Args: cli.ExactArgs("KEY|SESSION/SEQUENCE"),
		Long: "Tells what became of a command, and of one that was applied what it gave (all of it with -o json):\n\n" + statuses + "\n\nNot seen (exit code 3) is not never: a copy may still be on its way; burn makes sure.\n\n" +
			namesOfCommands,
		Example: "  paxosctl outcome order-4711\n  paxosctl outcome 0123456789abcdef/7",
	}
	keyFlag(cmd, &isKey)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := askOutcome(env, cmd, args[0], isKey, cli.CommandName.Outcome)
		if err != nil {
			return err
		}
		if err := printOutcome(env, o); err != nil {
			return err
		}
		switch o.Status {
		case "expired":
			return exit.Errorf(exit.NotFound, "look at the keys that it would have changed; paxosctl burn "+
				hintArgs(args[0], isKey)+" makes sure that it does not apply later",
				"the session of %s is not open at %s (any more): whether it was applied is forgotten", args[0], o.Learner)
		case "failed":
			return exit.Errorf(exit.Conflict, "", "%s changed nothing: %s", args[0], failureDetail(o))
		case "applied":
			if conditionFailed(o) {
				return exit.Errorf(exit.Conflict, "", "the condition of %s did not hold", args[0])
			}
		case "not-seen":
			return exit.Errorf(exit.NotFound, "paxosctl burn "+hintArgs(args[0], isKey)+" makes sure that it never is",
				"%s was not seen at %s yet", args[0], o.Learner)
		}
		return nil
	}
	return cmd
}

// failureDetail is what the result of a command that failed says.
func failureDetail(o client.Outcome) string {
	var p client.Problem
	if err := json.Unmarshal(o.Result, &p); err != nil || p.Detail == "" {
		return "it could not do what it says"
	}
	return p.Detail
}

// conditionFailed reports whether a write took its place and did not do what
// it would have done had its condition held.
func conditionFailed(o client.Outcome) bool {
	var result struct {
		Succeeded *bool `json:"succeeded"`
	}
	return json.Unmarshal(o.Result, &result) == nil && result.Succeeded != nil && !*result.Succeeded
}

// hintArgs is what was given, for a hint.
func hintArgs(name string, isKey bool) string {
	if isKey {
		return cli.KeyArgs(name)
	}
	return human.Quote(name)
}

func Burn(env *cli.Env) *cobra.Command {
	var isKey bool
	cmd := &cobra.Command{
		Use: "burn KEY|SESSION/SEQUENCE", Short: "Makes sure that a command never applies from now on.",
		Args: cli.ExactArgs("KEY|SESSION/SEQUENCE"),
		Long: "Makes sure, through the log, that a command whose outcome is unknown never applies from now on. If it was\n" +
			"applied before, nothing is changed, and the exit code is 4; so it is for every other status than burnt:\n\n" +
			statuses + "\n\n" + namesOfCommands,
		Example: "  paxosctl burn order-4711",
	}
	keyFlag(cmd, &isKey)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := askOutcome(env, cmd, args[0], isKey, cli.CommandName.Burn)
		if err != nil {
			return env.WithOutcomeHint(err, hintArgs(args[0], isKey))
		}
		if o.Status == "burnt" {
			env.Changed("%s is burnt, and never applies from now on", args[0])
		}
		if err := printOutcome(env, o); err != nil {
			return err
		}
		if o.Status != "burnt" {
			return exit.Errorf(exit.Conflict, "nothing was changed", "%s is not burnt: it is %s", args[0],
				meaningOf(o.Status))
		}
		return nil
	}
	return cmd
}

// meaningOf adds a word to statuses that need one.
func meaningOf(status string) string {
	switch status {
	case "confirmed":
		return "confirmed, which means settled long ago; whether it applied was forgotten"
	case "expired":
		return "expired: its session is not open; whether it applied before was forgotten, from now on it never does"
	}
	return status
}

func askOutcome(env *cli.Env, cmd *cobra.Command, name string, isKey bool,
	do func(cli.CommandName, context.Context, *cli.Cluster) (client.Outcome, error)) (client.Outcome, error) {
	if name == "" {
		return client.Outcome{}, exit.Usagef("%s: an empty key names no command", cmd.CommandPath())
	}
	ctx, p, leave, err := env.Connect(cmd)
	if err != nil {
		return client.Outcome{}, err
	}
	defer leave()
	o, err := do(cli.ParseCommand(name, isKey), ctx, p)
	return o, err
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

// commandOf is the command's name; what burns a key is nobody's command.
func commandOf(o client.Outcome) string {
	if o.Sequence == 0 {
		return "-"
	}
	return fmt.Sprintf("%v/%d", o.Session, o.Sequence)
}
