package learners

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

// maxConcurrentQueries limits concurrent query requests, because each needs a connection. Further queries wait.
const maxConcurrentQueries = 32

// Query implements store.Querier.
func (c *Client) Query(ctx context.Context, read store.Read, q *store.Query) (a store.Answer, _ error) {
	times, step := budget.TimingOf(ctx), timing.Learner
	if _, only := q.OnlyKey(); only {
		step = read.WaitsFor() // finding one key takes no time
	}
	times.SetSubject(nil, q)
	defer times.Begin().End(step)
	begun := time.Now()
	read.Consistency = cmp.Or(read.Consistency, store.Linearizable)
	options := askOptions{timeout: c.node.Timeout(read.Timeout), isCounted: q.Kind != store.QueryFeed}
	err := c.ask(ctx, options, func(at attempt) (err error) {
		a, err = c.queryOne(ctx, at, read, q)
		a.Source = store.Source{Consistency: read.Consistency, Learner: at.id, Revision: a.Revision,
			Applied: a.Applied, Age: a.Source.Age}
		return err
	})
	if err != nil {
		return store.Answer{}, err
	}
	if read.Consistency == store.Linearizable && a.Source.Age < 0 { // a stream omits this read's age
		a.Source.Age = time.Since(begun).Milliseconds()
	}
	return a, q.Reserve(budget.TicketOf(ctx), a.Bytes())
}

// queryOne asks one learner in the cheapest way: by a function call, on the stream, or by an HTTP request.
func (c *Client) queryOne(ctx context.Context, at attempt, read store.Read, q *store.Query) (store.Answer, error) {
	if own := c.ownReader(at.learner); own != nil && q.Kind != store.QueryFeed {
		return queryLocal(ctx, at, own, read, q)
	}
	if key, only := q.OnlyKey(); only && len(key) <= c.node.Settings.MaxKeyBytes && read.Consistency != store.Bounded {
		if a, err := c.readOnStream(&at, read, key); !errors.Is(err, errNeedsRequest) {
			return a, err
		}
	}
	return c.postQuery(ctx, at, read, q)
}

// ownReader returns the reader of l if l runs in this process, or else nil.
func (c *Client) ownReader(l *learner) *store.Reader {
	if c.Own == nil || l != c.ranked.Load().own {
		return nil
	}
	return c.Own()
}

// queryLocal asks the learner in this process, which checks the rights of the caller whom this node has identified. It
// gives up when at.preempt ends, which means that the read should move to a better learner. The answer shares memory
// with the learner's state: its keys, and the values that are not on disk.
func queryLocal(ctx context.Context, at attempt, own *store.Reader, read store.Read,
	q *store.Query) (a store.Answer, err error) {
	read.Timeout = at.timeout
	if key, only := q.OnlyKey(); only {
		var found store.KeyRead
		found, a.Source, err = own.Key(at.preempt, read, key, budget.TicketOf(ctx))
		a = store.AnswerOfKey(&found, a.Source)
	} else { // this query may have to wait for the budget
		queryCtx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(at.preempt, cancel)()
		a, err = own.Query(queryCtx, read, q)
	}
	if serve.LacksRoom(err) {
		err = cmp.Or(at.preempt.Err(), err)
	}
	return a, err
}

// postQuery sends a query as POST /query. Most queries first wait for one of maxConcurrentQueries permits.
func (c *Client) postQuery(ctx context.Context, at attempt, read store.Read, q *store.Query) (store.Answer, error) {
	ticket, isFeed := budget.TicketOf(ctx), q.Kind == store.QueryFeed
	switch {
	case isFeed: // a poll for events mostly waits and has a small answer: no limit
	case read.Seen != 0 && (q.IsPage() || q.Kind == store.QueryLease || q.Kind == store.QueryLeases):
		// REST lets a caller name any slot. The query may wait long for it, so it must not block other queries.
		release, ok := c.holdConnection(ctx)
		if !ok {
			return store.Answer{}, errFull
		}
		defer release()
	default:
		permit := budget.Hold{Account: c.queryLimit, Caller: ticket.Caller()}
		if permit.Reserve(ctx, 1, at.timeout) != nil {
			return store.Answer{}, cmp.Or(ctx.Err(), errFull) // the learner was not asked, so it is not silent
		}
		defer permit.Release()
	}
	response, err := c.send(ctx, at, &request{
		method:     http.MethodPost,
		path:       "/query",
		parameters: readParameters(read),
		token:      read.Caller.Token,
		body:       q.Append(nil),
		maxBytes:   math.MaxInt32, // the answer must fit into one gRPC message
		reserve:    func(_ *learner, bytes int64) error { return q.Reserve(ticket, bytes) },
		mayExtend:  !isFeed, // a stuck learner sends "102 Processing" too; a poll must move on
	})
	if err == nil {
		err = response.Err()
	}
	if err != nil {
		return store.Answer{}, err
	}
	return decodeAnswer(q.Kind, response.Body, response.Header.Get(api.HeaderAge))
}

// decodeAnswer decodes the answer to a query. age is in ms, or "" if the learner has reported no age.
func decodeAnswer(kind store.QueryKind, body []byte, age string) (store.Answer, error) {
	a, err := store.ReadAnswer(kind, body)
	if a.Source.Age = -1; err == nil && age != "" {
		a.Source.Age, err = strconv.ParseInt(age, 10, 64)
	}
	return a, err
}
