package client

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"paxos/client/wire"
	"paxos/internal/calls"
)

// Client speaks to the client services of a cluster. It may be used by any
// number of goroutines.
//
// A call makes one turn through the services' addresses, beginning with the
// one that answered last. It goes on to the next address only when nothing can
// have been applied at the last one, or when the request may be repeated: a
// read, a write with a key, a burn.
//
// Calls of the key-value store (Get, Put, Txn, Lock…) make turn after turn,
// with growing pauses, until there is an answer that will not change, or the
// context ends. Their writes draw a key each, so that this is safe: a write
// takes effect once, however often it is sent and through whichever services.
// Send and the other calls make one turn: whoever wants to go on calls again.
//
// A call ends when its context does. The deadline is also told to the service,
// which answers shortly before it; without a deadline the service takes its
// own (1.5 s by default), and the call ends after 10 s at the latest. Lock,
// Campaign, Watch and Observe have no such limit.
type Client struct {
	addresses []string
	http      *http.Client
	secure    func() *tls.Config // for the next connection; nil without TLS
	invalid   error              // why an option cannot be used
	// authorization is what requests say of who makes them, "" for nothing.
	authorization string
	last          atomic.Uint32 // index of the address that answered last
	heard         atomic.Bool   // an address has answered
	seen          memory
	streams       []*calls.Address // for commands, of each address; nil: requests only
	commands      atomic.Int64     // that were begun, up to streamFrom
}

// Option changes how a Client is made.
type Option func(*Client)

// WithHTTPClient makes the Client use h, for proxies or tests; for TLS see WithTLS. Its
// Timeout, if any, ends calls whose outcome is then unknown; it is for requests,
// so a Client with one opens no streams.
func WithHTTPClient(h *http.Client) Option { return func(c *Client) { c.http = h } }

// Limits of a call.
const (
	dialLimit   = time.Second      // to connect to one address
	leaderLimit = time.Second      // for a proposer to say whether it leads
	callLimit   = 10 * time.Second // for a call without a deadline
	serviceWait = 2 * time.Second  // in which a service answers that is told nothing
	longestWait = 60 * time.Second // that a service can be told to wait
	answerLimit = 64 << 20         // bytes of an answer
)

// New makes a client of the services at these addresses: host:port, or URLs.
// It connects to nothing yet. The error says which address is wrong.
func New(addresses []string, opts ...Option) (*Client, error) {
	if len(addresses) == 0 {
		return nil, errors.New("no address of a client service was given")
	}
	transport := &http.Transport{
		Proxy: nil, DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second,
		DialContext: (&net.Dialer{Timeout: dialLimit}).DialContext,
	}
	// A redirect is no answer of a service, and a send must not follow one.
	own := &http.Client{Transport: transport, CheckRedirect: func(*http.Request,
		[]*http.Request) error {
		return http.ErrUseLastResponse
	}}
	c := &Client{http: own}
	for _, o := range opts {
		o(c)
	}
	switch {
	case c.invalid != nil:
		return nil, c.invalid
	case c.secure != nil && c.http != own:
		return nil, errors.New("WithHTTPClient brings its own TLS: WithTLS does not go with it")
	case c.secure != nil:
		transport.DialTLSContext = c.dialTLS
	}
	for _, a := range addresses {
		base, err := c.baseURL(a)
		if err != nil {
			return nil, err
		}
		c.addresses = append(c.addresses, base)
	}
	if c.authorization != "" {
		h := *c.http
		h.Transport = authorized{cmp.Or(h.Transport, http.DefaultTransport), c.authorization}
		c.http = &h
	}
	if c.http.Timeout == 0 {
		for _, base := range c.addresses {
			c.streams = append(c.streams, &calls.Address{Transport: cmp.Or(c.http.Transport, http.DefaultTransport),
				Base: base, Method: http.MethodPost, Path: "/send", Protocol: wire.Protocol,
				LongestPause: 5 * time.Second})
		}
	}
	return c, nil
}

// Close closes connections that are kept open for the next call.
func (c *Client) Close() {
	for _, a := range c.streams {
		a.Close()
	}
	c.http.CloseIdleConnections()
}

func (c *Client) baseURL(address string) (string, error) {
	text := strings.TrimRight(strings.TrimSpace(address), "/")
	if !strings.Contains(text, "://") {
		if _, port, err := net.SplitHostPort(text); err != nil || port == "" {
			return "", fmt.Errorf("address %q is not host:port", address)
		}
		scheme := "http://"
		if c.secure != nil {
			scheme = "https://"
		}
		text = scheme + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" {
		return "", fmt.Errorf("address %q is neither host:port nor an http URL", address)
	}
	return text, nil
}

func isProblem(response *http.Response) bool {
	return strings.HasPrefix(response.Header.Get("Content-Type"), "application/problem+json")
}

// problemOf reads a refusal; what is not problem+json comes from something in
// between, and is told by its status.
func problemOf(response *http.Response, text []byte) *Problem {
	var p Problem
	if isProblem(response) && json.Unmarshal(text, &p) == nil {
		p.Status = response.StatusCode
		RestoreKeys(&p)
		return &p
	}
	if plainAtTLS(response.StatusCode, text) {
		return &Problem{Title: http.StatusText(response.StatusCode), Status: response.StatusCode,
			Detail: response.Request.URL.Host + " speaks TLS only", Hint: askByTLS}
	}
	p = Problem{Title: http.StatusText(response.StatusCode), Status: response.StatusCode,
		Detail: fmt.Sprintf("%s answers %s", response.Request.URL.Host, response.Status)}
	if response.StatusCode == http.StatusNotFound {
		p.Hint = "is this a port for programs of etcd or Consul? Name the REST port of a client service, such as 6001"
	}
	return &p
}
