// Package edge holds the code that the front ends for etcd's and Consul's APIs share: their access to the node, and the
// accepting of their connections, with or without TLS.
//
// It implements no API itself: the packages etcd and consul do. They read and write through internal/store.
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
	"paxos/internal/node/httpio"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/storeconfig"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// Parts are the components of a client service that a front end uses.
type Parts struct {
	Settings *storeconfig.Settings
	Store    *store.Store
	Catalog  *catalog.Registry
	Status   func() *Status   // never blocks; the result must not be modified
	Identity *tlsnet.Identity // nil for no TLS
	// OwnTLS means that Identity belongs to this port, and not to the node.
	OwnTLS bool
	// HandshakeFailed counts and logs a refused TLS handshake.
	HandshakeFailed func(error)
	// Limits asks a learner for its limits.
	Limits func(context.Context) (api.Limits, error)
	// RemoveMember removes a member that is not running from Status.Members.
	RemoveMember func(paxos.NodeID)
	// Refuse returns why an HTTP request must be refused, or nil. For example, it refuses requests from another site's
	// page.
	Refuse   func(*http.Request) error
	Requests *metrics.Requests // nil for no metrics
	Metrics  *metrics.Page     // the metrics of the whole process
	Log      *log.Logger       // for panics, and connections that fail
}

// NeedsTLS reports whether the port refuses connections without TLS.
func (p *Parts) NeedsTLS() bool { return p.OwnTLS || p.Settings.TLS.ForAll() }

// Status is a client service's view of its cluster. All fields but Cluster and Leader come from gossip.
type Status struct {
	Cluster paxos.ClusterID
	// Leader is the address of the proposer that leads, or "" if this node does not serve writes.
	Leader    string
	Ballot    paxos.Number // the number of the highest ballot that this node has seen
	Proposers []Proposer   // sorted by id
	Members   []Member     // sorted by id
}

// Proposer is a running proposer.
type Proposer struct {
	ID      paxos.NodeID
	Address string
}

// Member is a client service that answers etcd's API.
type Member struct {
	ID  paxos.NodeID
	URL string
	// Away means that the member is not running. It stays listed, so that clients use it again when it is back.
	Away bool
}

// FrontEnd is the server of etcd's or Consul's API.
type FrontEnd interface {
	// Serve answers on a listener until Shutdown.
	Serve(net.Listener)
	// Shutdown lets requests finish until ctx ends, and then closes all connections.
	Shutdown(ctx context.Context)
}

const (
	// BudgetWaitTimeout is how long an answer waits for its turn in the memory budget, if its request has no deadline.
	BudgetWaitTimeout = time.Minute
	// firstBytesTimeout is how long a connection may take for its first bytes, and a request for its header.
	firstBytesTimeout = 5 * time.Second
	// surplusLifetime is how long a connection that exceeds the memory budget stays open. It is short, because other
	// connections wait to be accepted meanwhile.
	surplusLifetime = 2 * time.Second
	// writeTimeout is how long a caller may take to read a part of an answer.
	writeTimeout = 30 * time.Second
	idleTimeout  = 12 * time.Minute // as over REST
)

// NewHTTPServer returns a server for the connections from Accept. It sends refusals as plain text.
func (p *Parts) NewHTTPServer(h http.Handler) *http.Server {
	guarded := func(w http.ResponseWriter, r *http.Request) {
		if !PeerOf(r).Secure && p.NeedsTLS() {
			http.Error(w, "this port is for TLS only: use https://, and the authority of its certificate",
				http.StatusBadRequest)
		} else if err := p.Refuse(r); err != nil {
			problem := storeio.Problem(err)
			http.Error(w, problem.Detail+"; "+problem.Hint, problem.Status)
		} else {
			p.serveWithTicket(h, w, r)
		}
	}
	return &http.Server{
		Handler:           http.HandlerFunc(guarded),
		ReadHeaderTimeout: firstBytesTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpio.SmallRequestBytes,
		ErrorLog:          p.Log,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, c.RemoteAddr())
		},
	}
}

// serveWithTicket serves a request with a budget.Ticket as its context, through which the handler reserves memory.
func (p *Parts) serveWithTicket(h http.Handler, w http.ResponseWriter, r *http.Request) {
	peer := PeerOf(r)
	link := peer.link
	if peer.IsSurplus() {
		w.Header().Set("Connection", "close")
	}
	// Only HTTP/2 gets a timedStream. Over HTTP/1, each part that it writes would be a chunk of its own, and some
	// clients treat a chunk as a whole message.
	if r.ProtoMajor == 2 {
		isUrgent := r.Method == http.MethodGet || r.URL.Path == "/v3/lease/keepalive" // only etcd's port has HTTP/2
		call := budget.Hold{Caller: peer.Address, Urgent: isUrgent}
		if !p.Store.Budget.TryOpen(&call, budget.CallBytes) {
			http.Error(w, budget.ErrBusy.Error(), http.StatusTooManyRequests)
			return
		}
		defer call.Release()
		link = &budget.Link{Cut: link.Cut}
		w = timedStream{w, link}
	}
	t := p.Store.Budget.Ticket(r.Context(), peer.Address, link, BudgetWaitTimeout)
	t.Connection = peer.Connection
	defer t.Release()
	h.ServeHTTP(w, r.WithContext(&t))
}

// timedStream limits the time of each write to an HTTP/2 stream, in case the client stops reading that one stream while
// the connection stays alive.
type timedStream struct {
	http.ResponseWriter
	link *budget.Link
}

// Unwrap is for http.ResponseController.
func (w timedStream) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// withDeadline calls write with a write deadline. It removes the deadline afterwards, because it would also end an idle
// stream.
func (w timedStream) withDeadline(write func() error) error {
	w.link.Begin()
	defer w.link.End()
	control := http.NewResponseController(w.ResponseWriter)
	return cmp.Or(control.SetWriteDeadline(time.Now().Add(writeTimeout)), write(),
		control.SetWriteDeadline(time.Time{}))
}

func (w timedStream) Write(b []byte) (int, error) {
	return httpio.WriteInParts(b, httpio.PartBytes, func(part []byte) (n int, err error) {
		err = w.withDeadline(func() error { n, err = w.ResponseWriter.Write(part); return err })
		return n, err
	})
}

// FlushError is for http.ResponseController.
func (w timedStream) FlushError() error {
	return w.withDeadline(http.NewResponseController(w.ResponseWriter).Flush)
}

// ShutdownHTTP implements Server.Shutdown for an HTTP server.
func ShutdownHTTP(ctx context.Context, s *http.Server) {
	if s.Shutdown(ctx) != nil {
		_ = s.Close() // can fail only for the listeners, which are closed already
	}
}
