package integration

import (
	"context"
	"crypto/tls"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/users"
)

// store is a client of the store through some client services, all if none is
// named.
func (c *cluster) store(ids ...paxos.NodeID) *client.Client {
	c.t.Helper()
	return c.client(ids, c.userOptions()...)
}

// client is store with other options than those of the user.
func (c *cluster) client(ids []paxos.NodeID, options ...client.Option) *client.Client {
	c.t.Helper()
	if len(ids) == 0 {
		ids = c.IDs(paxos.ClientRole)
	}
	var addresses []string
	for _, id := range ids {
		n, ok := c.Node(id)
		if !ok {
			c.t.Fatalf("there is no node %s", id)
		}
		addresses = append(addresses, c.URL(n))
	}
	s, err := client.New(addresses, options...)
	c.must(err)
	c.t.Cleanup(s.Close)
	return s
}

// outlive is long enough for a write to outlive whatever a test breaks.
const outlive = 90 * time.Second

func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), outlive)
	t.Cleanup(cancel)
	return ctx
}

func (c *cluster) enableUsers(prefixes ...string) {
	c.t.Helper()
	c.WaitVersion(soon(c.t))
	c.must(users.Enable(soon(c.t), c.operator(), prefixes...))
	c.authorization = client.Basic(users.Name, users.Password)
	// A node may refuse the first request after the change, and the Go client sends it again.
	for _, id := range append(c.IDs(paxos.LearnerRole), c.IDs(paxos.ClientRole)...) {
		if who, err := c.store(id).Auth(soon(c.t)); err != nil || who.User != users.Name {
			c.t.Fatalf("%s takes the user for %+v: %v", id, who, err)
		}
	}
}

// operator is a client with the operator's certificate, if the cluster has TLS.
func (c *cluster) operator() *client.Client {
	if files, secure := c.TLS(); secure {
		return c.client(nil, client.WithTLSFiles(files))
	}
	return c.client(nil)
}

// userOptions make a client that of the user, who has no certificate.
func (c *cluster) userOptions() []client.Option {
	options := []client.Option{client.WithAuthorization(c.authorization)}
	if files, secure := c.TLS(); secure {
		options = append(options, client.WithTLSFiles(client.TLSFiles{Authorities: files.Authorities}))
	}
	return options
}

// operatorTLS has the operator's files as they are now.
func (c *cluster) operatorTLS() *tls.Config {
	config, err := c.Secrets().Operator().Config()
	c.must(err)
	return config
}

// connect makes c.HTTP, with the certificates as they are now.
func (c *cluster) connect() {
	transport := &http.Transport{MaxIdleConnsPerHost: 512}
	if c.Options.TLS {
		transport.TLSClientConfig = c.operatorTLS()
	}
	c.t.Cleanup(transport.CloseIdleConnections)
	c.HTTP = &http.Client{Timeout: 20 * time.Second, Transport: userTransport{transport, c}}
}

// userTransport asks for keys and values as the user, if there is one, and for all else as the operator.
type userTransport struct {
	next http.RoundTripper
	c    *cluster
}

func (u userTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	first, _, _ := strings.Cut(r.URL.Path[1:], "/")
	if u.c.authorization != "" && slices.Contains([]string{"kv", "txn", "watch", "send", "get-values"}, first) {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", u.c.authorization)
	}
	return u.next.RoundTrip(r)
}
