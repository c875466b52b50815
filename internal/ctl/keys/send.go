package keys

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
)

// MaxInput limits standard input. A service's limit on a value is lower.
const MaxInput = 8 << 20

func Send(env *cli.Env) *cobra.Command {
	var key string
	var noWait bool
	cmd := &cobra.Command{
		Use: "send VALUE|-", Short: "Sends a value and waits until it is chosen and applied.",
		Args: cli.ExactArgs("VALUE"),
		Long: `VALUE is UTF-8 text; - reads standard input. With --key, the value is applied only once, however
often you send it.`,
		Example: "  paxosctl send teste123\n  paxosctl send --key order-4711 'two apples'\n  printf 'a\\nb' | paxosctl send -\n  paxosctl send --no-wait later -o json",
	}
	cmd.Flags().StringVar(&key, "key", "", "idempotency key: the same key is applied once")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "do not wait for the outcome; ask for it with paxosctl outcome")
	env.NodeFlag(cmd)
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		value, err := readValue(cmd.Context(), env, args[0])
		if err != nil {
			return err
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		var opts []client.SendOption
		if key != "" {
			opts = append(opts, client.Key(key))
		}
		if noWait {
			opts = append(opts, client.NoWait())
		}
		ctx, cancel := env.CommandContext(cmd)
		defer cancel()
		sent, err := p.Send(ctx, value, opts...)
		if err != nil {
			name := ""
			if key != "" {
				name = cli.KeyArgs(key)
			}
			return env.WithOutcomeHint(err, name)
		}
		env.RecordChange("the value is applied, in slot %d", sent.Slot)
		if sent.Status == "pending" {
			env.RecordChange("the value was submitted, and paxosctl outcome %v/%d shows its outcome", sent.Session,
				sent.Sequence)
		}
		return printSent(env, sent)
	}
	return cmd
}

func readValue(ctx context.Context, env *cli.Env, arg string) (string, error) {
	if arg != "-" {
		return arg, nil
	}
	text, err := io.ReadAll(io.LimitReader(cli.Interruptible(ctx, env.In), MaxInput+1))
	if err != nil {
		return "", fmt.Errorf("standard input: %w", err)
	}
	if len(text) > MaxInput {
		return "", exit.Usagef("standard input holds more than %d bytes", MaxInput)
	}
	return string(text), nil
}

func printSent(env *cli.Env, sent client.Sent) error {
	name := fmt.Sprintf("%v/%d", sent.Session, sent.Sequence)
	if sent.Status == "pending" {
		env.Note("submitted; paxosctl outcome %s shows its outcome", name)
	}
	return env.Print(sent, func(row func(...any)) {
		row("STATUS", "SLOT", "POSITION", "COMMAND", "CLIENT")
		if sent.Status == "pending" {
			row(sent.Status, "-", "-", name, sent.Client)
			return
		}
		row(sent.Status, sent.Slot, sent.Position, name, sent.Client)
	})
}
