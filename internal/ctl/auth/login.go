package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/node/config"
)

const maxLoginTTL = 30 * day

// Login returns the command login.
func Login(env *cli.Env) *cobra.Command {
	ttl := time.Duration(0)
	cmd := &cobra.Command{
		Use: "login [USER]", Short: "Logs in, so that later commands need no password.",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return exit.Usagef("%s: %q is not expected", cmd.CommandPath(), args[1])
			}
			if len(args) == 1 {
				env.Login.User = args[0]
			}
			return nil
		},
		Long: `It saves a token in tokens.json, below your configuration directory. Commands for the same
addresses, or some of them, use the token until it expires or the password changes.`,
		Example: "  paxosctl login alice\n  paxosctl login alice --ttl 12h --password-file secret",
	}
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the login is valid, at most 720h")
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ttl < time.Second || ttl > maxLoginTTL {
			return exit.Usagef("--ttl %v is not between 1s and %v", ttl, maxLoginTTL)
		}
		if cmp.Or(env.Login.User, config.Variable("PAXOS_USER")) == "" {
			return exit.Usagef("%s: USER is missing", cmd.CommandPath())
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			l, err := p.Login(ctx, ttl)
			if err != nil {
				return err
			}
			if !l.Enabled {
				env.Note("the store needs no users: nobody has to log in")
				return nil
			}
			list, err := cli.ReadTokens()
			if err != nil {
				return err
			}
			list[p.TokenKey()] = l
			if err := list.Save(); err != nil {
				return fmt.Errorf("the token cannot be kept: %w", err)
			}
			shown := l
			shown.Token = "" // it is secret
			return env.Print(shown, func(row func(...any)) {
				row("USER", "UNTIL")
				row(human.Cell(l.User), l.Expires.Local().Format(time.DateTime))
			})
		})
	}
	return cmd
}

// Logout returns the command logout.
func Logout(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Deletes the tokens that paxosctl login saved.", Args: cli.ExactArgs(),
		Long:    `Copies of a token stay valid until it expires or the password changes.`,
		Example: "  paxosctl logout",
		RunE: func(*cobra.Command, []string) error {
			path, err := cli.TokenFile()
			if err == nil {
				err = os.Remove(path)
			}
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		},
	}
}

// newPasswordFlags adds flags for a new password. The result is set before the command runs; "" means none.
func newPasswordFlags(env *cli.Env, cmd *cobra.Command) *string {
	const flag = "new-password-file"
	file := cmd.Flags().String(flag, "", "file with the password, in place of the prompt")
	noPassword := cmd.Flags().Bool("no-password", false, "log in only with a certificate")
	_ = cmd.MarkFlagFilename(flag)
	cli.Exclusive(cmd, flag, "no-password")
	var password string
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if *noPassword {
			return nil
		}
		if password, err = env.Password(cmd.Context(), "--"+flag, *file, "new password of "+args[0]); err != nil ||
			*file != "" {
			return err
		}
		if password == "" {
			return exit.Usagef("the password is empty; --no-password is for users with a certificate")
		}
		again, err := env.Prompt(cmd.Context(), "--"+flag, "repeat the password")
		if err == nil && again != password {
			err = exit.Usagef("the two passwords differ")
		}
		return err
	}
	return &password
}
