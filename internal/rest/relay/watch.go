package relay

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/rest/httpio"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// How long a learner of a watch may say nothing (it says something every five seconds), and how
// long to wait when none answers.
const (
	watchSilence = 12 * time.Second
	watchPause   = 500 * time.Millisecond
)

// watchBuffer is little: most of the time a watch waits, and holds its buffers.
const watchBuffer = 1 << 10

// Event is a server-sent event as it came.
type Event struct {
	Name string
	ID   uint64 // 0 if it has none
	Raw  []byte
}

var errLarge = errors.New("an event is too large to be passed on")

// ReadEvent reads a whole event; what breaks off is none. Alive is called for every line.
func ReadEvent(r *bufio.Reader, alive func()) (e Event, err error) {
	start := 0
	for {
		line, err := r.ReadSlice('\n')
		alive()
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

// watch is a watch that is passed on from a learner. When that learner ends the stream, dies or says
// nothing, the watch goes on at another one, after the last event that was passed on: revisions are the
// same everywhere, so that nothing is told twice and nothing is left out.
type watch struct {
	*Relay
	store.Watch
	read    store.Read
	query   string
	token   string // the session token, "" for none
	write   func(Event) error
	present func(store.Present) error

	begins  bool // with the present keys, or anew with them
	pages   presentPages
	end     time.Time // until when there must be a first event
	begun   bool      // something was passed on
	wrote   time.Time
	last    uint64 // the revision up to which the user knows everything
	given   bool   // last is known
	ended   bool   // the user has got its last event, or is gone
	refusal *answer
	err     error             // of write
	silent  map[string]string // by address, why a learner is silent
}

// GetWatch passes on GET /watch.
func (r *Relay) GetWatch(c *gin.Context) error {
	ask, err := r.ParseWatch(c)
	if err != nil {
		return err
	}
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	}
	out := sync.OnceValue(func() *httpio.EventStream { return httpio.BeginEvents(c) })
	w := &watch{Relay: r, Watch: ask, read: read, token: c.Request.Header.Get(client.HeaderToken),
		write:   func(e Event) error { return out().Raw(e.Raw) },
		present: func(p store.Present) error { return out().Present(p) }}
	query := c.Request.URL.Query()
	query.Del("initial") // what learners of release 1 do not know
	w.query = query.Encode()
	if last, given, err := httpio.LastEventID(c); err == nil && given {
		w.last, w.given = last, true
	}
	err = w.run(c.Request.Context(), read.Timeout)
	switch refusal := w.refusal; {
	case err == nil || w.begun:
	case refusal != nil && refusal.status >= http.StatusInternalServerError && httpio.WantsEvents(c):
		httpio.WriteUnavailable(c, refusal.body)
	case refusal != nil:
		refusal.write(c)
	default:
		httpio.FailWatch(c, err)
	}
	return nil
}

// Watch implements store.Reads.
func (r *Relay) Watch(ctx context.Context, read store.Read, what store.Watch, to store.WatchSink) error {
	query := parameters(read)
	query.Set("key", what.Span.Key)
	if what.Span.End != "" {
		query.Set("end", what.Span.End)
	}
	if what.From != 0 {
		query.Set("from", strconv.FormatUint(uint64(what.From), 10))
	}
	if what.Prev {
		query.Set("prev", "")
	}
	if what.Only != "" {
		query.Set("filter", what.Only)
	}
	w := &watch{Relay: r, Watch: what, read: read, query: query.Encode(), present: to.Present,
		write: func(e Event) error { return e.tell(to) }}
	err := w.run(ctx, r.Timeout(read.Timeout))
	if err != nil && !w.begun && w.refusal != nil {
		err = w.refusal.decode(nil)
	}
	return err
}

// tell gives an event to a sink.
func (e *Event) tell(to store.WatchSink) error {
	_, data, _ := bytes.Cut(e.Raw, []byte("data: "))
	switch e.Name {
	case "progress":
		return to.Progress(kv.Revision(e.ID))
	case "resync":
		var r client.Resync
		if err := json.Unmarshal(data, &r); err != nil {
			return err
		}
		return &store.Error{Code: kv.FailCompacted, Detail: "the history does not reach back so far", Hint: r.Hint,
			Compacted: kv.Revision(r.Compacted)}
	case "change":
		var c client.Changes
		if err := json.Unmarshal(data, &c); err != nil {
			return err
		}
		client.RestoreKeys(&c)
		events := make([]kv.Event, len(c.Events))
		for i, one := range c.Events {
			events[i] = kv.Event{KV: keyValue(one.KV)}
			if one.Type == "delete" {
				events[i].Type = kv.DeleteEvent
			}
			if one.Prev != nil {
				prev := keyValue(*one.Prev)
				events[i].Prev = &prev
			}
		}
		return to.Changes(events)
	}
	return nil
}

// run passes on a watch until it ends. Until the first event there is as much time as for any request; the error
// says why there was none.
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
func (w *watch) follow(ctx context.Context) error {
	w.silent, w.ended = map[string]string{}, false
	pause, failed := firstPause, 0
	for at := 0; ctx.Err() == nil; at++ {
		addresses := w.learners()
		failed++
		if n := len(addresses); n > 0 && w.from(ctx, addresses[at%n], time.Until(w.end)) {
			pause, failed = firstPause, 0
		}
		switch {
		case w.ended:
			return w.err
		case !w.begun && time.Now().After(w.end):
			return noLearner(cmp.Or(strings.Join(slices.Sorted(maps.Values(w.silent)), "; "), "no learner is known"))
		case failed < len(addresses) && len(addresses) > 1:
			continue // another one is there at once
		}
		if !wait(ctx, pause) {
			break
		}
		pause = min(2*pause, watchPause)
		w.tellSilence()
	}
	return nil
}

// tellSilence tells a user now and then that nothing is lost, and finds out whether there still is one.
func (w *watch) tellSilence() {
	if w.begun && time.Since(w.wrote) >= store.ProgressEvery {
		w.tell(Event{Raw: []byte(": no learner answers\n\n")})
	}
}

func (w *watch) tell(e Event) {
	w.begun, w.wrote = true, time.Now()
	if err := w.write(e); err != nil {
		w.ended, w.err = true, err
	}
}

// noteSilence notes why a learner says nothing. That the time was up says less than what was wrong before.
func (w *watch) noteSilence(address string, begun time.Time, err error) {
	if w.silent[address] == "" || !errors.Is(err, context.Canceled) {
		w.silent[address] = w.silence(address, time.Since(begun), err)
	}
}

// from passes on what one learner says, until it ends. It reports whether there was anything.
func (w *watch) from(ctx context.Context, address string, left time.Duration) (passed bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := watchSilence
	if !w.begun {
		// A learner that cannot answer says so when the time is over.
		silence = max(min(left+min(left, w.Settings.RequestTimeout)/4, watchSilence), time.Millisecond)
	}
	begun, alarm := time.Now(), time.AfterFunc(silence, cancel)
	defer alarm.Stop()
	response, err := w.open(ctx, address)
	if err != nil {
		w.noteSilence(address, begun, err)
		return false
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		w.refused(response, address)
		return false
	}
	in := bufio.NewReaderSize(response.Body, watchBuffer)
	for {
		e, err := ReadEvent(in, func() { alarm.Reset(watchSilence) })
		if errors.Is(err, errLarge) {
			w.resync(0)
			return true
		}
		if err != nil {
			w.noteSilence(address, begun, err)
			return passed
		}
		alarm.Stop() // the user may take its time
		if !w.pass(e) {
			return true
		}
		passed = true
		alarm.Reset(watchSilence)
	}
}

// open asks a learner for the changes after the last one.
func (w *watch) open(ctx context.Context, address string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet,
		"http://"+address+"/watch?"+w.query, nil)
	if err != nil {
		return nil, err
	}
	if w.token != "" {
		request.Header.Set(client.HeaderToken, w.token)
	}
	setToken(request.Header, w.read.Caller.Token)
	if w.given {
		request.Header.Set("Last-Event-ID", strconv.FormatUint(w.last, 10))
	}
	return w.openStream(request)
}

