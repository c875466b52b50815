package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/internal/security/certs"
)

func (env *Env) tlsFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&env.tls.Authorities, "tls-ca", "",
		"use TLS, and trust the authorities in this PEM file ($PAXOS_TLS_CA)")
	cmd.Flags().StringVar(&env.tls.Certificate, "tls-cert", "",
		"PEM file of your certificate, if the cluster asks for one ($PAXOS_TLS_CERT)")
	cmd.Flags().StringVar(&env.tls.Key, "tls-key", "", "PEM file of its key ($PAXOS_TLS_KEY)")
	for _, name := range []string{"tls-ca", "tls-cert", "tls-key"} {
		_ = cmd.MarkFlagFilename(name)
	}
}

// tlsFor returns the TLS files for a cluster, and whether to use TLS. The flags, the environment, a local cluster or an
// https:// endpoint may ask for TLS. given are the endpoints that the user has named, and saved is the local cluster
// if it was found by its saved options, or nil. tlsFor also renews an operator's certificate that is near its end.
func (env *Env) tlsFor(saved *local.Cluster, given endpoints) (files client.TLSFiles, secure bool, err error) {
	var none, defaults client.TLSFiles
	countScheme := func(name string) (n int) {
		for _, address := range given.list {
			if strings.HasPrefix(address, name+"://") {
				n++
			}
		}
		return n
	}
	plain := len(given.list) > 0 && countScheme("http") == len(given.list)
	switch {
	case plain && env.tls != none:
		return none, false, exit.Usagef("%s uses http://, which cannot be combined with --tls-ca, --tls-cert "+
			"and --tls-key", given.source)
	case plain:
		return none, false, nil
	case saved != nil: // any $PAXOS_TLS_* variables are meant for another cluster
		defaults, _ = saved.TLS()
	default:
		defaults = client.TLSFiles{Authorities: fileOf("tls-ca", ""), Certificate: fileOf("tls-cert", ""),
			Key: fileOf("tls-key", "")}
	}
	files = client.TLSFiles{Authorities: cmp.Or(env.tls.Authorities, defaults.Authorities),
		Certificate: cmp.Or(env.tls.Certificate, defaults.Certificate), Key: cmp.Or(env.tls.Key, defaults.Key)}
	if files == none && countScheme("https") == 0 {
		if saved == nil {
			err = checkNoTLSWanted()
		}
		return none, false, err
	}
	if renewed, err := certs.RenewOperator(files.Certificate); err != nil {
		env.Warn("warning: cannot renew %s: %v", human.Cell(files.Certificate), err)
	} else if renewed {
		env.Warn("renewed %s, which was near or past its end", human.Cell(files.Certificate))
	}
	if _, err := files.Config(); err != nil {
		return none, false, exit.Errorf(exit.Usage,
			"see --tls-ca, --tls-cert and --tls-key, and $PAXOS_TLS_CA, $PAXOS_TLS_CERT and $PAXOS_TLS_KEY", "%w", err)
	}
	return files, true, nil
}

// tlsHint returns a hint for a TLS mismatch, or "".
func (env *Env) tlsHint(err error) string {
	switch text := err.Error(); {
	case errors.Is(err, http.ErrSchemeMismatch) && env.Cluster != nil && env.Cluster.Secure &&
		env.tls != client.TLSFiles{}:
		return "nothing was changed; there is no TLS at that port: leave out --tls-ca, --tls-cert and --tls-key"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "nothing was changed; there is no TLS at that port: use http:// instead of https://, and unset " +
			"$PAXOS_TLS_CA; or restart that node with its certificates"
	case strings.Contains(text, " is not trusted: "):
		return "nothing was changed; --tls-ca FILE names the authority to trust, such as certs/ca.crt"
	}
	return ""
}

// RefusedCertificateHint is the hint for an error for which IsCertificateRefused is true.
const RefusedCertificateHint = "nothing was changed; check --tls-cert FILE and --tls-key FILE: the nodes must trust " +
	"the certificate's authority, and paxosctl certs show lists authorities and expiry dates"

// dialTLS connects to a node with the files as they are now, so that a long command outlives their renewal.
func (p *Cluster) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := p.tlsFiles.Config()
	if err != nil {
		return nil, err
	}
	if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
		return nil, err
	}
	plain, err := p.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return tls.Client(plain, certs.AlwaysPresent(config)), nil // http.Transport runs the handshake
}
