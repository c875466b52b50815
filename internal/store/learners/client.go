// Package learners is the client through which a client service asks learners. It reads single keys over a stream, and
// everything else by HTTP requests. If a learner fails, it asks another (choice.go): a read changes nothing, so it is
// safe to repeat.
//
// It serves no endpoint. internal/store and internal/store/flat read through it, internal/frontend/rest/relay passes
// its answers on unchanged, and internal/frontend/rest/reads answers at the learner.
package learners

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/client/wire"
	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/base/network"
	"paxos/internal/node/serve"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/query"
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

// Client asks learners. Its methods may be called concurrently.
type Client struct {
	*store.Node
	Watches *store.WatchLimit // open watches and waits
	// Own returns the reader of the learner in this process, or nil while that does not run. Own itself may be nil.
	Own func() *store.Reader
	// IsDead reports whether gossip calls a node dead. The book must signal each change. IsDead may be nil.
	IsDead func(paxos.NodeID) bool

	served   *metrics.OpenCounts // answers, by learner; may be nil
	book     Book
	dialer   tlsnet.Dialer
	requests *http.Transport
	querying *budget.Account
	closed   context.Context // ends the probes
	close    context.CancelFunc

	// failingSince is when the first probe began that found a new failure. It is nil if a probe has succeeded since.
	failingSince atomic.Pointer[time.Time]

	mu     sync.Mutex // held while a ranking is made
	ranked atomic.Pointer[ranking]
}

