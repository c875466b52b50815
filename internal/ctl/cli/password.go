package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
)

// credentials holds the values of --user and --password-file.
type credentials struct {
	User, passwordFile string
	basic              string // the Authorization header, once the password was read
}

func (env *Env) userFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&env.Login.User, "user", "",
		"name of a user of the store; the password is asked for ($PAXOS_USER)")
	cmd.Flags().StringVar(&env.Login.passwordFile, "password-file", "",
		"file with the user's password ($PAXOS_PASSWORD_FILE)")
	_ = cmd.MarkFlagFilename("password-file")
}

// resolveUser reads the credentials. It rejects an empty --user, which would fall back to a certificate, perhaps an
// operator's.
func (env *Env) resolveUser(cmd *cobra.Command) error {
	if cmd.Flags().Changed("user") && env.Login.User == "" {
		return exit.Usagef("--user is empty: is a variable not set?")
	}
	return env.readCredentials(cmd.Context())
}

// readCredentials reads the password of --user. It runs before --timeout starts, because typing takes time.
func (env *Env) readCredentials(ctx context.Context) error {
	name := cmp.Or(env.Login.User, config.Variable("PAXOS_USER"))
	file := fileOf("password-file", env.Login.passwordFile)
	switch {
	case strings.Contains(name, ":"):
		return exit.Errorf(exit.Usage, "other users can read a command line: use --password-file FILE or the prompt",
			"--user: a user's name cannot contain a colon; do not append a password")
	case name == "" && file != "":
		return exit.Usagef("--password-file is for logging in, and needs --user; " +
			"to set a password, use --new-password-file")
	case name == "":
		return nil
	}
	password, err := env.Password(ctx, "--password-file", file, "password of "+name)
	if err == nil {
		env.Login.basic = client.Basic(name, password)
	}
	return err
}

// authorization returns the header Authorization for --user or a saved login, or "".
func (env *Env) authorization(p *Cluster) (authorization string, err error) {
	// Shell completion gets here without having read the password. It may read a file, but must not prompt.
	if file := fileOf("password-file", env.Login.passwordFile); env.Login.basic == "" && file != "" && file != "-" {
		err = env.readCredentials(context.Background())
	}
	if err != nil || env.Login.basic != "" {
		return env.Login.basic, err
	}
	return tokenFor(p)
}

// Password reads the first line of file, or prompts if file is "". flag and description name the flag and the password
// in messages.
func (env *Env) Password(ctx context.Context, flag, file, description string) (string, error) {
	var in io.Reader
	switch file {
	case "":
		return env.Prompt(ctx, flag, description)
	case "-":
		in = Interruptible(ctx, env.In)
	default:
		f, err := os.Open(file) // #nosec G703 -- the user names the file
		if err != nil {
			return "", exit.Usagef("%s: %w", flag, err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	line, err := storeconfig.ReadPassword(in)
	if err != nil {
		return "", exit.Usagef("%s: %w", flag, err)
	}
	if line == "" {
		return "", exit.Usagef("%s: the first line of %s is empty, and must be the %s", flag, file, description)
	}
	return line, nil
}

// Prompt reads a line from the terminal without showing it.
func (env *Env) Prompt(ctx context.Context, flag, description string) (string, error) {
	in, ok := env.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return "", exit.Errorf(exit.Usage, flag+" FILE reads it from a file, or from standard input with -",
			"there is no terminal to ask for the %s", description)
	}
	terminal := int(in.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(env.Err, "%s: ", description)
	defer fmt.Fprintln(env.Err)
	var text []byte
	typed := make(chan error, 1)
	go func() {
		var err error
		text, err = term.ReadPassword(terminal)
		typed <- err
	}()
	select {
	case err := <-typed:
		return string(text), err
	case <-ctx.Done():
		return "", errors.Join(exit.ErrInterrupted, term.Restore(terminal, before))
	}
}
