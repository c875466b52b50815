// Package learners is the client through which a client service asks learners. If one fails, it asks another
// (choice.go): a read changes nothing, so it is safe to repeat.
//
// Every read of keys is a store.Query (query.go). Logins, waits for a lock and the other reads that have no query use
// the learner's REST routes (routes.go). internal/frontend/rest answers both at the learner.
package learners

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/base/network"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/paxos"
)

const (
	// The pause between two attempts to reach a learner grows from firstPause to maxPause.
	firstPause = 20 * time.Millisecond
	maxPause   = time.Second
)

// AddressBook knows the addresses of nodes.
type AddressBook interface {
	Addresses(paxos.NodeID) []string
	Changed() <-chan struct{} // is closed and replaced when an address changes
}

// Client asks learners. Its methods may be called concurrently.
type Client struct {
	Watches *store.WatchLimit // open watches and waits
	// Own returns the reader of the learner in this process, or nil while that learner is not running. Own itself may
	// be nil.
	Own func() *store.Reader
	// IsDead reports whether gossip considers a node dead. The address book must signal each change. IsDead may be nil.
	IsDead func(paxos.NodeID) bool

	node     *store.Shared
	served   *metrics.OpenCounts // counts the answers, by learner; may be nil
	book     AddressBook
	dialer   tlsnet.Dialer
	requests *http.Transport
	// queryLimit bounds the query requests that are open at once (see maxConcurrentQueries).
	queryLimit *budget.Account
	closed     context.Context // ends at Close, and with it the health probes and the connections
	close      context.CancelFunc

	// failingSince is the start of the first health probe that found a new failure. It is nil if a probe has succeeded
	// since.
	failingSince atomic.Pointer[time.Time]

	mu sync.Mutex // held while a ranking is made
	// ranked lists the learners in the order in which this node prefers them.
	ranked atomic.Pointer[ranking]
}

// New returns a client. It connects when it is first used.
func New(n *store.Shared, book AddressBook, dialer tlsnet.Dialer, served *metrics.OpenCounts) *Client {
	c := &Client{
		node:    n,
		Watches: &store.WatchLimit{Budget: &n.Budget},
		served:  served,
		book:    book,
		dialer:  dialer,
		requests: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64,
			IdleConnTimeout: 30 * time.Second},
		queryLimit: budget.NewAccount(budget.Sizes{Size: maxConcurrentQueries + 1, Spare: 1}),
	}
	c.closed, c.close = context.WithCancel(context.Background())
	c.requests.DialContext = c.dial
	c.ranked.Store(&ranking{})
	return c
}

// dial connects to a learner. Close ends the dial and the connection: http.Transport goes on dialing after a request
// has ended, and a stream waits for its answers.
func (c *Client) dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closed, cancel)()
	conn, err := c.dialer.Dial(ctx, address, certs.Node{Role: paxos.LearnerRole})
	if err != nil {
		return nil, err
	}
	return network.CloseAtEnd(c.closed, conn), nil
}

// Close ends all probes, and all streams to learners.
func (c *Client) Close() {
	c.close()
	c.requests.CloseIdleConnections()
	for _, l := range c.ranked.Load().learners {
		l.stream.Close()
	}
}
