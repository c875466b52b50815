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
	var chain []*x509.Certificate
	cmd.PreRunE = func(_ *cobra.Command, args []string) (err error) {
		if chain, err = certs.Read(args[0]); err != nil {
			return exit.Usagef("%w", err)
		}
		return nil
	}
	return changeCommand(env, cmd, "%s is revoked, and so is every other certificate for its key",
		func(ctx context.Context, p *cli.Cluster, _ []string) (client.UsersChanged, error) {
			changed, err := p.RevokeCertificate(ctx, chain[0])
			if err != nil {
				return changed, err
			}
			// These only warn: etcd's port may have another authority, and the user may be added later.
			const doubt = "; is the certificate for another cluster?"
			name := chain[0].Subject.CommonName
			if _, err := p.User(ctx, name); errors.Is(err, client.ErrNotFound) {
				env.Warn("warning: %s has no user %s"+doubt, p.Location(), human.Cell(name))
			} else if trusted, err := certs.Read(p.AuthorityFile()); err == nil &&
				certs.SignedBy(chain[len(chain)-1], trusted) == nil {
				env.Warn("warning: no authority in %s has signed it"+doubt, human.Cell(p.AuthorityFile()))
			}
			return changed, nil
		})
}
