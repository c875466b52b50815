package learners

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// readParameters returns the query parameters of a read, except its timeout.
func readParameters(r store.Read) url.Values {
	query := url.Values{"consistency": {string(cmp.Or(r.Consistency, store.Linearizable))}}
	if r.MaxAge != 0 {
		query.Set("max_age", r.MaxAge.String())
	}
	if r.Seen != 0 {
		query.Set("session_token", storeio.SessionToken(r.Seen))
	}
	return query
}

// fetchOne sends a request for JSON to one learner. If the learner refuses, it returns both the response and an error.
func (c *Client) fetchOne(ctx context.Context, at attempt, r *request) (*Response, error) {
	r.maxBytes = maxJSONBytes
	response, err := c.send(ctx, at, r)
	if err != nil {
		return nil, err
	}
	return response, response.Err()
}

// holdConnection charges a connection to a learner to the user's budget. ok is false if the budget has no room.
func (c *Client) holdConnection(ctx context.Context) (release func(), ok bool) {
	caller := budget.TicketOf(ctx).Caller()
	file := budget.Hold{Account: c.node.Budget.Files, Caller: caller}
	memory := budget.Hold{Account: c.node.Budget.Open, Caller: caller}
	release = func() { file.Release(); memory.Release() }
	if ok = caller == "" || file.Try(1) && memory.Try(budget.ConnectionBytes); !ok {
		release()
	}
	return release, ok
}

// fetch sends a user's GET to one learner after another, until one answers. It fails if the budget has no room for the
// connection.
func (c *Client) fetch(ctx context.Context, q askOptions, r *request) (response *Response, err error) {
	r.method = http.MethodGet
	release, ok := c.holdConnection(ctx)
	if !ok {
		return nil, (&failures{isOverloaded: true}).err()
	}
	defer release()
	err = c.ask(ctx, q, func(at attempt) (err error) {
		response, err = c.fetchOne(ctx, at, r)
		return err
	})
	return response, err
}

// get is like fetch, and decodes the answer.
func (c *Client) get(ctx context.Context, q askOptions, r *request, into any) error {
	response, err := c.fetch(ctx, q, r)
	if err != nil {
		return err
	}
	err = json.Unmarshal(response.Body, into)
	api.RestoreKeys(into)
	return err
}

// Forward sends a user's GET to a learner's route. Call it inside budget.Ticket.Fit, which retries it when there is
// memory for the answer. If a healthy learner has refused the request, Forward returns that response.
func (c *Client) Forward(ctx context.Context, read store.Read, header http.Header, to *url.URL) (*Response, error) {
	defer budget.TimingOf(ctx).Begin().End(timing.Learner)
	return c.forward(ctx, askOptions{timeout: read.Timeout, isCounted: true}, read.Caller, header, to)
}

// forward implements Forward and AwaitPlace. It reserves memory for the answer with the ticket in ctx. WholeAnswer
// fails if there is no room now, whereas Force counts the bytes even then.
func (c *Client) forward(ctx context.Context, q askOptions, by store.Caller, header http.Header,
	to *url.URL) (*Response, error) {
	ticket := budget.TicketOf(ctx)
	reserve := func(from *learner, bytes int64) error {
		if c.ownReader(from) == nil {
			return ticket.WholeAnswer(bytes)
		}
		ticket.Force(bytes) // the learner has reserved room in the same budget until the answer is read
		return nil
	}
	response, err := c.fetch(ctx, q, &request{path: to.EscapedPath(), parameters: to.Query(), header: header,
		token: by.Token, reserve: reserve})
	if response != nil && conditionOf(err) == working {
		return response, nil
	}
	return nil, err
}

// Place implements store.Reads. It waits until a caller's place in the queue of a lock or an election is the first.
func (c *Client) Place(ctx context.Context, read store.Read, q kv.Queue, place store.Place) (store.Place, error) {
	query := url.Values{}
	if read.Seen != 0 {
		query = readParameters(read)
	}
	query.Set("token", strconv.FormatUint(uint64(place.Token), 10))
	// Return as soon as the node begins to stop, so that the caller still has time to leave the queue.
	ctx, cancel := c.untilCutOff(ctx)
	defer cancel()
	defer context.AfterFunc(c.node.Life, cancel)()
	r := &request{path: store.QueuePath(q, place.Name), parameters: query, token: read.Caller.Token,
		header: http.Header{"Prefer": {storeio.Minimal}}}
	err := c.retry(ctx, read.Timeout, func(timeout time.Duration) (done bool, err error) {
		var queue api.Queue
		if err = c.get(ctx, askOptions{timeout: timeout, isLongPoll: true}, r, &queue); err == nil {
			place = place.In(placesOf(queue))
		}
		return place.Ahead == 0, err
	})
	if cause := context.Cause(ctx); place.Ahead > 0 && store.IsCutOff(cause) {
		err = cause
	}
	return place, err
}

