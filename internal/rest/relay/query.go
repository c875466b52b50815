package relay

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
	"paxos/internal/store"
	"paxos/internal/store/query"
)

// queriesAtOnce is how many queries are on their way by requests, each of which may bring a large answer. Others wait.
const queriesAtOnce = 32

// Query implements query.Source. It asks first the learner that answered last, so that a silent one delays few.
func (r *Relay) Query(ctx context.Context, read store.Read, q *query.Query) (query.Answer, error) {
	timeout := r.Timeout(read.Timeout)
	ask := question{method: http.MethodPost, token: read.Caller.Token, timeout: timeout, query: q}
	ask.path = func(share time.Duration) string {
		values := parameters(read)
		values.Set("timeout", share.String())
		return "/query?" + values.Encode()
	}
	if key, only := q.OnlyKey(); only && len(key) <= r.Settings.MaxKeyBytes {
		ask.key, ask.read = key, &wire.Read{Freshness: freshness(read.Consistency), Binary: true, Seen: read.Seen}
	}
	a := attempts{relay: r, question: ask, end: time.Now().Add(timeout)}
	addresses, first := r.learners(), int(r.queriesAt.Load())
	for i := range addresses {
		at := (first + i) % len(addresses)
		if got := a.ask(ctx, addresses[at], min(2, len(addresses)-i)); got != nil {
			if i > 0 {
				r.queriesAt.Store(uint32(at))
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
func (r *Relay) requestQuery(ctx context.Context, q question, address string, share time.Duration) (*answer, error) {
	if q.query.Kind != query.Feed { // which mostly waits, and whose answer is small
		waiting, cancel := context.WithTimeout(ctx, share)
		defer cancel()
		if r.querying.Acquire(waiting, 1) != nil {
			return nil, cmp.Or(ctx.Err(), errFull) // the learner was not asked, so it is not silent
		}
		defer r.querying.Release(1)
	}
	a, err := r.request(ctx, q, address, share)
	if err != nil || a.rest == nil {
		return a, err
	}
	defer a.close()
	size, _ := strconv.Atoi(a.header.Get(contentLength)) // only what says its length has a rest
	whole := make([]byte, size)
	if _, err := io.ReadFull(a.rest, whole[copy(whole, a.body):]); err != nil {
		return nil, err
	}
	return &answer{status: a.status, header: a.header, body: whole, close: func() {}}, nil
}

// body gives the body of a question's request, nil if it has none.
func (q *question) body() io.Reader {
	if q.query == nil {
		return nil
	}
	return bytes.NewReader(q.query.Append(nil))
}

// mostBytes bounds the answer to a question. That to a query is at most what one message of gRPC can have.
func (q *question) mostBytes() int64 {
	if q.query == nil {
		return answerBytes
	}
	return math.MaxInt32
}

func (a *answer) decodeQuery() (query.Answer, error) {
	if a.status != http.StatusOK {
		return query.Answer{}, a.decode(nil)
	}
	if a.read == nil {
		return query.ReadAnswer(a.body)
	}
	defer a.read.free()
	return query.ReadAnswer(bytes.Clone(a.body))
}