// pass gives the user an event. It reports whether more is wanted.
func (w *watch) pass(e Event) bool {
	if e.Name == "change" && w.given && e.ID <= w.last {
		return true // told before
	}
	if e.Name == "resync" && w.Initial {
		w.begins, w.ended = true, true
		return false
	}
	w.tell(e)
	if e.ID != 0 {
		w.last, w.given = max(w.last, e.ID), true
	}
	w.ended = w.ended || e.Name == "resync"
	return !w.ended
}

// refused takes a learner's refusal: it is the user's answer, unless events were passed on. What
// another learner may answer otherwise is tried there.
func (w *watch) refused(response *http.Response, address string) {
	b, err := io.ReadAll(io.LimitReader(response.Body, heldBytes))
	response.Header.Set(contentLength, strconv.Itoa(len(b)))
	a := &answer{status: response.StatusCode, header: response.Header, body: b, close: func() {}}
	compacted := uint64(0)
	switch {
	case err != nil:
	case a.status >= http.StatusInternalServerError || a.status == http.StatusNotFound:
		w.refusal = a
	case a.status == http.StatusUnauthorized, a.status == http.StatusForbidden,
		!w.begun && !(w.Initial && a.status == http.StatusGone):
		w.ended, w.refusal, w.err = true, a, errors.New("a learner refused the watch")
	case a.status == http.StatusGone:
		if compacted, err = strconv.ParseUint(response.Header.Get(client.HeaderCompacted), 10, 64); err == nil {
			w.resync(compacted)
		}
	default:
		err = fmt.Errorf("it answered %d", a.status)
	}
	if err != nil {
		w.noteSilence(address, time.Now(), err)
	}
}

// resync ends the stream where the history does, or begins anew.
func (w *watch) resync(compacted uint64) {
	if w.begins, w.ended = w.Initial, true; !w.begins {
		w.tellResync(compacted)
	}
}

func (w *watch) tellResync(compacted uint64) {
	b, err := json.Marshal(client.Resync{Revision: paxos.Number(w.last + 1), Compacted: paxos.Number(compacted),
		Hint: w.ResyncHint()})
	if err == nil {
		w.tell(Event{Name: "resync", Raw: fmt.Appendf(nil, "event: resync\ndata: %s\n\n", b)})
	}
}
