package auth

import (
	"crypto/x509"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
)

// backupOperator is the name of the operator that runs a continuous backup. Nobody is there to renew its certificate,
// so by default it lasts as long as the authority.
const backupOperator = "backup"

// personKind has what differs between the commands "certs user" and "certs operator".
type personKind struct {
	kind, short, long, example string
	template                   func(cluster, name string) (*x509.Certificate, error)
}

func certsUser(pr *cli.Printer) *cobra.Command {
	return certsPerson(pr, personKind{
		kind: "user", short: "Makes the certificate of a user of the store.",
		long:     `Whoever has user.NAME.crt and its key is that user, without a password.`,
		example:  "  paxosctl certs user alice\n  paxosctl certs user backup-job --days 30",
		template: func(_, name string) (*x509.Certificate, error) { return certs.ForUser(name) },
	})
}

func certsOperator(pr *cli.Printer) *cobra.Command {
	return certsPerson(pr, personKind{
		kind: "operator", short: "Makes the certificate of an operator.",
		long: `Whoever has operator.NAME.crt and its key may do everything that nodes and the user root may do.
paxosctl renews it while it lies beside ca.key. The operator ` + backupOperator + ` is for a backup service on another
host, so by default it lasts as long as the authority, and "certs cluster" packs it for the machines.`,
		example:  "  paxosctl certs operator alice\n  paxosctl certs operator alice --days 7 --dir /etc/paxos/certs",
		template: certs.ForOperator,
	})
}

func certsPerson(pr *cli.Printer, p personKind) *cobra.Command {
	c := &certsCmd{Printer: pr}
	cmd := &cobra.Command{Use: p.kind + " NAME", Short: p.short, Long: p.long, Example: p.example,
		Args: cli.ExactArgs("NAME")}
	c.addFlags(cmd, certificateDays)
	c.ifMissingFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := certs.CheckName(p.kind, args[0]); err != nil {
			return exit.Usagef("%w", err)
		}
		cluster, err := c.clusterName()
		if err != nil {
			return err
		}
		template, err := p.template(cluster, args[0])
		if err != nil {
			return exit.Usagef("%w", err)
		}
		name := certBaseName(p.kind, args[0])
		if name == certBaseName("operator", backupOperator) && !cmd.Flags().Changed("days") {
			c.days = maxDays
		}
		if err := c.issue([]string{name}, []*x509.Certificate{template}); err != nil {
			return err
		}
		c.Note("\nNext: paxosctl status --endpoints HOST:PORT --tls-ca %s --tls-cert %s --tls-key %s",
			human.Quote(c.directory().AuthorityFile()),
			human.Quote(c.directory().Certificate(name)), human.Quote(c.directory().Key(name)))
		return nil
	}
	return cmd
}

// certBaseName returns the base name of a user's or operator's files. It has a dot, so it cannot clash with a node's.
func certBaseName(kind, name string) string {
	return kind + "." + strings.NewReplacer("%", "%25", "/", "%2F").Replace(name)
}
