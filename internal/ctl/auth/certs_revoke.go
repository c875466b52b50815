package auth

import (
	"context"
	"crypto/x509"
	"errors"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/security/certs"
)

func certsRevoke(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use: "revoke FILE", Short: "Ends a user's certificate in a running cluster.", Args: cli.ExactArgs("FILE"),
		Long: `It ends every certificate for the same key, for ever, with their tokens and watches. The user's other
certificates and password stay valid. paxosctl certs renew --new-key FILE makes a replacement. To end
the certificate of an operator or a node, replace the authority: see paxosctl certs renew --help.`,
		Example: "  paxosctl certs revoke certs/user.alice.crt",
	}
	var certificate *x509.Certificate
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		chain, err := certs.Read(args[0])
		if err != nil {
			return exit.Usagef("%w", err)
		}
		certificate = chain[0]
		return nil
	}
	return changeCommand(env, cmd, "%s is revoked, and so is every other certificate for its key",
		func(ctx context.Context, p *cli.Cluster, _ []string) (client.UsersChanged, error) {
			changed, err := p.RevokeCertificate(ctx, certificate)
			if err != nil {
				return changed, err
			}
			name := certificate.Subject.CommonName
			if _, err := p.User(ctx, name); errors.Is(err, client.ErrNotFound) {
				env.Warn("warning: %s has no user %s; is the certificate for another cluster?", p.Location(),
					human.Cell(name))
			}
			return changed, nil
		})
}
