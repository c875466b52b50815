// Package learners is the client through which a client service asks learners. It reads single keys over a stream, and
// everything else by HTTP requests. If a learner is silent or gone, it asks another: a read changes nothing, so it is
// safe to repeat.
//
// It serves no endpoint. internal/store and internal/store/flat read through it, internal/rest/relay passes its answers
// on unchanged, and internal/rest/reads answers at the learner.
package learners

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/client"
	"paxos/client/wire"
	"paxos/internal/certs"
	"paxos/internal/metrics"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/tlsnet"
	"paxos/internal/tuning"
	"paxos/paxos"
)

const (
	// The pause between two attempts to reach a learner grows from firstPause to mostPause.
	firstPause = 20 * time.Millisecond
	mostPause  = time.Second
)

// Book knows the addresses of nodes.
type Book interface {
	Addresses(paxos.NodeID) []string
	Changed() <-chan struct{} // is closed and replaced when an address changes
}

// Meters are a client's metrics. Each may be nil.
type Meters struct {
	Served  *metrics.OpenCounts // answers, by learner
	Batches *tuning.BatchMeter  // reads that are written together
}

// Client asks learners. Its methods may be called concurrently.
type Client struct {
	*store.Node
	Watches *store.WatchLimit // open watches and waits
	// Own returns the reader of the learner in this process, or nil while that does not run. Own itself may be nil.
	Own     func() *store.Reader
	served  *metrics.OpenCounts
	book    Book
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	http    *http.Client
	known   atomic.Pointer[addressList]
	reads   *learnerStreams
	waitsAt atomic.Uint32 // which learner is asked for places and leases

	queriesAt atomic.Uint32 // which learner is asked first for a query
	turnedAt  atomic.Int64  // when queriesAt last changed, by Node.Clock
	querying  *semaphore.Weighted
}

// New returns a client. It connects when it is first used.
func New(n *store.Node, book Book, dialer tlsnet.Dialer, m Meters) *Client {
	dial := dialer.To(certs.Node{Role: paxos.LearnerRole})
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second,
		DialContext: dial}
	return &Client{Node: n, Watches: &store.WatchLimit{Most: store.MostWatches}, served: m.Served, book: book,
		dial: dial, http: &http.Client{Transport: transport},
		reads: newLearnerStreams(m.Batches, dial), querying: semaphore.NewWeighted(queriesAtOnce)}
}

// Close ends all streams to learners.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.reads.close()
}

// Question is a request to a learner.
type Question struct {
	Method  string
	Header  http.Header
	Token   string // proves who asks; "" for nobody
	Timeout time.Duration
	Path    func(share time.Duration) string // returns path and query for a learner that may take this long
	Read    *wire.Read                       // the same request for a stream; nil if a stream cannot carry it
	Key     string                           // of Read
	query   *query.Query                     // the body of the request; nil for none
}

// Ask asks one learner after another until one answers. It always begins with the same learner, so that a reader does
// not jump back and forth in time while that learner lives. Each gets half of the remaining time, the last all of it.
func (c *Client) Ask(ctx context.Context, q Question) (*Answer, error) {
	a := attempts{client: c, Question: q, end: time.Now().Add(q.Timeout)}
	addresses := c.addresses()
	for i, address := range addresses {
		if got := a.ask(ctx, address, min(2, len(addresses)-i)); got != nil {
			return got, nil
		}
	}
	// If the learners after a slow one failed at once, the slow one gets the remaining time.
	if a.behind != "" && time.Until(a.end) > q.Timeout/4 {
		if got := a.ask(ctx, a.behind, 1); got != nil {
			return got, nil
		}
	}
	return a.last()
}

// attempts tracks the attempts to get an answer to one question.
type attempts struct {
	client *Client
	Question
	end     time.Time
	refusal *Answer
	behind  string // the address of a learner that might still answer, if it had more time
	silent  []string
	full    bool
}

func (a *attempts) ask(ctx context.Context, address string, parts int) *Answer {
	share, begun := max(time.Until(a.end)/time.Duration(parts), time.Millisecond), time.Now()
	got, err := a.client.askOne(ctx, a.Question, address, share)
	switch {
	case errors.Is(err, errFull):
		a.full = true
	case err != nil:
		a.silent = append(a.silent, a.client.silence(address, time.Since(begun), err))
	case got.Status < http.StatusInternalServerError:
		a.client.served.Of(string(got.learner())).Add(1)
		return got
	default:
		got.Close()
		a.refusal = got
		if got.Status == http.StatusGatewayTimeout {
			a.behind = address
		}
	}
	return nil
}

// last returns the result when all learners have failed.
func (a *attempts) last() (*Answer, error) {
	switch {
	case a.full:
		return nil, &store.Error{Code: store.Overloaded,
			Detail: "too many reads are waiting at this node",
			Hint:   "nothing was changed; try again in a second, or ask another client service or a learner"}
	case a.refusal != nil:
		return a.refusal, nil
	case len(a.silent) > 0:
		return nil, noLearner(strings.Join(a.silent, "; "))
	}
	return nil, noLearner("no learner is known")
}

// noLearner returns the error that no learner answered. A learner that timed out is at least running.
func noLearner(why string) error {
	hint := "nothing was changed; start a learner; see /gossip/nodes for a list of the nodes"
	if strings.Contains(why, " gave no answer within ") {
		hint = "nothing was changed; the learner is running, but is still catching up or is busy: try again"
	}
	return &store.Error{Code: store.NoLearner, Detail: why, Hint: hint}
}

// silence describes why a learner did not answer.
func (c *Client) silence(address string, waited time.Duration, err error) string {
	if errors.Is(err, context.Canceled) {
		err = context.DeadlineExceeded // its time was up
	}
	quiet := client.NoAnswer(address, waited, err)
	name := quiet.Address
	for _, id := range c.Configuration().ListedLearners() {
		if slices.Contains(c.book.Addresses(id), address) {
			name = string(id) + " at " + quiet.Address
		}
	}
	if what, why, more := strings.Cut(quiet.Why, ": "); more {
		return fmt.Sprintf("%s %s (%s)", name, what, why)
	}
	return name + " " + quiet.Why
}

// askOne asks one learner, over a stream if possible. If there is no stream, or it breaks, askOne sends a request.
func (c *Client) askOne(ctx context.Context, q Question, address string, share time.Duration) (*Answer, error) {
	if q.Read != nil {
		begun := time.Now()
		got, asked, err := c.reads.to(address).ask(q, share, c.waitFor(share))
		if got != nil || err != nil {
			return got, err
		}
		if asked {
			share = max(share-time.Since(begun), time.Millisecond)
		}
	}
	if q.query != nil {
		return c.requestQuery(ctx, q, address, share)
	}
	return c.request(ctx, q, address, share)
}

// waitFor returns how long to wait for a learner that was given share. A live learner replies by then, if only
// with an error.
func (c *Client) waitFor(share time.Duration) time.Duration {
	return share + min(share, c.Settings.RequestTimeout)/4
}
