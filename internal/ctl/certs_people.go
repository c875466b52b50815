package ctl

import (
	"crypto/x509"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/certs"
)

// person is a command that makes certificates for people and programs.
type person struct {
	kind, short, long, example string
	template                   func(cluster, name string) (*x509.Certificate, error)
}

func (a *app) certsUser() *cobra.Command {
	return a.certsPerson(person{
		kind: "user", short: "Makes the certificate of a user of the store.",
		long: `Makes the certificate of a user of the store, user.NAME.crt: where users are enabled, whoever has it
is that user, without a password.`,
		example:  "  paxosctl certs user alice\n  paxosctl certs user backup-job --days 30",
		template: func(_, name string) (*x509.Certificate, error) { return certs.ForUser(name) },
	})
}

func (a *app) certsOperator() *cobra.Command {
	return a.certsPerson(person{
		kind: "operator", short: "Makes the certificate of an operator.",
		long: `Makes the certificate of an operator, operator.NAME.crt: whoever has it may do everything that nodes
and the user root may do, such as initialising the cluster, backups and changing users.`,
		example:  "  paxosctl certs operator alice\n  paxosctl certs operator alice --days 7 --dir /etc/paxos/certs",
		template: certs.ForOperator,
	})
}

func (a *app) certsPerson(p person) *cobra.Command {
	c := &certifying{app: a}
	cmd := &cobra.Command{Use: p.kind + " NAME", Short: p.short, Long: p.long, Example: p.example,
		Args: exactly("NAME")}
	c.flags(cmd, certificateDays)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if err := certs.CheckName(p.kind, args[0]); err != nil {
			return usage("%w", err)
		}
		cluster, err := c.clusterOf()
		if err != nil {
			return err
		}
		template, err := p.template(cluster, args[0])
		if err != nil {
			return usage("%w", err)
		}
		name := personFile(p.kind, args[0])
		if err := c.issue([]string{name}, []*x509.Certificate{template}); err != nil {
			return err
		}
		c.note("\nNext: paxosctl status --endpoints HOST:PORT --tls-ca %s --tls-cert %s --tls-key %s",
			quoted(c.in().AuthorityFile()),
			quoted(c.in().Certificate(name)), quoted(c.in().Key(name)))
		return nil
	}
	return cmd
}

// personFile is the name of the files of a person's certificate. No node's has a dot.
func personFile(kind, name string) string {
	return kind + "." + strings.NewReplacer("%", "%25", "/", "%2F").Replace(name)
}
