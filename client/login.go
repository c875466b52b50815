package client

import (
	"encoding/base64"
	"net/http"
)

// WithUser authenticates with a name and a password. A service verifies them once and caches the
// result for an hour.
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

// HeaderAuthorization is an alternative to the Authorization header, and takes precedence. Use it
// behind a proxy that consumes Authorization, such as the Kubernetes API server.
const HeaderAuthorization = "Paxos-Authorization"

type authTransport struct {
	http.RoundTripper
	authorization string
}

func (a authTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", a.authorization)
	return a.RoundTripper.RoundTrip(r)
}

func (a authTransport) CloseIdleConnections() {
	if inner, ok := a.RoundTripper.(interface{ CloseIdleConnections() }); ok {
		inner.CloseIdleConnections()
	}
}
