package learners

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/kv"
	"paxos/paxos"
)

// parameters returns the query parameters of a read, except its timeout.
func parameters(r store.Read) url.Values {
	query := url.Values{"consistency": {string(cmp.Or(r.Consistency, store.Linearizable))}}
	if r.MaxAge != 0 {
		query.Set("max_age", r.MaxAge.String())
	}
	if r.Seen != 0 {
		query.Set("session_token", storehttp.SessionToken(r.Seen))
	}
	return query
}

// WithTimeout returns a Question.Path that sets the parameter timeout in query.
func WithTimeout(path string, query url.Values) func(time.Duration) string {
	return func(share time.Duration) string {
		query.Set("timeout", min(share, serve.MaxTimeout).String())
		return path + "?" + query.Encode()
	}
}

// get asks learners for something in JSON.
func (c *Client) get(ctx context.Context, q Question, into any) error {
	got, err := c.Ask(ctx, q)
	if err != nil {
		return err
	}
	return got.decode(into)
}

// decode reads a whole answer: JSON, or a problem.
func (a *Answer) decode(into any) error {
	defer a.Close()
	if a.Status == http.StatusOK {
		in := io.Reader(bytes.NewReader(a.Body))
		if a.Rest != nil {
			in = io.MultiReader(in, a.Rest)
		}
		err := json.NewDecoder(in).Decode(into)
		client.RestoreKeys(into)
		return err
	}
	var p client.Problem
	if err := json.Unmarshal(a.Body, &p); err != nil {
		return fmt.Errorf("a learner answered %d", a.Status)
	}
	e := &serve.Error{Code: serve.Code(p.Kind()), Detail: p.Detail, Hint: p.Hint, Answering: p.Answering,
		Needed: p.Needed}
	if e.Code == serve.NotAppliedYet && a.Status == http.StatusServiceUnavailable { // see httpbase.Problem
		e.Code = serve.Behind
	}
	if n, err := strconv.ParseUint(a.Header.Get(client.HeaderCompacted), 10, 64); err == nil {
		e.Extra = kv.Revision(n)
	}
	return e
}

// Place implements store.Reads.
func (c *Client) Place(ctx context.Context, read store.Read, q kv.Queue, place store.Place) (store.Place, error) {
	query := url.Values{}
	if read.Seen != 0 {
		query = parameters(read)
	}
	query.Set("token", strconv.FormatUint(uint64(place.Token), 10))
	// While the server stops, there must be time left to leave the queue.
	ctx, cancel := c.untilCutOff(ctx)
	defer cancel()
	defer context.AfterFunc(c.Life, cancel)()
	ask := Question{Method: http.MethodGet, Header: http.Header{"Prefer": {storehttp.Minimal}},
		Token: read.Caller.Token,
		Path:  WithTimeout(store.QueuePath(q, place.Name), query), waits: true}
	err := c.persist(ctx, read.Timeout, func(share time.Duration) (done bool, err error) {
		var queue client.Queue
		ask.Timeout = share
		if err = c.get(ctx, ask, &queue); err == nil {
			place = place.In(placesOf(queue))
		}
		return place.Ahead == 0, err
	})
	if cause := context.Cause(ctx); place.Ahead > 0 && store.IsCutOff(cause) {
		err = cause
	}
	return place, err
}

func placesOf(queue client.Queue) (places []kv.Place) {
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
	var gone error
	err = c.persist(ctx, read.Timeout, func(share time.Duration) (bool, error) {
		var lease client.Lease
		err := c.get(ctx, Question{Method: http.MethodGet, Token: read.Caller.Token, Timeout: share, waits: true,
			Path: WithTimeout("/lease/"+id.String(), parameters(read))}, &lease)
		if e, ok := errors.AsType[*serve.Error](err); ok && e.Code == store.NoLease {
			gone, err = err, nil
		}
		out = store.Lease{LeaseInfo: kv.LeaseInfo{ID: lease.ID, TTL: paxos.LogTime(lease.TTL), Keys: lease.Keys},
			Remaining: paxos.LogTime(lease.Remaining)}
		return true, err
	})
	return out, errors.Join(err, gone)
}

// persist repeats ask until it is done or the time is over. It returns the last error if no call succeeded.
func (c *Client) persist(ctx context.Context, timeout time.Duration,
	ask func(share time.Duration) (done bool, err error)) error {
	end, share := time.Now().Add(timeout), timeout
	if len(c.ranking().learners) > 1 {
		share = timeout / 2 // one that hangs must not use up all of it
	}
	last, answered := errors.New("there was no time to ask a learner"), false
	for pause := firstPause; time.Until(end) > time.Millisecond && ctx.Err() == nil; {
		done, err := ask(min(share, time.Until(end)))
		if err == nil {
			answered = true
			if done {
				break
			}
			continue
		}
		if last = err; store.IsUnauthenticated(err) { // only another login can help
			return err
		}
		if !sleep.For(ctx, min(pause, time.Until(end))) {
			break
		}
		pause = min(2*pause, mostPause/2)
	}
	if answered {
		return nil
	}
	return last
}

// AwaitPlace passes on a user's wait for a place in a queue, and returns the learner's answer.
func (c *Client) AwaitPlace(ctx context.Context, read store.Read, header http.Header, to *url.URL) (*Answer, error) {
	file := budget.Hold{Account: c.Budget.Files, Caller: read.Caller.Name()} // the wait has a connection to its learner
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
	// The answer must arrive before the user gives up, even if a thousand waits end together. A user who gives up
	// closes the connection and starts over.
	got, err := c.Ask(ctx, Question{Method: http.MethodGet, Header: header, Token: read.Caller.Token, waits: true,
		Timeout: read.Timeout - min(read.Timeout/5, time.Second), Path: WithTimeout(to.EscapedPath(), to.Query())})
	if cause := context.Cause(ctx); store.IsCutOff(cause) {
		err = cause
	}
	if err != nil {
		cancel()
		return nil, err
	}
	closeAnswer := got.Close
	got.Close = func() { // the rest of a long queue is still read under ctx
		closeAnswer()
		cancel()
	}
	return got, nil
}

// Limits returns a learner's limits, which need no user.
func (c *Client) Limits(ctx context.Context) (client.Limits, error) {
	got, err := c.Ask(ctx, Question{Method: http.MethodGet, Timeout: c.Timeout(0),
		Path: func(time.Duration) string { return "/health" }})
	if err != nil {
		return client.Limits{}, err
	}
	var health struct{ Limits client.Limits }
	err = got.decode(&health)
	return health.Limits, err
}
