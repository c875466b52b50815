package learners

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"math"
	"net/http"
	"strconv"
	"time"

	"paxos/client/wire"
	"paxos/internal/httpbase"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

// queriesAtOnce limits concurrent query requests, because each may return a large answer. Further queries wait.
const queriesAtOnce = 32

// Query implements query.Source. It asks first the learner that answered last, so that a silent one delays few.
// On a machine it returns to its own learner after a second, and reads single keys there by a call.
// A separate client service tries a learner on its host again after nearAgainAfter.
func (c *Client) Query(ctx context.Context, read store.Read, q *query.Query) (query.Answer, error) {
	timeout := c.Timeout(read.Timeout)
	_, onlyKey := q.OnlyKey()
	if own := c.ownReader(); own != nil && onlyKey {
		begun := c.Clock()
		if a, final, err := c.queryOwn(ctx, own, read, q); final {
			return a, err
		}
		c.turnTo(1)
		timeout = max(timeout-time.Duration(c.Clock()-begun), time.Millisecond)
	}
	return c.queryOthers(ctx, read, q, timeout)
}

// ownAgainAfter is how long queries go to other machines first, after the learner in this process has failed.
const ownAgainAfter = time.Second

// ownReader returns the reader of the learner in this process, if that learner is to be asked first.
func (c *Client) ownReader() *store.Reader {
	if c.Own == nil || !c.addressList().ownFirst { // a learner that is not a member has no state
		return nil
	}
	if c.queriesAt.Load() != 0 {
		if c.Clock()-c.turnedAt.Load() < int64(ownAgainAfter) {
			return nil
		}
		c.queriesAt.Store(0)
	}
	return c.Own()
}

func (c *Client) turnTo(learner int) {
	c.turnedAt.Store(c.Clock())
	c.queriesAt.Store(uint32(learner))
}

// queryOwn calls the learner in this process, with half of the time. The result is final unless another learner may do
// better. The learner checks the rights of read.Caller, whom this node has identified.
func (c *Client) queryOwn(ctx context.Context, own *store.Reader, read store.Read,
	q *query.Query) (a query.Answer, final bool, err error) {
	if read.Timeout = c.Timeout(read.Timeout); len(c.addresses()) > 1 {
		read.Timeout /= 2
	}
	a, err = query.Learner{Reader: own}.Query(ctx, read, q)
	if err != nil && httpbase.Problem(err).Status >= http.StatusInternalServerError {
		return a, ctx.Err() != nil || len(c.addresses()) <= 1, err
	}
	c.served.Of(string(own.Settings.ID)).Add(1)
	return a, true, err
}

// queryOthers asks the learners over the network.
func (c *Client) queryOthers(ctx context.Context, read store.Read, q *query.Query,
	timeout time.Duration) (query.Answer, error) {
	ask := Question{Method: http.MethodPost, Token: read.Caller.Token, Timeout: timeout, query: q}
	ask.Path = func(share time.Duration) string {
		values := parameters(read)
		values.Set("timeout", share.String())
		return "/query?" + values.Encode()
	}
	if key, only := q.OnlyKey(); only && len(key) <= c.Settings.MaxKeyBytes {
		ask.Key, ask.Read = key, &wire.Read{Freshness: Freshness(read.Consistency), Binary: true, Seen: read.Seen}
	}
	a := attempts{client: c, Question: ask, end: time.Now().Add(timeout)}
	known := c.addressList()
	addresses, first, probe := known.addresses, int(c.queriesAt.Load()), c.probesNear(known)
	if probe {
		first = 0
	}
	for i := range addresses {
		at := (first + i) % len(addresses)
		if got := a.ask(ctx, addresses[at], min(2, len(addresses)-i)); got != nil {
			if i > 0 || probe {
				c.turnTo(at)
			}
			return got.decodeQuery()
		}
	}
	got, err := a.last()
	if err != nil {
		return query.Answer{}, err
	}
	return got.decodeQuery()
}

// requestQuery is request for a query. It reads the whole answer.
func (c *Client) requestQuery(ctx context.Context, q Question, address string, share time.Duration) (*Answer, error) {
	if q.query.Kind != query.Feed { // which mostly waits, and whose answer is small
		waiting, cancel := context.WithTimeout(ctx, share)
		defer cancel()
		if c.querying.Acquire(waiting, 1) != nil {
			return nil, cmp.Or(ctx.Err(), errFull) // the learner was not asked, so it is not silent
		}
		defer c.querying.Release(1)
	}
	a, err := c.request(ctx, q, address, share)
	if err != nil || a.Rest == nil {
		return a, err
	}
	defer a.Close()
	size, _ := strconv.Atoi(a.Header.Get(contentLength)) // an answer with a Rest always has a length
	whole := make([]byte, size)
	if _, err := io.ReadFull(a.Rest, whole[copy(whole, a.Body):]); err != nil {
		return nil, err
	}
	return &Answer{Status: a.Status, Header: a.Header, Body: whole, Close: func() {}}, nil
}

// body returns the body of a question's request, or nil.
func (q *Question) body() io.Reader {
	if q.query == nil {
		return nil
	}
	return bytes.NewReader(q.query.Append(nil))
}

// mostBytes bounds the answer. A query's answer must fit into one gRPC message.
func (q *Question) mostBytes() int64 {
	if q.query == nil {
		return answerBytes
	}
	return math.MaxInt32
}

func (a *Answer) decodeQuery() (query.Answer, error) {
	if a.Status != http.StatusOK {
		return query.Answer{}, a.decode(nil)
	}
	if a.read == nil {
		return query.ReadAnswer(a.Body)
	}
	defer a.read.free()
	return query.ReadAnswer(bytes.Clone(a.Body))
}

// Freshness converts a consistency to its form on a stream.
func Freshness(c store.Consistency) wire.Freshness {
	switch c {
	case store.Stale:
		return wire.Stale
	case store.Session:
		return wire.AfterSession
	}
	return wire.Linearizable
}
