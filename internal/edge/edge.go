// Package edge has what the front ends for other systems' programs share: what they are given of their node, and how
// their connections come in, with TLS or without.
//
// It speaks no API itself: the packages etcd and consul below it do. They read and write through internal/store/flat.
package edge

import (
	"context"
	"log"
	"net"
	"net/http"
	"slices"
	"time"

	"paxos/internal/config"
	"paxos/internal/metrics"
	"paxos/internal/rest/httpio"
	"paxos/internal/store/flat"
	"paxos/internal/tlsnet"
	"paxos/paxos"
)

// Parts are what a front end has of its client service.
type Parts struct {
	Settings *config.Settings
	Store    *flat.Store
	Status   func() *Status   // never waits; nobody may change what it gives
	Identity *tlsnet.Identity // nil for no TLS
	// Refuse says why an HTTP request is not answered, nil if it is: a page of another site makes it, say.
	Refuse   func(*http.Request) error
	Requests *metrics.Requests // nil for no measures
	Metrics  http.Handler
	Log      *log.Logger // for panics, and connections that fail
}

// Status is what a client service knows of its cluster by gossip.
type Status struct {
	Cluster paxos.ClusterID
	// Leader is the address of the proposer that leads, "" if none does. One that no quorum answers stops to lead.
	Leader    string
	Ballot    paxos.Number // the number of the highest that this node has heard of
	Proposers []string     // addresses
	Members   []Member     // by id
}

// Member is a client service that answers etcd's API.
type Member struct {
	ID  paxos.NodeID
	URL string
}

// Server is a front end.
type Server interface {
	// Serve answers on a listener until Shutdown.
	Serve(net.Listener)
	// Shutdown lets requests finish until ctx ends, and then closes all connections.
	Shutdown(ctx context.Context)
}

const (
	// firstTimeout is how long a connection may take for its first bytes, and a request for its header.
	firstTimeout = 5 * time.Second
	// writeTimeout is how long a caller may take to read a part of an answer.
	writeTimeout = 30 * time.Second
	idleTimeout  = 12 * time.Minute // as over REST
)

// NewHTTPServer makes a server for connections of Accept. It answers refusals in plain text.
func (p *Parts) NewHTTPServer(h http.Handler) *http.Server {
	guarded := func(w http.ResponseWriter, r *http.Request) {
		if !PeerOf(r).Secure && p.Settings.TLS.ForAll() {
			http.Error(w, "this port is for TLS only: use https:// and the cluster's authority", http.StatusBadRequest)
		} else if err := p.Refuse(r); err != nil {
			problem := httpio.Problem(err)
			http.Error(w, problem.Detail+"; "+problem.Hint, problem.Status)
		} else {
			h.ServeHTTP(timedWriter{w}, r)
		}
	}
	return &http.Server{
		Handler:           http.HandlerFunc(guarded),
		ReadHeaderTimeout: firstTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpio.FewBytes,
		ErrorLog:          p.Log,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, c.RemoteAddr())
		},
	}
}

// timedWriter gives up on a caller who does not read. One who waits for a long time is no such caller.
type timedWriter struct{ http.ResponseWriter }

// Unwrap is for http.ResponseController.
func (w timedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w timedWriter) extend() error {
	return http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
}

// WriteHeader implements http.ResponseWriter.
func (w timedWriter) WriteHeader(status int) {
	_ = w.extend() // or the connection is closed, and Write says so
	w.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (w timedWriter) Write(b []byte) (n int, err error) {
	for part := range slices.Chunk(b, httpio.PartBytes) {
		if err := w.extend(); err != nil {
			return n, err
		}
		wrote, err := w.ResponseWriter.Write(part)
		if n += wrote; err != nil {
			return n, err
		}
	}
	return n, nil
}

// ShutdownHTTP is Server.Shutdown for an HTTP server.
func ShutdownHTTP(ctx context.Context, s *http.Server) {
	if s.Shutdown(ctx) != nil {
		_ = s.Close() // its error is that of listeners, which are closed already
	}
}
