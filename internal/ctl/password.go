package ctl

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
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"paxos/client"
)

// credentials say who gives a command.
type credentials struct {
	user, passwordFile string
	basic              string // the header Authorization, once the password was read
}

// userFlags adds the flags for a cluster that needs users.
func (a *app) userFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.as.user, "user", "",
		"name of a user of the store; the password is asked for ($PAXOS_USER)")
	cmd.Flags().StringVar(&a.as.passwordFile, "password-file", "",
		"file with the user's password ($PAXOS_PASSWORD_FILE)")
	_ = cmd.MarkFlagFilename("password-file")
}

// settleUser refuses an empty --user, with which a certificate would say who asks, perhaps the operator's. Then it
// reads the credentials.
func (a *app) settleUser(cmd *cobra.Command) error {
	if cmd.Flags().Changed("user") && a.as.user == "" {
		return usage("--user is empty: is a variable not set?")
	}
	return a.readCredentials(cmd.Context())
}

// readCredentials reads the password of --user. It runs before --timeout begins, because people take their time.
func (a *app) readCredentials(ctx context.Context) error {
	name := cmp.Or(a.as.user, os.Getenv("PAXOS_USER"))
	file := cmp.Or(a.as.passwordFile, os.Getenv("PAXOS_PASSWORD_FILE"))
	switch {
	case strings.Contains(name, ":"):
		return failed(ExitUsage, "everybody on this machine can read a command line: --password-file FILE, or the "+
			"prompt",
			"--user: a user's name has no colon, and no password follows it")
	case name == "" && file != "":
		return usage("--password-file is your own password, and needs --user; --new-password-file sets one")
	case name == "":
		return nil
	}
	password, err := a.password(ctx, "--password-file", file, "password of "+name)
	if err == nil {
		a.as.basic = client.Basic(name, password)
	}
	return err
}

// asUser gives the header Authorization: that of --user, or the token of paxosctl login. Without both a certificate
// says who asks, or nobody does.
func (a *app) asUser(p *place) (authorization string, err error) {
	// Completion runs no command. It may read a file, and must not prompt.
	if file := cmp.Or(a.as.passwordFile, os.Getenv("PAXOS_PASSWORD_FILE")); a.as.basic == "" && file != "" &&
		file != "-" {
		err = a.readCredentials(context.Background())
	}
	if err != nil || a.as.basic != "" {
		return a.as.basic, err
	}
	return tokenFor(p)
}

// passwordFileBytes is how much of a password's file is read.
const passwordFileBytes = 1 << 10

// password reads the first line of the file that a flag names, or asks the person at the terminal.
func (a *app) password(ctx context.Context, flag, file, what string) (string, error) {
	var in io.Reader
	switch file {
	case "":
		return a.prompt(ctx, flag, what)
	case "-":
		in = interruptible(ctx, a.In)
	default:
		f, err := os.Open(file) // #nosec G703 -- the user names the file
		if err != nil {
			return "", usage("%s: %w", flag, err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	// Editors and shells of Windows begin a file with a byte order mark, and may write UTF-16.
	text, err := io.ReadAll(transform.NewReader(io.LimitReader(in, passwordFileBytes),
		unicode.BOMOverride(transform.Nop)))
	if err != nil {
		return "", usage("%s: %w", flag, err)
	}
	line, _, _ := strings.Cut(strings.ReplaceAll(string(text), "\r", "\n"), "\n")
	if line == "" {
		return "", usage("%s: the first line of %s is empty, and must be the %s", flag, file, what)
	}
	return line, nil
}

// prompt reads a line from the terminal without showing it.
func (a *app) prompt(ctx context.Context, flag, what string) (string, error) {
	in, ok := a.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return "", failed(ExitUsage, flag+" FILE has it, and - stands for standard input there",
			"there is nobody to ask for the %s", what)
	}
	terminal := int(in.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(a.Err, "%s: ", what)
	defer fmt.Fprintln(a.Err)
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
		return "", errors.Join(errInterrupted, term.Restore(terminal, before))
	}
}

// newPasswordFlags adds the flags of a command that sets the password of its first argument. The password is there
// when the command runs, "" for none.
func (a *app) newPasswordFlags(cmd *cobra.Command) *string {
	const flag = "new-password-file"
	file := cmd.Flags().String(flag, "", "file with the password, in place of the prompt")
	none := cmd.Flags().Bool("no-password", false, "only a certificate with this name logs in")
	_ = cmd.MarkFlagFilename(flag)
	exclusive(cmd, flag, "no-password")
	var password string
	cmd.PreRunE = func(cmd *cobra.Command, args []string) (err error) {
		if *none {
			return nil
		}
		if password, err = a.password(cmd.Context(), "--"+flag, *file, "new password of "+args[0]); err != nil ||
			*file != "" {
			return err
		}
		if password == "" {
			return usage("the password is empty; --no-password is for users with a certificate")
		}
		again, err := a.prompt(cmd.Context(), "--"+flag, "the same again")
		if err == nil && again != password {
			err = usage("the two passwords differ")
		}
		return err
	}
	return &password
}
