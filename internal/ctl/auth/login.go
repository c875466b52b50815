package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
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
addresses, or some of them, use the token until it expires, the password changes, or you log out.`,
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
			list.Add(p, l)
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
	cmd := &cobra.Command{
		Use: "logout", Short: "Ends the tokens that paxosctl login saved, in their clusters.", Args: cli.ExactArgs(),
		Long: `Copies of these tokens end too. If a cluster cannot end its token, the command fails, and says until
when the token is valid. paxosctl no longer uses that token, and keeps it only for the next logout.`,
		Example: "  paxosctl logout",
	}
	forget := cmd.Flags().Bool("forget", false, "only delete the saved tokens, for a cluster that is gone")
	cmd.Flags().DurationVar(&env.Timeout, "timeout", 0, cli.RetryUsage)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		list, err := cli.ReadTokens()
		if *forget {
			return cli.Tokens{}.Save()
		} else if err != nil {
			return err
		}
		for key, saved := range list { // first, so that an interrupted command has logged out too
			saved.IsLoggedOut = true
			list[key] = saved
		}
		failure := list.Save()
		for _, key := range slices.Sorted(maps.Keys(list)) {
			if err := endToken(cmd.Context(), env, key, list[key]); err != nil {
				failure = cmp.Or(failure, err)
			} else {
				delete(list, key)
			}
		}
		return cmp.Or(list.Save(), failure)
	}
	return cmd
}

// endToken ends a saved token in its cluster. If that fails, it warns until when the token is valid.
func endToken(ctx context.Context, env *cli.Env, key string, saved cli.SavedLogin) error {
	if time.Now().After(saved.Expires) {
		return nil
	}
	result, err := cli.WithinTimeout(ctx, env, func(ctx context.Context) (client.Logout, error) {
		p, err := env.ClusterOfLogin(ctx, key, saved)
		if err != nil {
			return client.Logout{}, err
		}
		defer p.Close()
		return p.Logout(ctx)
	})
	user := human.Cell(saved.User)
	switch {
	case err != nil:
		state := "is still"
		if errors.Is(err, client.ErrUnknown) {
			state = "may still be"
		}
		env.Warn("the token of %s for %s %s valid until %s", user, key, state,
			saved.Expires.Local().Format(time.DateTime))
		return exit.Errorf(cli.ExitCode(err), "repeat paxosctl logout, or change the password; if that cluster is "+
			"gone, run paxosctl logout --forget", "%s", cli.Sentence(err))
	case result.All:
		env.Note("all tokens of %s have ended, because this one could not be ended by itself", user)
	default:
		env.Note("the token of %s for %s has ended", user, key)
	}
	return nil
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
