package reads

import (
	"context"
	"fmt"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// Together, these limits let a read of values answer within two seconds if there is no quorum.
const (
	quorumPatience   = 1400 * time.Millisecond // for all learners together
	caughtUpPatience = 300 * time.Millisecond  // to find a learner that has caught up
)

// GetValues answers GET /get-values, which is stale unless it asks otherwise.
func (k *Keys) GetValues(c *gin.Context) error { return k.replyValues(c, false) }

func (k *Keys) replyValues(c *gin.Context, isFreshByDefault bool) error {
	ask, err := storeio.ParseValues(c)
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
	if _, given := c.GetQuery("from"); !given && ask.Slot != 0 {
		ask.From, ask.Position = ask.Slot, 0
	}
	span := kv.ValuesFrom(ask.From, ask.Position)
	if ask.Slot != 0 {
		span.End = kv.ValuesFrom(max(ask.Slot, ask.From)+1, 0).Key
	}
	return replyPage(c, pageHandler{
		read: func(bytes int) (kv.RangeResult, store.Source, error) {
			r := valueReader{from: k.Feed.Source, ask: query.Page{Bytes: bytes, Counted: kv.ValueSpan(),
				Range: kv.Range{Span: span, Limit: ask.Limit}}}
			var err error
			switch ctx := c.Request.Context(); {
			case ask.Slot != 0:
				err = r.readAfter(ctx, read, ask.Slot)
			case isFreshByDefault && !isExplicit:
				err = r.readFreshOrCaughtUp(ctx, read)
			default:
				err = r.read(ctx, read)
			}
			return r.page, r.source, err
		},
		show: func(page kv.RangeResult, source store.Source) any { return shownValues(ask, page, source) },
	})
}

// valueReader reads one page of the log of values. It keeps the result of its last attempt.
type valueReader struct {
	from query.Source
	ask  query.Page

	page   kv.RangeResult
	source store.Source
}

func (r *valueReader) read(ctx context.Context, read store.Read) (err error) {
	r.page, r.source, err = r.ask.Read(ctx, r.from, read)
	return err
}

// readAfter waits until a slot is applied. The values of that slot are the same at every learner.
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

// readFreshOrCaughtUp is linearizable. If no quorum answers, it takes the state of a learner that has caught up since
// its start, so that the log can be read while the acceptors are stopped.
func (r *valueReader) readFreshOrCaughtUp(ctx context.Context, read store.Read) error {
	end, least := time.Now().Add(read.Timeout), read.Timeout/4
	read.Consistency, read.Timeout = store.Linearizable, min(read.Timeout-least, quorumPatience)
	err := r.read(ctx, read)
	if code := serve.CodeOf(err); code == serve.NotAppliedYet || code == serve.NoLearner || code == serve.NoAnswer {
		if read.Timeout = time.Until(end) - least; read.Timeout > time.Millisecond { // a learner may be catching up
			err = r.read(ctx, read)
		}
	}
	if serve.CodeOf(err) != serve.NoQuorum {
		return err
	}
	read.Consistency, read.Timeout = store.Stale, max(time.Until(end), least)
	if err := r.read(ctx, read); err != nil || r.source.Age >= 0 {
		return err
	}
	first := r.source.Learner
	read.Freshness = store.Freshness{Consistency: store.Bounded, MaxAge: store.LongestMaxAge}
	read.Timeout = min(read.Timeout, caughtUpPatience)
	if err = r.read(ctx, read); err != nil && !serve.LacksRoom(err) {
		return serve.NewError(serve.NoQuorum,
			fmt.Sprintf("no quorum answers, and %s has not caught up since its start", first),
			"start acceptors, or take what it has with ?consistency=stale")
	}
	r.source.Consistency = store.Stale
	return err
}

func shownValues(ask storeio.ValuesQuery, page kv.RangeResult, source store.Source) api.Page {
	out := api.Page{
		Values:      make([]api.Value, 0, len(page.KVs)),
		More:        page.More,
		Next:        api.Cursor{Slot: ask.From, Position: ask.Position},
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
		} else if ask.Slot != 0 && v.Slot != ask.Slot {
			out.More = false
			break
		}
		out.Values = append(out.Values, api.Value(v))
		out.Next = api.Cursor{Slot: v.Slot, Position: v.Position + 1}
	}
	return out
}
