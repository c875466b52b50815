package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"paxos/client/api"
	"paxos/internal/base/silence"
	"paxos/internal/wire/httpcall"
)

// WatchOption configures [Client.Watch].
type WatchOption func(*watchState)

// watchState holds the options and the progress of a watch.
type watchState struct {
	span          KeySpan
	query         url.Values
	next          uint64 // the first revision not yet seen; 0 means now
	onProgress    func(Progress)
	onTrouble     func(error)
	refusals      int            // consecutive services that refused the watch
	silentStreams int            // consecutive streams that fell silent soon after they began
	tlsFailures   noAnswerErrors // the addresses of the last attempts, if TLS failed at all of these
	retryAfter    time.Duration  // the Retry-After of the last refusal
	initial       *initialRead   // with WatchInitial
}

// WatchFrom starts the watch at a revision, inclusive. By default, or with 0, a watch yields only future changes.
func WatchFrom[N ~uint64](revision N) WatchOption {
	return func(w *watchState) { w.next = uint64(revision) }
}

// WatchPrev adds the previous key and value to each event, as [KeyEvent.Prev].
func WatchPrev() WatchOption { return func(w *watchState) { w.query.Set("prev", "") } }

// WatchOnly selects the events of one type, "put" or "delete".
func WatchOnly(kind string) WatchOption { return func(w *watchState) { w.query.Set("filter", kind) } }

// OnProgress calls f whenever a service reports the watch's progress: at the start, and every few
// seconds while nothing changes. f runs in the goroutine that ranges over the watch.
func OnProgress(f func(Progress)) WatchOption { return func(w *watchState) { w.onProgress = f } }

// OnTrouble calls f with the error whenever a service does not answer or ends the stream. The watch
// continues. f runs in the goroutine that ranges over the watch.
func OnTrouble(f func(error)) WatchOption { return func(w *watchState) { w.onTrouble = f } }

// Behind is the cause of a watch's [ErrCompacted]: changes that the watch has not seen are no
// longer kept. Read the keys, then watch from the read's revision + 1.
type Behind struct{ Resync }

func (b *Behind) Error() string {
	return fmt.Sprintf("the history is kept from revision %d on: read the keys, then watch from that read's revision + 1", max(b.Revision, b.Compacted))
}

// Watch yields the changes of a span as they happen, one revision at a time, in order, with no gaps
// or duplicates. If a service fails or is cut off, Watch resumes at another one, and it keeps retrying
// while none answers (see [OnTrouble]), or all refuse a client that they have accepted before for its
// certificate. Break out of the loop or cancel ctx to end it.
//
// Watch stops after it yields an error. The error wraps ctx's error, or says why the request was
// refused, or is [ErrCompacted] if the next changes are no longer kept. With [WatchInitial], the
// watch starts again with the current keys instead of failing with ErrCompacted.
func (c *Client) Watch(ctx context.Context, span KeySpan, opts ...WatchOption) iter.Seq2[Changes, error] {
	return func(yield func(Changes, error) bool) {
		w := watchState{span: span, query: url.Values{}}
		for _, o := range opts {
			o(&w)
		}
		if err := w.buildQuery(); err != nil {
			yield(Changes{}, err)
			return
		}
		pause := firstPause
		for {
			before, service := w.position(), c.lastAddress.Load()
			more, err := c.watchOnce(ctx, &w, yield)
			if !more {
				return
			}
			transient := errors.Is(err, ErrUnavailable) || httpcall.IsCertificateRefused(err)
			if transient && w.onTrouble != nil {
				w.onTrouble(err)
			}
			if ended := ctx.Err(); ended != nil {
				yield(Changes{}, httpcall.NewError(ErrUnavailable, ended))
				return
			}
			// If TLS has failed at every address, and none has ever answered, a retry cannot help.
			w.recordTLSFailures(err, len(c.addresses))
			if len(w.tlsFailures) >= len(c.addresses) && !c.hasAnswered.Load() {
				yield(Changes{}, w.tlsFailures.classify(len(c.addresses)))
				return
			}
			if err != nil && !transient && !w.restartInitial(err) {
				yield(Changes{}, err)
				return
			}
			if pause = min(2*pause, longestPause); w.position() != before {
				pause = firstPause
			}
			c.lastAddress.CompareAndSwap(service, service+1) // watches that fail together move on by one service
			delay := pause
			if w.refusals >= len(c.addresses) { // every service refused
				delay = max(2*w.retryAfter, pause) // sleepJitter may halve it
			}
			if !sleepJitter(ctx, delay) {
				yield(Changes{}, httpcall.NewError(ErrUnavailable, ctx.Err()))
				return
			}
		}
	}
}

