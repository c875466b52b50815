// Package late provides an HTTP/2 server, and a connection to it whose Write delivers the data at once but does not
// return until the test ends. Tests use it to check whether a client knows that a request may have arrived.
//
// The checks are in package client and internal/cluster/kube.
package late

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// Server is the test server, with the transport that holds the connection to it.
type Server struct {
	URL       string
	Transport *http.Transport
	// Arrived receives one value each time a request reaches the server's handler. The server never answers.
	Arrived chan struct{}
}

// conn is a connection whose Write, once blockWrites is set, sends its data and then blocks until release is closed.
type conn struct {
	net.Conn
	blockWrites *atomic.Bool
	release     chan struct{}
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if c.blockWrites.Load() {
		<-c.release
	}
	return n, err
}

// New returns a Server with an established connection. Further writes to it do not return until the test ends.
func New(t testing.TB) *Server {
	t.Helper()
	s := &Server{Arrived: make(chan struct{}, 1)}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/first" {
			return
		}
		s.Arrived <- struct{}{}
		<-r.Context().Done()
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	blockWrites, release := new(atomic.Bool), make(chan struct{})
	s.URL = server.URL
	s.Transport = &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := (&net.Dialer{}).DialContext(ctx, network, address)
			return &conn{c, blockWrites, release}, err
		}}
	t.Cleanup(func() { close(release); s.Transport.CloseIdleConnections(); server.CloseClientConnections() })
	first, err := (&http.Client{Transport: s.Transport}).Get(server.URL + "/first")
	if err != nil || first.ProtoMajor != 2 || first.Body.Close() != nil {
		t.Fatalf("%v, %v", first, err)
	}
	blockWrites.Store(true)
	return s
}
