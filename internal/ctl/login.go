package ctl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/newfile"
)

// tokens are what paxosctl login keeps, by the addresses of the cluster for which each is: no other one gets it.
type tokens map[string]client.Login

func tokenFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "paxosctl", "tokens.json"), err
}

func (p *place) name() string {
	if p.kube != nil {
		return p.kube.Kubectl("")
	}
	list := slices.Clone(p.endpoints)
	slices.Sort(list)
	return strings.Join(list, ",")
}

func readTokens() (tokens, error) {
	path, err := tokenFile()
	if err != nil {
		return tokens{}, nil // nobody has a place for them
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return tokens{}, nil
	}
	list := tokens{}
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, failed(ExitUsage, "paxosctl logout removes it", "the file of tokens %s cannot be read: %w", path,
			err)
	}
	return list, nil
}

func (t tokens) save() error {
	path, err := tokenFile()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := newfile.Create(path, 0o600)
	if err != nil {
		return err
	}
	return file.Finish(json.NewEncoder(file).Encode(t))
}

// find gives the login of a place. If it has none, that is the one that ends last of those for all of its addresses
// and more.
func (t tokens) find(p *place) (login client.Login, found bool) {
	if login, found = t[p.name()]; found || p.kube != nil {
		return login, found
	}
	for name, l := range t {
		addresses := strings.Split(name, ",")
		covers := !slices.ContainsFunc(p.endpoints, func(e string) bool { return !slices.Contains(addresses, e) })
		if covers && (!found || l.Expires.After(login.Expires)) {
			login, found = l, true
		}
	}
	return login, found
}

// tokenFor gives a token that has ended too. The store refuses it, where a certificate would make its owner root.
func tokenFor(p *place) (authorization string, err error) {
	list, err := readTokens()
	if l, found := list.find(p); found {
		return client.Bearer(l.Token), nil
	}
	return "", err
}

const mostLoginTTL = 30 * day

func (a *app) login() *cobra.Command {
	ttl := time.Duration(0)
	cmd := &cobra.Command{
		Use: "login [USER]", Short: "Logs in, so that later commands need no password.",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usage("%s: %q is not expected", cmd.CommandPath(), args[1])
			}
			if len(args) == 1 {
				a.as.user = args[0]
			}
			return nil
		},
		Long: "Asks for the password of USER, and keeps the token that the cluster gives for it in tokens.json " +
			"below the user's\n" +
			"configuration directory. Later commands for the same addresses, or some of them, use it until it ends,\n" +
			"or paxosctl logout. A token ends also when the password is changed.",
		Example: "  paxosctl login alice\n  paxosctl login alice --ttl 12h --password-file secret",
	}
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the login is good, at most 720h")
	a.storeFlags(cmd, keepTrying)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ttl < time.Second || ttl > mostLoginTTL {
			return usage("--ttl %v is not between 1s and %v", ttl, mostLoginTTL)
		}
		if cmp.Or(a.as.user, os.Getenv("PAXOS_USER")) == "" {
			return usage("%s: USER is missing", cmd.CommandPath())
		}
		ctx, p, leave, err := a.reach(cmd)
		if err != nil {
			return err
		}
		defer leave()
		l, err := p.Login(ctx, ttl)
		if err != nil {
			return err
		}
		if !l.Enabled {
			a.note("the store needs no users: nobody has to log in")
			return nil
		}
		list, err := readTokens()
		if err != nil {
			return err
		}
		list[p.name()] = l
		if err := list.save(); err != nil {
			return fmt.Errorf("the token cannot be kept: %w", err)
		}
		shown := l
		shown.Token = "" // it is a secret, and in the file
		return a.print(shown, func(row func(...any)) {
			row("USER", "UNTIL")
			row(cell(l.User), l.Expires.Local().Format(time.DateTime))
		})
	}
	return cmd
}

func (a *app) logout() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Forgets all logins of paxosctl login.", Args: exactly(),
		Long: "Removes the file in which paxosctl login keeps tokens. The tokens stay good until they end, for " +
			"whoever copied them;\n" +
			"a new password ends them at once.",
		Example: "  paxosctl logout",
		RunE: func(*cobra.Command, []string) error {
			path, err := tokenFile()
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
