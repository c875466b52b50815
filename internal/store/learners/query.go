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

	"paxos/client"
	"paxos/client/wire"
	"paxos/internal/base/budget"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storehttp"
)

// queriesAtOnce limits concurrent query requests, because each needs a connection. Further queries take turns.
const queriesAtOnce = 32

// Query implements query.Source.
func (c *Client) Query(ctx context.Context, read store.Read, q *query.Query) (query.Answer, error) {
	ask := Question{Method: http.MethodPost, Token: read.Caller.Token, Timeout: c.Timeout(read.Timeout), query: q,
		queryAs: &read}
	ask.Path = func(share time.Duration) string { return WithTimeout("/query", parameters(read))(share) }
	if key, only := q.OnlyKey(); only && len(key) <= c.Settings.MaxKeyBytes && read.Consistency != store.Bounded {
		ask.Key, ask.Read = key, &wire.Read{Freshness: Freshness(read.Consistency), Binary: true, Seen: read.Seen}
	}
	got, err := c.Ask(ctx, ask)
	switch {
	case err != nil:
		return query.Answer{}, err
	case got.call != nil:
		return got.call.answer, got.call.err
	case got.Status != http.StatusOK:
		return query.Answer{}, got.decode(nil)
	case got.read != nil:
		defer got.Recycle()
		got.Body = bytes.Clone(got.Body)
	}
	a, err := query.ReadAnswer(got.Body)
	if err == nil {
		err = q.Reserve(budget.TicketOf(ctx), a.Bytes())
	}
	a.Source = store.Source{Consistency: cmp.Or(read.Consistency, store.Linearizable), Learner: got.from.id,
		Revision: a.Revision, Applied: a.Applied, Age: got.age()}
	return a, err
}

// age returns the age in ms that the answer to a query tells, or -1. On a stream, the age is the only header.
func (a *Answer) age() int64 {
	text := a.Header.Get(client.HeaderAge)
	if value, has := bytes.CutPrefix(a.Head, []byte(client.HeaderAge+":")); has {
		text = string(bytes.TrimSpace(value))
	}
	if text != "" { // an error would cost each linearizable read an allocation
		if age, err := strconv.ParseInt(text, 10, 64); err == nil {
			return age
		}
	}
	return -1
}

// ownReader returns the reader of l if l runs in this process, or else nil.
func (c *Client) ownReader(l *learner) *store.Reader {
	if c.Own == nil || l != c.ranked.Load().own {
		return nil
	}
	return c.Own()
}

type callResult struct {
	answer query.Answer
	err    error
}

// call asks the learner in this process. That checks the rights of the caller, whom this node has identified.
// The answer shares its keys with the state, and the values that are in memory.
func call(ctx context.Context, own *store.Reader, q *Question, at attempt) (*Answer, error) {
	read := *q.queryAs
	read.Timeout = at.share
	got := &Answer{Status: http.StatusOK, Close: func() {}, call: &callResult{}}
	var a query.Answer
	var err error
	if q.Read != nil {
		var found store.KeyRead
		found, a.Source, err = own.Key(at.term, read, q.Key, budget.TicketOf(ctx))
		a = query.AnswerOfKey(&found, a.Source)
	} else { // it may wait for its turn
		asking, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(at.term, cancel)()
		a, err = query.Learner{Reader: own}.Query(asking, read, q.query)
	}
	if serve.LacksRoom(err) {
		return nil, cmp.Or(at.term.Err(), err)
	} else if err != nil {
		got.Status = storehttp.Problem(err).Status
	}
	*got.call = callResult{a, err}
	return got, nil
}

// requestQuery is request for a query. It reads the whole answer.
func (c *Client) requestQuery(ctx context.Context, q *Question, at attempt) (*Answer, error) {
	if q.query.Kind != query.Feed { // which mostly waits, and whose answer is small
		turn := budget.Hold{Account: c.querying, Caller: budget.TicketOf(ctx).Caller()}
		if turn.Reserve(ctx, 1, at.share) != nil {
			return nil, cmp.Or(ctx.Err(), errFull) // the learner was not asked, so it is not silent
		}
		defer turn.Release()
	}
	a, err := c.request(ctx, q, at)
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
