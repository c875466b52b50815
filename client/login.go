package client

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"paxos/internal/base/network"
)

// WithUser authenticates with a name and a password. A service verifies them once and caches the
// result for an hour.
//
// Credentials go to another host without TLS only if its address is written with http://. Otherwise [New] returns
// [ErrPlainCredentials].
func WithUser(name, password string) Option { return WithAuthorization(Basic(name, password)) }

// WithToken authenticates with a token from [Client.Login].
func WithToken(token string) Option { return WithAuthorization(Bearer(token)) }

// WithAuthorization sets the Authorization header of every request. See [Basic] and [Bearer].
func WithAuthorization(value string) Option { return func(c *Client) { c.authorization = value } }

// Basic returns the Authorization header value for a name and a password.
func Basic(name, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
}

// Bearer returns the Authorization header value for a token.
func Bearer(token string) string { return "Bearer " + token }

// ErrPlainCredentials is wrapped by the error of [New] if a password or a token would be sent unencrypted to another
// host, whose address does not begin with http://.
var ErrPlainCredentials = errors.New("the password or token would be sent unencrypted")

// authorize makes the Client send its credentials. The argument given holds the addresses as the caller wrote them.
func (c *Client) authorize(given []string) error {
	if c.authorization == "" {
		return nil
	}
	t := authTransport{RoundTripper: cmp.Or(c.http.Transport, http.DefaultTransport), authorization: c.authorization}
	for i, address := range given {
		u, _ := url.Parse(c.addresses[i]) // New has parsed it
		if strings.Contains(address, "://") {
			t.allowsPlain = t.allowsPlain || u.Scheme == "http"
		} else if !isPrivate(u) {
			return fmt.Errorf("%w to %s: use TLS, or allow it by writing %s", ErrPlainCredentials, u.Host, u)
		}
	}
	h := *c.http
	h.Transport, c.http = t, &h
	return nil
}

// isPrivate reports whether no other host can read a request to u.
func isPrivate(u *url.URL) bool { return u.Scheme == "https" || network.IsLoopbackHost(u.Hostname()) }

type authTransport struct {
	http.RoundTripper
	authorization string
	allowsPlain   bool // send credentials without TLS, even to addresses from gossip
}

func (a authTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if a.allowsPlain || isPrivate(r.URL) {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", a.authorization)
	}
	return a.RoundTripper.RoundTrip(r)
}

func (a authTransport) CloseIdleConnections() {
	if inner, ok := a.RoundTripper.(interface{ CloseIdleConnections() }); ok {
		inner.CloseIdleConnections()
	}
}
