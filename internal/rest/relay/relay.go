package relay

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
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
	"paxos/internal/rest/httpio"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/tlsnet"
	"paxos/paxos"
)

const (
	// Between two attempts to reach a learner, growing.
	firstPause = 20 * time.Millisecond
	mostPause  = time.Second
)

// Book knows where nodes are.
type Book interface {
	Addresses(paxos.NodeID) []string
	Changed() <-chan struct{} // closed when an address changes; another one then
}

// Relay asks learners.
type Relay struct {
	*httpio.Endpoint
	Watches *store.WatchLimit // watches and waits that are open here
	book    Book
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // to any learner
	http    *http.Client
	known   atomic.Pointer[learners]
	reads   *learnerStreams
	waitsAt atomic.Uint32 // which learner is asked for places and leases

	queriesAt atomic.Uint32 // which learner is asked first for a query
	querying  *semaphore.Weighted
}

// New makes a relay.
func New(e *httpio.Endpoint, book Book, dialer tlsnet.Dialer) *Relay {
	dial := dialer.To(certs.Node{Role: paxos.LearnerRole})
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second,
		DialContext: dial}
	return &Relay{Endpoint: e, Watches: &store.WatchLimit{Most: store.MostWatches}, book: book, dial: dial,
		http:  &http.Client{Transport: transport},
		reads: newLearnerStreams(e.Measures.Batches, dial), querying: semaphore.NewWeighted(queriesAtOnce)}
}

// Close ends all streams to learners.
func (r *Relay) Close() {
	r.http.CloseIdleConnections()
	r.reads.close()
}

// learners are the addresses of learners, as long as the book has this channel.
type learners struct {
	addresses []string
	changed   <-chan struct{}
	of        *paxos.Configuration
}

// learners gives the addresses of all learners, in the order of this service. Nobody may
// change the list.
func (r *Relay) learners() []string {
	changed := r.book.Changed() // before the addresses: a later change is seen next time
	of := r.Loop.Configuration()
	if k := r.known.Load(); k != nil && k.changed == changed && k.of == of {
		return k.addresses
	}
	k, c := &learners{changed: changed, of: of}, r.Configuration()
	list := c.Learners
	if !c.Complete() {
		list = c.Before.Learners // newcomers may still be fetching the state
	}
	first := int(crc32.ChecksumIEEE([]byte(r.Settings.ID))) % len(list)
	for _, id := range paxos.Union(list[first:], list[:first], c.Learners) {
		k.addresses = append(k.addresses, r.book.Addresses(id)...)
	}
	r.known.Store(k)
	return k.addresses
}

// question is what a client service asks learners.
type question struct {
	method  string
	header  http.Header
	token   string // which proves who asks; "" for nobody
	timeout time.Duration
	path    func(share time.Duration) string // for a learner that may take so long
	read    *wire.Read                       // the same for a stream, nil if it is for none
	key     string                           // of read
	query   *query.Query                     // the body of the request, nil for none
}

// ask asks learners, one after the other, until one can answer. Which one is asked first
// stays the same, so that a reader does not jump back and forth in time while that learner
// lives. Each has half of the time that is left, the last one all of it.
func (r *Relay) ask(ctx context.Context, q question) (*answer, error) {
	a := attempts{relay: r, question: q, end: time.Now().Add(q.timeout)}
	addresses := r.learners()
	for i, address := range addresses {
		if got := a.ask(ctx, address, min(2, len(addresses)-i)); got != nil {
			return got, nil
		}
	}
	// Those after a slow one were gone at once, perhaps.
	if a.behind != "" && time.Until(a.end) > q.timeout/4 {
		if got := a.ask(ctx, a.behind, 1); got != nil {
			return got, nil
		}
	}
	return a.last()
}

// attempts are those to have one question answered.
type attempts struct {
	relay *Relay
	question
	end     time.Time
	refusal *answer
	behind  string // the address of a learner that might still answer, if it had more time
	silent  []string
	full    bool
}

func (a *attempts) ask(ctx context.Context, address string, parts int) *answer {
	share, begun := max(time.Until(a.end)/time.Duration(parts), time.Millisecond), time.Now()
	got, err := a.relay.askOne(ctx, a.question, address, share)
	switch {
	case errors.Is(err, errFull):
		a.full = true
	case err != nil:
		a.silent = append(a.silent, a.relay.silence(address, time.Since(begun), err))
	case got.status < http.StatusInternalServerError:
		a.relay.Measures.Served.Of(string(got.learner())).Add(1)
		return got
	default:
		got.close()
		a.refusal = got
		if got.status == http.StatusGatewayTimeout {
			a.behind = address
		}
	}
	return nil
}

// last is the answer if no learner had one.
func (a *attempts) last() (*answer, error) {
	switch {
	case a.full:
		return nil, &store.Error{Code: store.Overloaded,
			Detail: "as many reads wait for an answer here as there is room for",
			Hint:   "nothing was changed; try again in a second, ask another client service, or a learner itself"}
	case a.refusal != nil:
		return a.refusal, nil
	case len(a.silent) > 0:
		return nil, noLearner(strings.Join(a.silent, "; "))
	}
	return nil, noLearner("no learner is known")
}

// noLearner says that no learner answered. One that is silent, and not gone, runs.
func noLearner(why string) error {
	hint := "nothing was changed; start a learner; see /gossip/nodes for who is there"
	if strings.Contains(why, " gave no answer within ") {
		hint = "nothing was changed; a learner runs there, and loads what was written before its start, or is busy: " +
			"try again"
	}
	return &store.Error{Code: store.NoLearner, Detail: why, Hint: hint}
}

// silence says in a sentence that a learner gave no answer, and why.
func (r *Relay) silence(address string, waited time.Duration, err error) string {
	if errors.Is(err, context.Canceled) {
		err = context.DeadlineExceeded // it had had its time
	}
	quiet := client.NoAnswer(address, waited, err)
	name := quiet.Address
	for _, id := range r.Configuration().ListedLearners() {
		if slices.Contains(r.book.Addresses(id), address) {
			name = string(id) + " at " + quiet.Address
		}
	}
	if what, why, more := strings.Cut(quiet.Why, ": "); more {
		return fmt.Sprintf("%s %s (%s)", name, what, why)
	}
	return name + " " + quiet.Why
}

// askOne asks one learner: over the stream to it, if there is one and the question is for
// streams; otherwise, or if the stream breaks, by a request.
func (r *Relay) askOne(ctx context.Context, q question, address string, share time.Duration) (*answer, error) {
	if q.read != nil {
		begun := time.Now()
		got, asked, err := r.reads.to(address).ask(q, share, r.waitFor(share))
		if got != nil || err != nil {
			return got, err
		}
		if asked {
			share = max(share-time.Since(begun), time.Millisecond)
		}
	}
	if q.query != nil {
		return r.requestQuery(ctx, q, address, share)
	}
	return r.request(ctx, q, address, share)
}

// waitFor is how long a learner is waited for that was given a share: if it lives, it answers
// in time, if only that it has no answer.
func (r *Relay) waitFor(share time.Duration) time.Duration {
	return share + min(share, r.Settings.RequestTimeout)/4
}

// wait reports whether ctx has not ended before the time was over.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
