package learners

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
	"time"

	"paxos/client"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// watchSilence is how long a learner may be silent; it normally writes every five seconds. watchPause is the longest
// pause when no learner answers.
const (
	watchSilence = 12 * time.Second
	watchPause   = 500 * time.Millisecond
)

// watchBuffer is small, because an idle watch keeps its buffers.
const watchBuffer = 1 << 10

// Event is a server-sent event as it came.
type Event struct {
	Name string
	ID   uint64 // 0 if it has none
	Raw  []byte
}

var errLarge = errors.New("an event is too large to be passed on")

// ReadEvent reads one complete event. It calls alive for every line.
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

// Subscription describes a watch, and where its events go.
type Subscription struct {
	store.Watch
	Read     store.Read
	RawQuery string // of GET /watch at a learner
	Token    string // the session token; "" for none
	Last     uint64 // the revision up to which the user has all changes
	HasLast  bool
	Write    func(Event) error
	Present  func(store.Present) error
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
	err     error             // of write
	silent  map[string]string // by address, why a learner is silent
}

// Watch implements store.Reads.
func (c *Client) Watch(ctx context.Context, read store.Read, what store.Watch, to store.WatchSink) error {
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
	refusal, err := c.Follow(ctx, Subscription{Watch: what, Read: read, RawQuery: query.Encode(), Present: to.Present,
		Write: func(e Event) error { return e.tell(to) }})
	if refusal != nil {
		return refusal.decode(nil)
	}
	return err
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

// tell sends an event to a sink.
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
		return &store.Error{Code: kv.FailCompacted, Detail: "the history does not reach back that far", Hint: r.Hint,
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
func (w *watch) follow(ctx context.Context) error {
	w.silent, w.ended = map[string]string{}, false
	pause, failed := firstPause, 0
	for at := 0; ctx.Err() == nil; at++ {
		addresses := w.addresses()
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
		if !store.Sleep(ctx, pause) {
			break
		}
		pause = min(2*pause, watchPause)
		w.tellSilence()
	}
	return nil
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

// noteSilence records why a learner is silent. A timeout does not replace an earlier, more specific reason.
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
		"http://"+address+"/watch?"+w.RawQuery, nil)
	if err != nil {
		return nil, err
	}
	if w.Token != "" {
		request.Header.Set(client.HeaderToken, w.Token)
	}
	setToken(request.Header, w.Read.Caller.Token)
	if w.HasLast {
		request.Header.Set("Last-Event-ID", strconv.FormatUint(w.Last, 10))
	}
	return w.openStream(request)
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

// refused handles a learner's refusal. It ends the watch, unless another learner might accept the request.
func (w *watch) refused(response *http.Response, address string) {
	b, err := io.ReadAll(io.LimitReader(response.Body, heldBytes))
	response.Header.Set(contentLength, strconv.Itoa(len(b)))
	a := &Answer{Status: response.StatusCode, Header: response.Header, Body: b, Close: func() {}}
	compacted := uint64(0)
	switch {
	case err != nil:
	case a.Status >= http.StatusInternalServerError || a.Status == http.StatusNotFound:
		w.refusal = a
	case a.Status == http.StatusUnauthorized, a.Status == http.StatusForbidden,
		!w.begun && !(w.Initial && a.Status == http.StatusGone):
		w.ended, w.refusal, w.err = true, a, errors.New("a learner refused the watch")
	case a.Status == http.StatusGone:
		if compacted, err = strconv.ParseUint(response.Header.Get(client.HeaderCompacted), 10, 64); err == nil {
			w.resync(compacted)
		}
	default:
		err = fmt.Errorf("it answered %d", a.Status)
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
	b, err := json.Marshal(client.Resync{Revision: paxos.Number(w.Last + 1), Compacted: paxos.Number(compacted),
		Hint: w.ResyncHint()})
	if err == nil {
		w.tell(Event{Name: "resync", Raw: fmt.Appendf(nil, "event: resync\ndata: %s\n\n", b)})
	}
}
