//go:build full

package integration

import (
	"crypto/tls"
	"net/http"

	"paxos/client"
	"paxos/test/support/harness"
)

func (c *cluster) enableUsers(prefixes ...string) {
	c.t.Helper()
	c.WaitVersion(harness.Context(c.t))
	c.EnableUsers(c.operator(), prefixes...)
}

// operator returns a client with the operator's certificate, if the cluster has TLS.
func (c *cluster) operator() *client.Client {
	if files, secure := c.TLS(); secure {
		return c.StoreWith(nil, client.WithTLSFiles(files))
	}
	return c.StoreWith(nil)
}

// userOptions returns the options of a client for the user, who has no certificate.
func (c *cluster) userOptions() []client.Option {
	options := []client.Option{client.WithAuthorization(c.Authorization)}
	if files, secure := c.TLS(); secure {
		options = append(options, client.WithTLSFiles(client.TLSFiles{Authorities: files.Authorities}))
	}
	return options
}

// operatorTLS returns a TLS config with the operator's current files.
func (c *cluster) operatorTLS() *tls.Config {
	config, err := c.Secrets().Operator().Config()
	c.must(err)
	return config
}

// connect creates c.HTTP with the current certificates.
func (c *cluster) connect() {
	transport := &http.Transport{MaxIdleConnsPerHost: 512}
	if c.Options.TLS {
		transport.TLSClientConfig = c.operatorTLS()
	}
	c.t.Cleanup(transport.CloseIdleConnections)
	c.Connect(transport, c.userOptions)
}
