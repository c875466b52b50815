package reads

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/kv"
	"paxos/paxos"
)

// GetValues answers GET /get-values with what this learner has applied.
func (s *Server) GetValues(c *gin.Context) error { return s.replyValues(c, false) }

// readValues answers GET /read without a key.
func (s *Server) readValues(c *gin.Context) error { return s.replyValues(c, true) }

func (s *Server) replyValues(c *gin.Context, isFreshByDefault bool) error {
	ask, err := storeio.ParseValues(c)
	if err != nil {
		return err
	}
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	if _, isExplicit := c.GetQuery("consistency"); !isExplicit {
		read.Consistency = store.Stale
	}
	if ask.Slot != 0 {
		if err := s.reader.AwaitSlot(c.Request.Context(), ask.Slot, read.Timeout); err != nil {
			return err
		}
		if _, given := c.GetQuery("from"); !given {
			ask.From, ask.Position = ask.Slot, 0
		}
	}
	return replyPage(c, func() (pageReader, error) {
		var state valueState
		switch ctx, attempt := c.Request.Context(), storeio.Attempt(c.GetHeader(storeio.HeaderAttempt)); {
		case !isFreshByDefault || !storeio.MayFallBack(c, ask):
			state = s.readState(ctx, read)
		case attempt != "":
			state = s.attempt(ctx, read, attempt, storeio.QuorumPatience)
		default:
			storeio.FallBack(read.Timeout, func(attempt storeio.Attempt, timeout time.Duration) serve.Code {
				read.Timeout = timeout
				state = s.attempt(ctx, read, attempt, 2*storeio.QuorumPatience)
				return serve.CodeOf(state.err)
			})
		}
		return func(size *pageSize) (any, error) { return valuesPage(state.view, state.source, ask, size) }, state.err
	})
}

// valueState is the result of store.Reader.State.
type valueState struct {
	view   kv.UserView
	source store.Source
	err    error
}

func (s *Server) readState(ctx context.Context, read store.Read) (state valueState) {
	state.view, state.source, state.err = s.reader.State(ctx, read)
	return state
}

// attempt waits for a quorum only as long as patience. A learner that hears one has the read's whole time to catch up.
func (s *Server) attempt(ctx context.Context, read store.Read, attempt storeio.Attempt,
	patience time.Duration) valueState {
	if attempt == storeio.WithoutQuorum {
		read.Consistency = store.Stale
		state := s.readState(ctx, read)
		if state.err == nil && state.source.Age < 0 {
			state.err = serve.NewError(serve.NoQuorum,
				fmt.Sprintf("no quorum answers, and %s has not caught up since its start", s.Settings.ID),
				"start acceptors, or take what it has with ?consistency=stale")
		}
		return state
	}
	rest := read.Timeout - patience
	read.Consistency, read.Timeout = store.Linearizable, min(read.Timeout, patience)
	state := s.readState(ctx, read)
	if read.Timeout = rest; rest > 0 && state.err != nil && serve.CodeOf(state.err) != serve.NoQuorum {
		return s.readState(ctx, read)
	}
	return state
}

func valuesPage(view kv.UserView, source store.Source, ask storeio.ValuesQuery, size *pageSize) (client.Page, error) {
	values, more, count, fail := view.Deferring(&size.loads).Values(ask.From, ask.Position, size.limit(ask.Limit))
	if fail != nil {
		return client.Page{}, store.FailureError(fail)
	}
	if n := slices.IndexFunc(values, func(v kv.Value) bool { return ask.Slot != 0 && v.Slot != ask.Slot }); n >= 0 {
		values, more = values[:n], false
	}
	loaded, err := size.load(len(values))
	if err != nil {
		return client.Page{}, err
	}
	values, more = values[:loaded], more || loaded < len(values)
	page := client.Page{Values: make([]client.Value, 0, len(values)), More: more, Applied: view.Applied(),
		Count: paxos.Number(count), Consistency: string(source.Consistency), NotCaughtUp: source.Age < 0,
		Learner: source.Learner}
	for _, v := range values {
		if !size.add("", v.Value) {
			page.More = true
			break
		}
		page.Values = append(page.Values, client.Value(v))
		page.Next = client.Cursor{Slot: v.Slot, Position: v.Position + 1}
	}
	if len(page.Values) == 0 {
		page.Next = client.Cursor{Slot: ask.From, Position: ask.Position}
	}
	return page, nil
}