// recordTLSFailures updates w.tlsFailures with the error of an attempt. It keeps one failure for each address.
func (w *watchState) recordTLSFailures(err error, addresses int) {
	if countTLSFailures(err) == 0 {
		w.tlsFailures = nil
		return
	}
	w.tlsFailures = append(w.tlsFailures, silencesIn(err)...)
	w.tlsFailures = w.tlsFailures[max(0, len(w.tlsFailures)-addresses):]
}

func (w *watchState) buildQuery() error {
	switch {
	case w.initial != nil && w.next != 0:
		return httpcall.NewError(ErrBadRequest,
			errors.New("a watch begins with the present keys or from a revision, not both"))
	case w.initial != nil && w.query.Get("filter") == "delete":
		return httpcall.NewError(ErrBadRequest,
			errors.New("a watch of only deletes cannot begin with the present keys"))
	case w.span.Prefix && w.span.End != "":
		return httpcall.NewError(ErrBadRequest, errors.New("a span has a prefix or an end, not both"))
	case w.span.Prefix:
		w.query.Set("prefix", w.span.Key)
	case w.span.End != "":
		w.query.Set("key", cmp.Or(w.span.Key, "\x00"))
		w.query.Set("end", w.span.End)
	default:
		w.query.Set("key", w.span.Key)
		_, err := keyPath(w.span.Key)
		return err
	}
	return nil
}

// A watch abandons a stream that is silent for this long. A service sends something every 5 s, or every 1.5 s if it has
// granted the request for heartbeats.
const (
	silenceLimit   = 20 * time.Second
	heartbeatLimit = 4 * time.Second
)

var errSilent = errors.New("the stream fell silent")

// timeoutReader reads a stream, and lets its timer fire if one read waits longer than limit. The time between reads
// does not count.
type timeoutReader struct {
	io.Reader
	limit time.Duration
	timer *time.Timer
}

func (g *timeoutReader) Read(b []byte) (int, error) {
	g.timer.Reset(g.limit)
	defer g.timer.Stop()
	return g.Reader.Read(b)
}

