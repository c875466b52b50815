// Package edge has what the front ends for other systems' programs share: what they are given of their node, and how
// their connections come in, with TLS or without.
//
// It speaks no API itself: the packages etcd and consul below it do. They read and write through internal/store/flat.
package edge

import (
	"cmp"
	"context"
	"log"
	"net"
	"net/http"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/node/httpbase"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store/catalog"
	"paxos/internal/store/flat"
	"paxos/internal/store/storeconfig"
	"paxos/internal/store/storehttp"
	"paxos/paxos"
)

// Parts are what a front end has of its client service.
type Parts struct {
	Settings *storeconfig.Settings
	Store    *flat.Store
	Catalog  *catalog.Registry
	Status   func() *Status   // never waits; nobody may change what it gives
	Identity *tlsnet.Identity // nil for no TLS
	// OwnTLS says that Identity is the port's own, and not the node's.
	OwnTLS bool
	// HandshakeFailed counts and logs a caller whom TLS refuses.
	HandshakeFailed func(error)
	// Limits asks a learner for its limits.
	Limits func(context.Context) (api.Limits, error)
	// RemoveMember takes a member that is away out of the list.
	RemoveMember func(paxos.NodeID)
	// Refuse says why an HTTP request is not answered, nil if it is: a page of another site makes it, say.
	Refuse   func(*http.Request) error
	Requests *metrics.Requests // nil for no measures
	Metrics  *metrics.Page     // of the whole process
	Log      *log.Logger       // for panics, and connections that fail
}

// NeedsTLS reports whether the port refuses connections without TLS.
func (p *Parts) NeedsTLS() bool { return p.OwnTLS || p.Settings.TLS.ForAll() }

// Status is what a client service knows of its cluster. All but Cluster and Leader comes from gossip.
type Status struct {
	Cluster paxos.ClusterID
	// Leader is the address of the proposer that leads, or "" if this node does not serve writes (rest.Judgement).
	Leader    string
	Ballot    paxos.Number // the number of the highest that this node has heard of
	Proposers []Proposer   // by id
	Members   []Member     // by id
}

// Proposer is a proposer that runs.
type Proposer struct {
	ID      paxos.NodeID
	Address string
}

// Member is a client service that answers etcd's API.
type Member struct {
	ID  paxos.NodeID
	URL string
	// Away says that it does not run now. It stays listed, so that clients use it again when it is back.
	Away bool
}

// Server is a front end.
type Server interface {
	// Serve answers on a listener until Shutdown.
	Serve(net.Listener)
	// Shutdown lets requests finish until ctx ends, and then closes all connections.
	Shutdown(ctx context.Context)
}

const (
	// Patience is how long an answer waits for its turn, if its request has no deadline.
	Patience = time.Minute
	// firstTimeout is how long a connection may take for its first bytes, and a request for its header.
	firstTimeout = 5 * time.Second
	// surplusLife is how long a connection stays open without room in the budget. Others wait for its place.
	surplusLife = 2 * time.Second
	// writeTimeout is how long a caller may take to read a part of an answer.
	writeTimeout = 30 * time.Second
	idleTimeout  = 12 * time.Minute // as over REST
)

// NewHTTPServer makes a server for connections of Accept. It answers refusals in plain text.
func (p *Parts) NewHTTPServer(h http.Handler) *http.Server {
	guarded := func(w http.ResponseWriter, r *http.Request) {
		if !PeerOf(r).Secure && p.NeedsTLS() {
			http.Error(w, "this port is for TLS only: use https://, and the authority of its certificate",
				http.StatusBadRequest)
		} else if err := p.Refuse(r); err != nil {
			problem := storehttp.Problem(err)
			http.Error(w, problem.Detail+"; "+problem.Hint, problem.Status)
		} else {
			p.serveWithTicket(h, w, r)
		}
	}
	return &http.Server{
		Handler:           http.HandlerFunc(guarded),
		ReadHeaderTimeout: firstTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpbase.FewBytes,
		ErrorLog:          p.Log,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, c.RemoteAddr())
		},
	}
}

// serveWithTicket serves a request whose context is a budget.Ticket.
func (p *Parts) serveWithTicket(h http.Handler, w http.ResponseWriter, r *http.Request) {
	peer := PeerOf(r)
	link := peer.link
	if peer.IsSurplus() {
		w.Header().Set("Connection", "close")
	}
	if r.ProtoMajor == 2 { // over HTTP/1 each Write is one chunk, which some clients take for one message
		isUrgent := r.Method == http.MethodGet || r.URL.Path == "/v3/lease/keepalive" // only etcd's port has HTTP/2
		call := budget.Hold{Caller: peer.Address, Urgent: isUrgent}
		if !p.Store.Writes.Budget.TryOpen(&call, budget.CallBytes) {
			http.Error(w, budget.ErrBusy.Error(), http.StatusTooManyRequests)
			return
		}
		defer call.Release()
		link = &budget.Link{Cut: link.Cut}
		w = timedStream{w, link}
	}
	t := p.Store.Writes.Budget.Ticket(r.Context(), peer.Address, link, Patience)
	defer t.Release()
	h.ServeHTTP(w, r.WithContext(&t))
}

// timedStream gives up on a caller who does not read one stream of HTTP/2, while the connection goes on.
type timedStream struct {
	http.ResponseWriter
	link *budget.Link
}

// Unwrap is for http.ResponseController.
func (w timedStream) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// timed removes the deadline afterwards, because it would also end a stream that only waits.
func (w timedStream) timed(write func() error) error {
	w.link.Begin()
	defer w.link.End()
	control := http.NewResponseController(w.ResponseWriter)
	return cmp.Or(control.SetWriteDeadline(time.Now().Add(writeTimeout)), write(),
		control.SetWriteDeadline(time.Time{}))
}

func (w timedStream) Write(b []byte) (int, error) {
	return httpbase.WriteInParts(b, httpbase.PartBytes, func(part []byte) (n int, err error) {
		err = w.timed(func() error { n, err = w.ResponseWriter.Write(part); return err })
		return n, err
	})
}

// FlushError is for http.ResponseController.
func (w timedStream) FlushError() error {
	return w.timed(http.NewResponseController(w.ResponseWriter).Flush)
}

// ShutdownHTTP is Server.Shutdown for an HTTP server.
func ShutdownHTTP(ctx context.Context, s *http.Server) {
	if s.Shutdown(ctx) != nil {
		_ = s.Close() // its error is that of listeners, which are closed already
	}
}