// New returns a client. It connects when it is first used.
func New(n *store.Node, book Book, dialer tlsnet.Dialer, served *metrics.OpenCounts) *Client {
	c := &Client{
		Node:     n,
		Watches:  &store.WatchLimit{Budget: &n.Budget},
		served:   served,
		book:     book,
		dialer:   dialer,
		requests: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second},
		querying: budget.NewAccount(budget.Terms{Size: queriesAtOnce + 1, Spare: 1}),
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

// Question is a request to a learner.
type Question struct {
	Method  string
	Header  http.Header
	Token   string // proves who asks; "" for nobody
	Timeout time.Duration
	Path    func(share time.Duration) string // returns path and query for a learner that may take this long
	Read    *wire.Read                       // the same request for a stream; nil if a stream cannot carry it
	Key     string                           // of Read
	// AfterNoQuorum, if not 0, is the time for the other learners once one has found no quorum.
	AfterNoQuorum time.Duration

	waits   bool         // the learner may answer at the end of its time, so it gets all of it
	decoded bool         // the whole answer is decoded here, and not passed on
	login   bool         // it is not counted as a read
	query   *query.Query // the body of the request; nil for none
	queryAs *store.Read  // how the learner in this process answers query
}

// Ask asks one learner after another until one answers. Each gets half of the remaining time, the last all of it.
func (c *Client) Ask(ctx context.Context, q Question) (*Answer, error) {
	var (
		end    = time.Now().Add(q.Timeout)
		tried  []*learner
		behind *learner // it might still answer, if it had more time
		failed failures
	)
	for {
		r := c.ranking()
		l, share := r.choose(tried), time.Until(end)
		if l == nil && share > q.Timeout/4 { // the learners after a slow one failed at once
			l, behind = behind, nil
		} else if !q.waits && len(tried) < len(r.learners)-1 {
			share /= 2
		}
		if l == nil || len(tried) > 0 && (ctx.Err() != nil || q.waits && share <= 0) {
			return failed.result()
		}
		if c.IsIsolated() && c.ownReader(l) == nil {
			tried, failed.silent = append(tried, l), []string{string(c.Settings.ID) + " " + paxos.IsIsolated}
			continue
		}
		at, begun := attempt{l, c.enter(l), max(share, time.Millisecond)}, time.Now()
		got, err := c.askOne(ctx, &q, at)
		l.leave()
		condition := conditionOf(got, err)
		switch {
		case serve.LacksRoom(err):
			return nil, err
		case condition == working:
			if !q.waits && !q.login && (q.query == nil || q.query.Kind != query.Feed) {
				c.served.Of(string(l.id)).Add(1)
			}
			got.from = l
			return got, nil
		case at.term.Err() != nil && ctx.Err() == nil && time.Now().Before(end):
			tried = nil // the better learner may be one that has failed this question before
			continue
		case errors.Is(err, errFull), c.isCrowdedOut(l, err):
			failed.full = true
		case err != nil:
			failed.silent = append(failed.silent, l.silence(time.Since(begun), err))
		default:
			failed.noteRefusal(got)
			if left := q.AfterNoQuorum; left > 0 && left < time.Until(end) && got.Code() == serve.NoQuorum {
				end = time.Now().Add(left)
			}
			if got.Status == http.StatusGatewayTimeout && !slices.Contains(tried, l) {
				behind = l
			}
		}
		if tried = append(tried, l); ctx.Err() == nil && !errors.Is(err, errFull) && !got.isBusy() &&
			!got.lacksValue() {
			c.demote(l, condition)
		}
	}
}

// isCrowdedOut reports whether the learner in this process has timed out while callers wait for their turns here.
func (c *Client) isCrowdedOut(l *learner, err error) bool {
	return (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) && c.ownReader(l) != nil &&
		(c.Budget.Memory.HasWaiters() || c.Budget.Processors.HasWaiters())
}

// attempt is one learner's turn to answer a question.
type attempt struct {
	*learner
	term  context.Context // ends if the question should go to a better learner
	share time.Duration   // of the question's time
}

// failures collects why learners did not answer a question.
type failures struct {
	refusal *Answer
	silent  []string
	full    bool
}

// noteRefusal keeps the last refusal, or that of a learner which is merely behind, because that learner hears a quorum.
func (f *failures) noteRefusal(got *Answer) {
	if f.refusal == nil || f.refusal.Code() != serve.NotAppliedYet {
		f.refusal = got
	}
}

// result returns the result of the question when all learners have failed.
func (f *failures) result() (*Answer, error) {
	switch {
	case f.full:
		return nil, &serve.Error{Code: serve.Overloaded,
			Detail: "too many reads are waiting at this node",
			Hint:   "nothing was changed; try again in a second, or ask another client service or a learner"}
	case f.refusal != nil:
		return f.refusal, nil
	case len(f.silent) > 0:
		return nil, noLearner(strings.Join(f.silent, "; "))
	}
	return nil, noLearner("no learner is known")
}

// noLearner returns the error that no learner answered. A learner that timed out is at least running.
func noLearner(why string) error {
	hint := "nothing was changed; start a learner; see /gossip/nodes for a list of the nodes"
	if strings.Contains(why, " gave no answer within ") {
		hint = "nothing was changed; the learner is running, but is still catching up or is busy: try again"
	}
	return &serve.Error{Code: serve.NoLearner, Detail: why, Hint: hint}
}

// silence describes why a learner did not answer.
func (l *learner) silence(waited time.Duration, err error) string {
	if errors.Is(err, context.Canceled) {
		err = context.DeadlineExceeded // its time was up
	}
	quiet := client.NoAnswer(l.address, waited, err)
	name := string(l.id) + " at " + quiet.Address
	if what, why, more := strings.Cut(quiet.Why, ": "); more {
		return fmt.Sprintf("%s %s (%s)", name, what, why)
	}
	return name + " " + quiet.Why
}

// askOne asks one learner in the cheapest way: by a call, over a stream, or by a request. If there is no stream, or it
// breaks, askOne sends a request.
func (c *Client) askOne(ctx context.Context, q *Question, at attempt) (*Answer, error) {
	if own := c.ownReader(at.learner); own != nil && q.query != nil && q.query.Kind != query.Feed {
		return call(ctx, own, q, at)
	}
	if q.Read != nil {
		begun := time.Now()
		if got, err := at.read(q, c.waitFor(at.share)); got != nil || err != nil {
			return got, err
		}
		at.share = max(at.share-time.Since(begun), time.Millisecond)
	}
	if q.query != nil {
		return c.requestQuery(ctx, q, at)
	}
	return c.request(ctx, q, at)
}

// waitFor returns how long to wait for a learner that was given share. A live learner replies by then, if only
// with an error.
func (c *Client) waitFor(share time.Duration) time.Duration {
	return share + min(share, c.Settings.RequestTimeout)/4
}