// watchOnce watches at one service. more is false if the caller left the loop.
func (c *Client) watchOnce(ctx context.Context, w *watchState, yield func(Changes, error) bool) (more bool, err error) {
	if w.initial != nil && !w.initial.done {
		if more, err := c.yieldInitial(ctx, w, yield); !more || err != nil {
			return more, err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	guard, start := &timeoutReader{limit: heartbeatLimit}, time.Now()
	if w.silentStreams >= len(c.addresses) { // the services may be slow, not gone
		guard.limit = silenceLimit
	}
	guard.timer = time.AfterFunc(guard.limit, func() { cancel(errSilent) })
	defer func() {
		guard.timer.Stop()
		if w.silentStreams++; !errors.Is(context.Cause(ctx), errSilent) || time.Since(start) > 2*guard.limit {
			w.silentStreams = 0
		}
	}()
	base := c.addresses[int(c.lastAddress.Load())%len(c.addresses)]
	req := request{method: http.MethodGet, path: "/watch", query: w.query, isStoreCall: true,
		header: http.Header{"Accept": {"text/event-stream, application/problem+json"}, "Prefer": {"heartbeat"}}}
	if w.next != 0 {
		req.query.Set("from", number(w.next))
	}
	response, err := req.httpRequest().Send(ctx, c.http, base)
	if err != nil {
		return true, httpcall.NewError(ErrUnavailable, silence.Describe(base, time.Since(start), err))
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		if err != nil {
			return true, httpcall.NewError(ErrUnavailable, err)
		}
		p := httpcall.ProblemOf(response, text)
		w.refusals++
		w.retryAfter = retryAfter(response)
		return true, req.httpRequest().Refusal(p)
	}
	w.refusals = 0
	c.hasAnswered.Store(true)
	if guard.Reader = response.Body; response.Header.Get("Preference-Applied") != "heartbeat" {
		guard.limit = silenceLimit
	}
	lines := bufio.NewReaderSize(guard, 1<<16)
	for {
		event, err := readEvent(lines)
		if err != nil {
			return true, httpcall.NewError(ErrUnavailable, fmt.Errorf("%s ended the stream: %w", base, err))
		}
		if more, err := w.handle(event, yield); !more || err != nil {
			return more, err
		}
	}
}

// maxRetryAfter caps a service's Retry-After, because other services may have room sooner.
const maxRetryAfter = 10 * time.Second

func retryAfter(response *http.Response) time.Duration {
	seconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 16)
	if err != nil {
		return 0
	}
	return min(time.Duration(seconds)*time.Second, maxRetryAfter)
}

// handle passes an event to the caller, and drops a change that was already yielded.
func (w *watchState) handle(e event, yield func(Changes, error) bool) (more bool, err error) {
	switch e.name {
	case "change":
		var changes Changes
		if err := json.Unmarshal(e.data, &changes); err != nil {
			return true, httpcall.NewError(ErrUnavailable, fmt.Errorf("decode a change event: %w", err))
		}
		api.RestoreKeys(&changes)
		if uint64(changes.Revision) < w.next {
			return true, nil
		}
		w.next = uint64(changes.Revision) + 1
		return yield(changes, nil), nil
	case "progress":
		var p Progress
		if err := json.Unmarshal(e.data, &p); err != nil {
			return true, httpcall.NewError(ErrUnavailable, fmt.Errorf("decode a progress event: %w", err))
		}
		if id, err := strconv.ParseUint(e.id, 10, 64); err == nil {
			w.next = max(w.next, id+1)
		}
		if w.onProgress != nil {
			w.onProgress(p)
		}
	case "unavailable":
		p := new(Problem)
		if err := json.Unmarshal(e.data, p); err != nil {
			return true, httpcall.NewError(ErrUnavailable, fmt.Errorf("decode an unavailable event: %w", err))
		}
		return true, httpcall.NewError(ErrUnavailable, p)
	case "resync":
		var b Behind
		if err := json.Unmarshal(e.data, &b.Resync); err != nil {
			return true, httpcall.NewError(ErrUnavailable, fmt.Errorf("decode a resync event: %w", err))
		}
		return true, httpcall.NewError(ErrCompacted, &b)
	}
	return true, nil
}

// event is a server-sent event (text/event-stream).
type event struct {
	name, id string
	data     []byte
}

// readEvent reads the next event.
func readEvent(lines *bufio.Reader) (event, error) {
	var e event
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return e, err
		}
		line = strings.TrimRight(line, "\r\n")
		if line == "" && e.name != "" {
			return e, nil
		}
		field, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch field {
		case "event":
			e.name = value
		case "id":
			e.id = value
		case "data":
			if e.data != nil {
				e.data = append(e.data, '\n')
			}
			e.data = append(e.data, value...)
			if len(e.data) > httpcall.MaxAnswerBytes {
				return e, fmt.Errorf("an event has more than %d bytes", httpcall.MaxAnswerBytes)
			}
		}
	}
}