func placesOf(queue api.Queue) (places []kv.Place) {
	if queue.Holder != nil {
		queue.Queue = append(queue.Queue, *queue.Holder)
	}
	for _, p := range queue.Queue {
		places = append(places, kv.Place{Name: p.Name, Token: kv.Revision(p.Token), Key: p.Key, Lease: p.Lease,
			Value: p.Value,
			Ahead: p.Ahead})
	}
	return places
}

// Lease implements store.Reads.
func (c *Client) Lease(ctx context.Context, read store.Read, id kv.LeaseID) (out store.Lease, err error) {
	var noLeaseErr error
	err = c.retry(ctx, read.Timeout, func(timeout time.Duration) (bool, error) {
		var lease api.Lease
		r := &request{path: "/lease/" + id.String(), parameters: readParameters(read), token: read.Caller.Token}
		err := c.get(ctx, askOptions{timeout: timeout, isLongPoll: true}, r, &lease)
		if serve.CodeOf(err) == store.NoLease {
			noLeaseErr, err = err, nil
		}
		out = store.Lease{LeaseInfo: kv.LeaseInfo{ID: lease.ID, TTL: paxos.LogTime(lease.TTL), Keys: lease.Keys},
			Remaining: paxos.LogTime(lease.Remaining)}
		return true, err
	})
	return out, errors.Join(err, noLeaseErr)
}

// retry repeats ask until it reports done or the timeout passes, and pauses after each error. It returns nil if any
// call succeeded, even if none was done, and otherwise the last error.
func (c *Client) retry(ctx context.Context, timeout time.Duration,
	ask func(attemptTimeout time.Duration) (done bool, err error)) error {
	end, attemptTimeout := time.Now().Add(timeout), timeout
	if len(c.ranking().learners) > 1 {
		attemptTimeout = timeout / 2 // a learner that hangs must not use up the whole timeout
	}
	lastErr, answered := errors.New("there was no time to ask a learner"), false
	for pause := firstPause; time.Until(end) > time.Millisecond && ctx.Err() == nil; {
		done, err := ask(min(attemptTimeout, time.Until(end)))
		if err == nil {
			answered = true
			if done {
				break
			}
			continue
		}
		if lastErr = err; store.IsUnauthenticated(err) { // only another login can help
			return err
		}
		if !sleep.For(ctx, min(pause, time.Until(end))) {
			break
		}
		pause = min(2*pause, maxPause/2)
	}
	if answered {
		return nil
	}
	return lastErr
}

// AwaitPlace is like Forward, for a user who waits in the queue of a lock or an election. The wait counts against the
// limits on files and watches, and ends when this node is cut off (see untilCutOff).
func (c *Client) AwaitPlace(ctx context.Context, read store.Read, header http.Header, to *url.URL) (*Response, error) {
	defer budget.TimingOf(ctx).Restart() // the caller has asked for this wait
	// The wait has a connection to its learner.
	file := budget.Hold{Account: c.node.Budget.Files, Caller: read.Caller.Name()}
	if !file.Try(1) {
		return nil, store.ErrWatches
	}
	defer file.Release()
	done, err := c.Watches.Open(read.Caller, budget.ConnectionBytes)
	if err != nil {
		return nil, err
	}
	defer done()
	ctx, cancel := c.untilCutOff(ctx)
	defer cancel()
	// The answer must arrive before the user gives up, even if a thousand waits end together. A user who gives up
	// closes the connection and starts over.
	q := askOptions{timeout: read.Timeout - min(read.Timeout/5, time.Second), isLongPoll: true}
	response, err := c.forward(ctx, q, read.Caller, header, to)
	if cause := context.Cause(ctx); store.IsCutOff(cause) {
		return nil, cause
	}
	return response, err
}

// Limits returns a learner's limits. The request needs no login.
func (c *Client) Limits(ctx context.Context) (api.Limits, error) {
	var health struct{ Limits api.Limits }
	err := c.get(ctx, askOptions{timeout: c.node.Timeout(0), isCounted: true}, &request{path: "/health"}, &health)
	return health.Limits, err
}
