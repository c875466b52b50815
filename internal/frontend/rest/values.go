package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// Together, these limits let a read of values answer within two seconds if there is no quorum.
const (
	quorumTimeout   = 1400 * time.Millisecond // for all learners together
	caughtUpTimeout = 300 * time.Millisecond  // to find a learner that has caught up
)

// getValues answers GET /get-values with a page of the log of values, an append-only list to which POST /send appends.
// The read is stale unless the request asks for another consistency.
func (k *keyReader) getValues(c *gin.Context) error { return k.replyValues(c, false) }

// replyValues answers with a page of the log of values. With the parameter slot, it waits until that slot is applied,
// and returns only that slot's values. Otherwise a request that names no consistency is stale, unless isFreshByDefault
// is set, as for GET /read (see readFreshOrCaughtUp).
func (k *keyReader) replyValues(c *gin.Context, isFreshByDefault bool) error {
	request, err := storeio.ParseValues(c)
	if err != nil {
		return err
	}
	read, err := k.ParseRead(c)
	if err != nil {
		return err
	}
	_, isExplicit := c.GetQuery("consistency")
	if !isExplicit {
		read.Consistency = store.Stale
	}
	if _, given := c.GetQuery("from"); !given && request.Slot != 0 {
		request.From, request.Position = request.Slot, 0
	}
	span := kv.ValuesFrom(request.From, request.Position)
	if request.Slot != 0 {
		span.End = kv.ValuesFrom(max(request.Slot, request.From)+1, 0).Key
	}
	return replyPage(c, pageHandler{
		read: func(bytes int) (kv.RangeResult, store.Source, error) {
			r := valueReader{querySource: k.store, request: store.Page{Bytes: bytes, CountSpan: kv.ValueSpan(),
				Range: kv.Range{Span: span, Limit: request.Limit}}}
			var err error
			switch ctx := c.Request.Context(); {
			case request.Slot != 0:
				err = r.readAfter(ctx, read, request.Slot)
			case isFreshByDefault && !isExplicit:
				err = r.readFreshOrCaughtUp(ctx, read)
			default:
				err = r.read(ctx, read)
			}
			return r.page, r.source, err
		},
		format: func(page kv.RangeResult, source store.Source) any { return valuesJSON(request, page, source) },
	})
}

// valueReader reads one page of the log of values. It keeps the result of its last attempt.
type valueReader struct {
	querySource store.Querier
	request     store.Page

	page   kv.RangeResult
	source store.Source
}

func (r *valueReader) read(ctx context.Context, read store.Read) (err error) {
	r.page, r.source, err = r.request.Read(ctx, r.querySource, read)
	return err
}

// readAfter waits until a slot is applied, and reads the page. The values of that slot are the same at every learner.
// If the caller has asked for a linearizable or bounded read, readAfter then reads again with that consistency.
func (r *valueReader) readAfter(ctx context.Context, read store.Read, slot paxos.Slot) error {
	wanted := read.Freshness
	read.Freshness = store.Freshness{Consistency: store.Session, Seen: max(read.Seen, slot)}
	err := r.read(ctx, read)
	if err == nil && (wanted.Consistency == store.Linearizable || wanted.Consistency == store.Bounded) {
		read.Freshness = wanted
		err = r.read(ctx, read)
	}
	r.source.Consistency = wanted.Consistency
	return err
}

// readFreshOrCaughtUp tries a linearizable read. If no quorum answers, it reads from a learner that has caught up since
// its start, so that the log can be read while the acceptors are stopped.
func (r *valueReader) readFreshOrCaughtUp(ctx context.Context, read store.Read) error {
	end, minTimeout := time.Now().Add(read.Timeout), read.Timeout/4
	read.Consistency, read.Timeout = store.Linearizable, min(read.Timeout-minTimeout, quorumTimeout)
	err := r.read(ctx, read)
	if code := serve.CodeOf(err); code == serve.NotAppliedYet || code == serve.NoLearner || code == serve.NoAnswer {
		// A learner may be catching up.
		if read.Timeout = time.Until(end) - minTimeout; read.Timeout > time.Millisecond {
			err = r.read(ctx, read)
		}
	}
	if serve.CodeOf(err) != serve.NoQuorum {
		return err
	}
	read.Consistency, read.Timeout = store.Stale, max(time.Until(end), minTimeout)
	// A negative Age means that the learner has not caught up since its start.
	if err := r.read(ctx, read); err != nil || r.source.Age >= 0 {
		return err
	}
	first := r.source.Learner
	read.Freshness = store.Freshness{Consistency: store.Bounded, MaxAge: store.LongestMaxAge}
	read.Timeout = min(read.Timeout, caughtUpTimeout)
	if err = r.read(ctx, read); err != nil && !serve.LacksRoom(err) {
		return serve.NewError(serve.NoQuorum,
			fmt.Sprintf("no quorum answers, and %s has not caught up since its start", first),
			"start acceptors, or take what it has with ?consistency=stale")
	}
	r.source.Consistency = store.Stale
	return err
}

func valuesJSON(request storeio.ValuesQuery, page kv.RangeResult, source store.Source) api.Page {
	out := api.Page{
		Values:      make([]api.Value, 0, len(page.KVs)),
		More:        page.More,
		Next:        api.Cursor{Slot: request.From, Position: request.Position},
		Applied:     source.Applied,
		Count:       paxos.Number(page.Count),
		Consistency: string(source.Consistency),
		NotCaughtUp: source.Age < 0,
		Learner:     source.Learner,
	}
	for _, key := range page.KVs {
		v, isValue := kv.ValueOf(key)
		if !isValue {
			continue
		} else if request.Slot != 0 && v.Slot != request.Slot {
			out.More = false
			break
		}
		out.Values = append(out.Values, api.Value(v))
		out.Next = api.Cursor{Slot: v.Slot, Position: v.Position + 1}
	}
	return out
}
