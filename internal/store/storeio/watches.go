package storeio

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// A reader that sends the header "Prefer: heartbeat" gets a progress event every heartbeatEvery. That is more often
// than usual, so that the reader soon notices a dead connection.
const (
	heartbeat      = "heartbeat"
	heartbeatEvery = 1500 * time.Millisecond
)

// ServeWatch answers GET /watch, at a learner or a client service. It subscribes to s if limit has room for another
// watcher, and then streams server-sent events until the watch ends.
func (e *Endpoint) ServeWatch(c *gin.Context, s *store.Store, limit *store.WatchLimit) error {
	sub, err := e.ParseWatch(c)
	if err != nil {
		return err
	}
	sub.Login = func(ctx context.Context, refused store.Caller) (store.Caller, error) {
		proof := CredentialsOf(c.Request)
		if cached, _ := e.Logins.Known(proof); cached.Token == refused.Token { // or another watch has replaced it
			e.Logins.Forget(proof)
		}
		login, err := e.Logins.Login(ctx, proof)
		return origin(c.Request).As(login), err
	}
	if sub.Read, err = e.ParseRead(c); err != nil {
		return err
	}
	if httpio.Prefers(c, heartbeat) {
		sub.ProgressEvery = heartbeatEvery
		c.Header("Preference-Applied", heartbeat)
	}
	var stream *store.Stream
	done, err := limit.Open(CallerOf(c), store.WatchBytes)
	if err == nil {
		defer done()
		stream, err = s.Subscribe(c.Request.Context(), sub)
	}
	if err != nil {
		FailWatch(c, err)
		return nil
	}
	if e.Settings.Role == paxos.LearnerRole {
		WriteSource(c.Writer.Header(), stream.Source())
	}
	if t := httpio.TicketOf(c); t != nil {
		t.Patience = budget.Forever
	}
	if follow(c.Request.Context(), stream, BeginEvents(c)) != nil {
		c.Abort() // the reader is gone, does not read, or has lost its right
	}
	return nil
}

// follow writes a stream's events, and then the reason for its end.
func follow(ctx context.Context, stream *store.Stream, out *EventStream) error {
	err := stream.Follow(ctx, out)
	switch why, ok := errors.AsType[*serve.Error](err); {
	case store.IsCompacted(err):
		return out.Event("resync", 0, api.Resync{Revision: paxos.Number(stream.From),
			Compacted: paxos.Number(store.CompactedOf(why)), Hint: stream.ResyncHint()})
	case ok && Problem(err).Status >= http.StatusInternalServerError:
		return out.writeUnavailable(err)
	}
	return err
}

// ParseWatch reads a request to watch.
func (e *Endpoint) ParseWatch(c *gin.Context) (w store.Subscription, err error) {
	w.Span, err = e.watchSpan(c)
	if err == nil {
		w.Prev, err = httpio.Flag(c, "prev")
	}
	if err == nil {
		w.Initial, err = httpio.Flag(c, "initial")
	}
	if filter, given := c.GetQuery("filter"); err == nil && given {
		if w.NoPuts, w.NoDeletes = filter == "delete", filter == "put"; !w.NoPuts && !w.NoDeletes {
			err = fmt.Errorf("parameter filter: %q is neither put nor delete", filter)
		}
	}
	if err != nil {
		return w, httpio.BadRequest(err, "for example /watch?prefix=config/ or /watch?key=config/color")
	}
	from, err := httpio.Number(c, "from", 0)
	if err != nil {
		return w, err
	}
	_, hasFrom := c.GetQuery("from")
	switch {
	case hasFrom && w.Initial:
		return w, httpio.BadRequest(errors.New("parameters initial and from exclude each other"),
			"omit from: later changes follow the current keys automatically")
	case w.Initial && w.NoPuts:
		return w, httpio.BadRequest(errors.New("parameters initial and filter=delete exclude each other"),
			"the current keys are sent as puts: omit one of the parameters")
	case hasFrom && (from == 0 || from > math.MaxInt64):
		return w, httpio.BadRequest(fmt.Errorf("parameter from: %d is not a revision", from), "revisions begin at 1")
	}
	last, given, err := lastEventID(c)
	if err != nil {
		return w, httpio.BadRequest(err, "browsers send this header automatically; omit it to start over")
	}
	if given {
		// A watch that waits for a future revision also gets progress events, with ids below from.
		w.Resumed = last >= from
		from = last + 1
	}
	w.From = kv.Revision(from)
	return w, nil
}

func (e *Endpoint) watchSpan(c *gin.Context) (kv.Span, error) {
	prefix, hasPrefix := c.GetQuery("prefix")
	key, hasKey := c.GetQuery("key")
	end, hasEnd := c.GetQuery("end")
	if hasPrefix == hasKey {
		return kv.Span{}, errors.New("either prefix or key is needed; an empty prefix matches all keys")
	}
	if err := e.CheckKey(prefix + key); err != nil {
		return kv.Span{}, err
	}
	return e.Span(prefix+key, hasPrefix, end, hasEnd)
}

// lastEventID returns the last revision that an earlier stream has delivered.
func lastEventID(c *gin.Context) (revision uint64, given bool, err error) {
	header := c.Request.Header.Values("Last-Event-Id")
	if len(header) == 0 {
		return 0, false, nil
	}
	revision, err = paxos.ParseUint(header[0])
	if err == nil && (len(header) > 1 || revision > math.MaxInt64) {
		err = fmt.Errorf("%.40q is not a revision", strings.Join(header, ", "))
	}
	if err != nil {
		return 0, false, fmt.Errorf("header Last-Event-ID: %w", err)
	}
	return revision, true, nil
}
