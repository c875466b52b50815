package storeio

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/paxos"
)

// EventStream writes server-sent events. For a watch, one such event holds a JSON list of changes to keys (kv.Event),
// which is written piece by piece.
type EventStream struct {
	to     gin.ResponseWriter
	out    *bufio.Writer // from the first byte of an event until send; else nil
	inList bool          // a list of events has begun, and has an element
}

// BeginEvents writes the headers of a stream of events.
func BeginEvents(c *gin.Context) *EventStream {
	c.Header("Content-Type", "text/event-stream")
	c.Header("Cache-Control", "no-cache")
	c.Header("X-Accel-Buffering", "no") // nginx would otherwise hold the events back
	c.Status(http.StatusOK)
	return &EventStream{to: c.Writer}
}

// retryMillis is how long a browser waits before it reconnects.
const retryMillis = 2000

// FailWatch answers a watch that cannot begin. A browser's EventSource gives up permanently at any status but 200, and
// hides the body from its page. So after a temporary failure, a browser gets a stream with one event, which names the
// problem and asks it to reconnect.
func FailWatch(c *gin.Context, err error) {
	if Problem(err).Status >= http.StatusInternalServerError && WantsEvents(c) {
		_ = BeginEvents(c).writeUnavailable(err) // it fails only if the reader is gone
		return
	}
	httpio.Fail(c, err)
}

// writeUnavailable writes the last event of a watch that this node cannot serve now.
func (s *EventStream) writeUnavailable(why error) error {
	problem, err := CompactJSON(Problem(why))
	if err != nil {
		return err
	}
	return s.Raw(fmt.Appendf(nil, "retry: %d\nevent: unavailable\ndata: %s\n\n", retryMillis, bytes.TrimSpace(problem)))
}

// WantsEvents reports whether the caller accepts only events. A program that also accepts application/problem+json gets
// the problem with its status.
func WantsEvents(c *gin.Context) bool {
	accepted := strings.ToLower(strings.Join(c.Request.Header.Values("Accept"), ","))
	return strings.Contains(accepted, "text/event-stream") && !strings.Contains(accepted, "application/problem+json")
}

// eventBuffers lends buffers to streams while they write. An idle stream holds none, because thousands may wait for
// hours.
var eventBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

// begin borrows a buffer for the next event, unless the stream has one.
func (s *EventStream) begin() {
	if s.out == nil {
		s.out = eventBuffers.Get().(*bufio.Writer)
		s.out.Reset(s.to)
	}
}

// send flushes everything that was written since begin.
func (s *EventStream) send() error {
	if err := s.out.Flush(); err != nil {
		return err // the buffer keeps the error, so it does not return to the pool
	}
	s.out.Reset(nil)
	eventBuffers.Put(s.out)
	s.out = nil
	s.to.Flush()
	return nil
}

// Raw writes whole events as they are.
func (s *EventStream) Raw(b []byte) error {
	s.begin()
	if _, err := s.out.Write(b); err != nil {
		return err
	}
	return s.send()
}

// Event writes an event with data in JSON; id is 0 for none.
func (s *EventStream) Event(name string, id kv.Revision, data any) error {
	b, err := json.Marshal(data)
	if err != nil {
		return err
	}
	s.begin()
	s.writeHeader(name, id)
	_, _ = fmt.Fprintf(s.out, "%s\n\n", b)
	return s.send()
}

// writeHeader begins an event. The buffer keeps any write error until send.
func (s *EventStream) writeHeader(name string, id kv.Revision) {
	_, _ = fmt.Fprintf(s.out, "event: %s\n", name)
	if id != 0 {
		_, _ = fmt.Fprintf(s.out, "id: %d\n", id)
	}
	_, _ = s.out.WriteString("data: ")
}

// Progress implements store.WatchSink.
func (s *EventStream) Progress(to kv.Revision, learner paxos.NodeID) error {
	return s.Event("progress", to, api.Progress{Revision: paxos.Number(to), Learner: learner})
}

// Changes implements store.WatchSink: an event for each revision.
func (s *EventStream) Changes(events []kv.Event) error {
	s.begin()
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].KV.Mod == events[0].KV.Mod {
			n++
		}
		if err := s.writeChange(events[:n]); err != nil {
			return err
		}
		events = events[n:]
	}
	return s.send()
}

// writeChange writes the changes of one revision.
func (s *EventStream) writeChange(list []kv.Event) error {
	s.beginChange(list[0].KV.Mod)
	return s.finishList(list)
}

func (s *EventStream) beginChange(revision kv.Revision) {
	s.writeHeader("change", revision)
	_, _ = fmt.Fprintf(s.out, `{"revision":"%d","events":[`, revision)
}

// Part implements store.PartSink. All parts make one event, which readers drop if the stream ends within it.
func (s *EventStream) Part(events []kv.Event, last bool) error {
	if !s.inList && len(events) == 0 {
		return nil
	}
	if s.begin(); !s.inList {
		s.beginChange(events[0].KV.Mod)
	}
	write := s.extendList
	if last {
		write = s.finishList
	}
	if err := write(events); err != nil {
		return err
	}
	return s.send()
}

// InitialState implements store.WatchSink. It writes each part of the initial keys as an event that looks like a
// change. Only the last part has an id. The first part clears the browser's last id: if the stream broke, the browser
// would otherwise resume from that id without the remaining keys.
func (s *EventStream) InitialState(p store.InitialPart) error {
	s.begin()
	id := kv.Revision(0)
	switch p.Kind {
	case store.InitialBegin:
		_, _ = s.out.WriteString("id:\n")
	case store.InitialEnd:
		id = p.Revision
	}
	s.writeHeader("present", id)
	_, _ = fmt.Fprintf(s.out, `{"revision":"%d","present":"%s","events":[`, p.Revision, p.Kind)
	events := make([]kv.Event, len(p.Keys))
	for i, k := range p.Keys {
		events[i] = kv.Event{Type: kv.PutEvent, KV: k}
	}
	if err := s.finishList(events); err != nil {
		return err
	}
	return s.send()
}

// finishList writes the remaining elements of a list, and ends its event.
func (s *EventStream) finishList(list []kv.Event) error {
	if err := s.extendList(list); err != nil {
		return err
	}
	s.inList = false
	_, err := s.out.WriteString("]}\n\n")
	return err
}

// extendList encodes events one at a time. The deletion of a prefix may have so many that a second copy would not fit
// into memory.
func (s *EventStream) extendList(list []kv.Event) error {
	enc := json.NewEncoder(singleLineWriter{s.out})
	enc.SetEscapeHTML(false)
	for _, e := range list {
		if s.inList {
			_ = s.out.WriteByte(',')
		}
		s.inList = true
		if err := enc.Encode(EventJSON(e)); err != nil {
			return err
		}
	}
	return nil
}

// singleLineWriter passes each value of a json.Encoder through api.ShownJSON, and drops its line end.
type singleLineWriter struct{ io.Writer }

func (o singleLineWriter) Write(b []byte) (int, error) {
	if _, err := o.Writer.Write(api.ShownJSON(bytes.TrimSuffix(b, []byte{'\n'}))); err != nil {
		return 0, err
	}
	return len(b), nil
}
