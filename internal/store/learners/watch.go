package learners

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/store"
	"paxos/paxos"
)

// watchPause is the longest pause when no learner answers.
const watchPause = 500 * time.Millisecond

// watchBuffer is small, because an idle watch keeps its buffers.
const watchBuffer = 1 << 10

// Event is a server-sent event as it came.
type Event struct {
	Name string
	ID   uint64 // 0 if it has none
	Raw  []byte
}

var errLarge = errors.New("an event is too large to be passed on")

// ReadEvent reads one complete event.
func ReadEvent(r *bufio.Reader) (e Event, err error) {
	start := 0
	for {
		line, err := r.ReadSlice('\n')
		e.Raw = append(e.Raw, line...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			if len(e.Raw) > answerBytes {
				return e, errLarge
			}
			continue
		case err != nil:
			return e, err
		}
		whole := bytes.TrimRight(e.Raw[start:], "\r\n")
		start = len(e.Raw)
		name, value, _ := bytes.Cut(whole, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch {
		case len(whole) == 0 && e.Name != "":
			return e, nil
		case len(whole) == 0:
			e, start = Event{}, 0 // a comment alone
		case string(name) == "event":
			e.Name = string(value)
		case string(name) == "id" && len(value) > 0:
			if e.ID, err = strconv.ParseUint(string(value), 10, 64); err != nil {
				return e, fmt.Errorf("an event's id: %w", err)
			}
		}
	}
}

// Subscription describes a watch, and where its events go.
type Subscription struct {
	store.Watch
	Read       store.Read
	Parameters url.Values // of GET /watch at a learner
	Token      string     // the session token; "" for none
	Last       uint64     // the revision up to which the user has all changes
	HasLast    bool
	Write      func(Event) error
	Present    func(store.Present) error
}

// watch is a running subscription.
type watch struct {
	*Client
	Subscription

	begins  bool // with the present keys, or anew with them
	pages   presentPages
	end     time.Time // until when there must be a first event
	begun   bool      // something was passed on
	wrote   time.Time
	ended   bool // the user has got its last event, or is gone
	refusal *Answer
	err     error // of write
}

// Follow passes on a watch until it ends. If a learner ends the stream, dies or falls silent, the watch continues at
// another one after the last event. Revisions are the same everywhere, so no event is repeated or lost. If the watch
// fails before its first event, Follow also returns a learner's refusal, if there was one.
func (c *Client) Follow(ctx context.Context, s Subscription) (refusal *Answer, err error) {
	w := &watch{Client: c, Subscription: s}
	if err = w.run(ctx, c.Timeout(s.Read.Timeout)); err != nil && !w.begun {
		refusal = w.refusal
	}
	return refusal, err
}

// run passes on a watch until it ends. It fails if no event arrives within timeout.
func (w *watch) run(ctx context.Context, timeout time.Duration) error {
	if err := w.Watches.Open(); err != nil {
		return err
	}
	defer w.Watches.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.Life, cancel)()
	w.end = time.Now().Add(timeout)
	for w.begins = w.Initial && w.From == 0; ; {
		if w.begins {
			if err := w.tellPresent(ctx); err != nil || w.begins {
				return err
			}
		}
		if err := w.follow(ctx); !w.begins {
			return err
		}
	}
}

// follow goes from learner to learner until the watch ends, or begins anew.
func (w *watch) follow(ctx context.Context) (failure error) {
	w.ended = false
	for pause := firstPause; ; pause = min(2*pause, watchPause) {
		switch got, err := w.Ask(ctx, w.question()); {
		case err != nil:
			failure = cmp.Or(failure, err) // the first attempt had the most time
		case got.Status != http.StatusOK:
			w.refused(got)
		case w.from(ctx, got):
			pause = firstPause
		}
		switch {
		case w.ended:
			return w.err
		case ctx.Err() == nil && !w.begun && time.Now().Add(pause).After(w.end):
			return cmp.Or(failure, noLearner("no learner began the watch"))
		case !sleep.For(ctx, pause):
			return nil
		}
		w.tellSilence()
	}
}

// question asks for the changes after the last one.
func (w *watch) question() Question {
	q := Question{Method: http.MethodGet, Header: http.Header{}, Token: w.Read.Caller.Token, Timeout: partTimeout,
		Path: WithTimeout("/watch", w.Parameters), watch: true}
	if !w.begun {
		q.Timeout = time.Until(w.end)
	}
	if w.Token != "" {
		q.Header.Set(client.HeaderToken, w.Token)
	}
	if w.HasLast {
		q.Header.Set("Last-Event-ID", strconv.FormatUint(w.Last, 10))
	}
	return q
}

// tellSilence writes a comment now and then, which keeps the stream open and detects a user who has left.
func (w *watch) tellSilence() {
	if w.begun && time.Since(w.wrote) >= store.ProgressEvery {
		w.tell(Event{Raw: []byte(": no learner answers\n\n")})
	}
}

func (w *watch) tell(e Event) {
	w.begun, w.wrote = true, time.Now()
	if err := w.Write(e); err != nil {
		w.ended, w.err = true, err
	}
}

// from passes on a learner's events, until they end or a better learner should go on. It reports whether there was any.
func (w *watch) from(ctx context.Context, got *Answer) (passed bool) {
	defer got.Close()
	defer context.AfterFunc(w.enter(got.from), got.Close)()
	defer got.from.leave()
	for in := bufio.NewReaderSize(got.Rest, watchBuffer); ; passed = true {
		switch e, err := ReadEvent(in); {
		case errors.Is(err, errLarge):
			w.resync(0)
			return true
		case err != nil:
			if ctx.Err() == nil {
				w.demote(got.from, silent)
			}
			return passed
		case !w.pass(e):
			return true
		}
	}
}

// pass sends the user an event, and reports whether the watch continues.
func (w *watch) pass(e Event) bool {
	if e.Name == "change" && w.HasLast && e.ID <= w.Last {
		return true // told before
	}
	if e.Name == "resync" && w.Initial {
		w.begins, w.ended = true, true
		return false
	}
	w.tell(e)
	if e.ID != 0 {
		w.Last, w.HasLast = max(w.Last, e.ID), true
	}
	w.ended = w.ended || e.Name == "resync"
	return !w.ended
}

// refused handles a learner's refusal. It ends the watch, unless a later request might be accepted.
func (w *watch) refused(a *Answer) {
	switch {
	case a.Status >= http.StatusInternalServerError:
		w.refusal = a
	case a.Status == http.StatusUnauthorized, a.Status == http.StatusForbidden,
		!w.begun && !(w.Initial && a.Status == http.StatusGone):
		w.ended, w.refusal, w.err = true, a, errors.New("a learner refused the watch")
	case a.Status == http.StatusGone:
		if compacted, err := strconv.ParseUint(a.Header.Get(client.HeaderCompacted), 10, 64); err == nil {
			w.resync(compacted)
		}
	}
}

// resync ends the stream where the history does, or begins anew.
func (w *watch) resync(compacted uint64) {
	if w.begins, w.ended = w.Initial, true; !w.begins {
		w.tellResync(compacted)
	}
}

func (w *watch) tellResync(compacted uint64) {
	b, err := json.Marshal(client.Resync{Revision: paxos.Number(w.Last + 1), Compacted: paxos.Number(compacted),
		Hint: w.ResyncHint()})
	if err == nil {
		w.tell(Event{Name: "resync", Raw: fmt.Appendf(nil, "event: resync\ndata: %s\n\n", b)})
	}
}
