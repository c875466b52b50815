package rest

import (
	"context"
	"errors"

	"github.com/gin-gonic/gin"

	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// getLease answers GET /lease/ID.
func (r *relay) getLease(c *gin.Context) error {
	id, err := storeio.LeaseID(c)
	if err != nil {
		return err
	}
	return r.queryOrForward(c, func(ctx context.Context, read store.Read) error {
		a, err := r.learners.Query(ctx, read, &store.Query{Kind: store.QueryLease, Lease: id, LeaseKeys: true})
		if err != nil {
			return err
		}
		fresh := storeio.WriteSource(c.Writer.Header(), a.Source)
		if len(a.Leases) == 0 {
			return store.NoLeaseError(id)
		}
		return replyLease(c, a.Leases[0], fresh)
	})
}

// queueBytes is the approximate limit on the keys and values of a queue that is read by a query.
const queueBytes = 64 << 10

// getQueue answers GET /lock/NAME and /election/NAME. With ?token=, the request waits at a learner until that contender
// holds the lock or leads.
func (r *relay) getQueue(q kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		name, err := storeio.QueueName(c)
		if err != nil {
			return err
		}
		token, err := storeio.Token(c, false)
		if err != nil {
			return err
		}
		if token != 0 {
			return r.forward(c, r.learners.AwaitPlace, *c.Request.URL)
		}
		return r.queryOrForward(c, func(ctx context.Context, read store.Read) error {
			keys := store.Page{Range: kv.Range{Span: q.Span(name)}, Bytes: queueBytes}
			page, source, err := keys.Read(ctx, r.learners, read)
			if err != nil {
				return err
			} else if page.More {
				return errIncomplete
			}
			return replyQueue(c, name, store.PlacesOf(name, page.KVs),
				storeio.WriteSource(c.Writer.Header(), source))
		})
	}
}

// errIncomplete means that a query has returned only a part of what the request asks for.
var errIncomplete = errors.New("the answer is incomplete")

// queryOrForward calls reply, which answers the request by a query. If the query's answer is too large, or the caller
// may not read all of it, queryOrForward forwards the request instead: the learner's route may use the whole budget,
// and can show a lease without its keys.
func (r *relay) queryOrForward(c *gin.Context, reply func(context.Context, store.Read) error) error {
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	}
	ctx := c.Request.Context()
	err = httpio.TicketOf(c).Fit(ctx, func() error { return reply(ctx, read) })
	if errors.Is(err, errIncomplete) || serve.IsAnswerTooLarge(err) || serve.CodeOf(err) == kv.FailDenied {
		return r.passOn(c)
	}
	return err
}
