package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Client talks to the client services of a cluster. It is safe for concurrent use.
//
// A call tries the addresses in turn, starting with the one that answered last. It moves to the
// next address only if the last attempt was definitely not applied, or if repeating it is safe, as
// for a read or a write with an idempotency key.
//
// Calls of the store (Get, Put, Txn, Lock and so on) then start over, with growing pauses, until
// they get a final answer or the context ends. Send and the other calls try each address only once.
//
// The context's deadline is passed to the service, which answers shortly before it. Without a
// deadline, each attempt has the service's default timeout (1.5 s unless configured), and the call
// ends after at most 10 s. Lock, Campaign, Watch and Observe have no such limit.
type Client struct {
	addresses     []string
	http          *http.Client
	dial          DialFunc
	network       *network.Network   // nil with WithDialer
	cluster       paxos.ClusterID    // set by WithCluster
	tlsConfig     func() *tls.Config // returns the config for a new connection; nil without TLS
	optionErr     error              // set by an invalid option
	authorization string
	lastAddress   atomic.Uint32 // index of the address that answered last
	hasAnswered   atomic.Bool   // some address has answered
	latestToken   tokenCache    // for reads with the consistency Session
	writeStreams  streamSet
	readStreams   streamSet // apart from writeStreams, so that no read waits behind a blocked write
}

// Option configures a Client in [New].
type Option func(*Client)

// WithHTTPClient makes the Client use h, for proxies or tests. It cannot be combined with
// [WithTLS]. If h has a Timeout, the Client opens no streams, and a write that exceeds it has an
// unknown outcome.
func WithHTTPClient(h *http.Client) Option { return func(c *Client) { c.http = h } }

// DialFunc opens a connection, as [net.Dialer.DialContext] does.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// WithDialer makes the Client connect with dial, which should limit its own time. Nil means the default. It has no
// effect together with [WithHTTPClient].
func WithDialer(dial DialFunc) Option { return func(c *Client) { c.dial = dial } }

const (
	dialTimeout           = time.Second     // to connect to one address
	defaultServiceTimeout = 2 * time.Second // a service answers within this time by default
)

// New returns a Client for the client services at the given addresses, each a host:port or a URL.
// It validates the addresses and options, but does not connect.
func New(addresses []string, opts ...Option) (*Client, error) {
	if len(addresses) == 0 {
		return nil, errors.New("no address of a client service was given")
	}
	transport := &http.Transport{
		Proxy: nil, DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second,
	}
	// Services never redirect, and a write must not be sent elsewhere.
	defaultHTTP := &http.Client{Transport: transport, CheckRedirect: func(*http.Request,
		[]*http.Request) error {
		return http.ErrUseLastResponse
	}}
	c := &Client{http: defaultHTTP}
	for _, o := range opts {
		o(c)
	}
	if c.dial == nil {
		c.network = network.New(network.OS())
		c.dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			return c.network.Dial(ctx, address, dialTimeout)
		}
	}
	transport.DialContext = c.dial
	switch {
	case c.optionErr != nil:
		return nil, c.optionErr
	case c.tlsConfig != nil && c.http != defaultHTTP:
		return nil, errors.New("WithTLS cannot be combined with WithHTTPClient: configure TLS in the HTTP client")
	case c.tlsConfig != nil:
		transport.DialTLSContext = c.dialTLS
	}
	for _, a := range addresses {
		base, err := httpcall.BaseURL(a, c.tlsConfig != nil)
		if err != nil {
			return nil, err
		}
		c.addresses = append(c.addresses, base)
	}
	if err := c.authorize(addresses); err != nil {
		return nil, err
	}
	c.http = bind(c.http, paxos.Lineage{Cluster: c.cluster})
	if c.http.Timeout == 0 {
		transport := cmp.Or(c.http.Transport, http.DefaultTransport)
		c.writeStreams.init(transport, c.addresses)
		c.readStreams.init(transport, c.addresses)
	}
	return c, nil
}

// Close closes the Client's streams and idle connections. It ends no call, and a later call connects again, so cancel
// the calls' contexts first.
func (c *Client) Close() {
	c.writeStreams.close()
	c.readStreams.close()
	c.http.CloseIdleConnections()
	if c.network != nil {
		c.network.EndLookups()
	}
}
