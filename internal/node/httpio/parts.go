package httpio

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
)

// PartTimeout limits the write of each part of an answer. A reader may be slow, and may follow a stream for days,
// but it loses its connection if it stops reading.
const PartTimeout = 10 * time.Second

// partWriter writes an answer in parts, each with its own deadline.
type partWriter struct {
	gin.ResponseWriter
	control    *http.ResponseController
	endpoint   *Endpoint
	timeout    time.Duration // of each part
	drained    bool
	flushed    bool         // Flush was called, so the answer is a stream
	request    http.Request // a copy, with the ticket as its context
	body       countedBody
	cancelHead context.CancelFunc              // cancels a HEAD request once its header is sent; otherwise nil
	before     func()                          // see BeforeAnswer
	refine     func(*gin.Context, error) error // see RefineErrors
	ticket     budget.Ticket                   // the request's reservation in the memory budget
	timing     timing.Request
}

// InParts is middleware that makes the following handlers answer in parts, each with its own write deadline. It also
// gives the request its ticket in the memory budget, and discards a large unread body after the answer. The last
// deadline covers the bytes that net/http still has to write; net/http removes it before the next request.
func (e *Endpoint) InParts(c *gin.Context) {
	w := &partWriter{ResponseWriter: c.Writer, control: Controller(c), endpoint: e, timeout: e.PartTimeout}
	ctx := c.Request.Context()
	if c.Request.Method == http.MethodHead {
		ctx, w.cancelHead = context.WithCancel(ctx)
		defer w.cancelHead()
	}
	// A connection that was accepted beyond the normal limit serves only one request.
	if IsSurplus(c) {
		c.Header("Connection", "close")
	}
	w.ticket = e.newTicket(ctx, c)
	defer w.ticket.Release()
	w.ticket.Timing, w.body.timing = &w.timing, &w.timing
	w.timing.Restart()
	w.request = *c.Request.WithContext(&w.ticket) // a copy, because net/http still uses the original
	if w.request.Body != nil {
		w.body.ReadCloser, w.request.Body = w.request.Body, &w.body
	}
	c.Request, c.Writer = &w.request, w
	c.Next()
	w.ticket.Release()
	w.beginPart()
	w.setConnectionHeader() // there may be an answer without a body
	if w.Status() != http.StatusSwitchingProtocols && w.body.endsConnection(&w.request) {
		w.ResponseWriter.Flush()
		w.drain()
	}
}

// partWriterOf returns the writer of InParts, even if later middleware has wrapped it.
func partWriterOf(c *gin.Context) (*partWriter, bool) {
	for w := http.ResponseWriter(c.Writer); ; {
		if parts, ok := w.(*partWriter); ok {
			return parts, true
		}
		wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return nil, false
		}
		w = wrapper.Unwrap()
	}
}

// beginPart sets the deadline of the next part. It ignores errors: they mean that the connection is closed, so the next
// write fails.
func (w *partWriter) beginPart() {
	if before := w.before; before != nil {
		w.before = nil
		before()
	}
	_ = w.control.SetWriteDeadline(time.Now().Add(w.timeout))
}

// SetPartTimeout replaces PartTimeout for one answer.
func SetPartTimeout(c *gin.Context, timeout time.Duration) {
	if w, ok := partWriterOf(c); ok {
		w.timeout = timeout
	}
}

// BeforeAnswer arranges for call to be called once, when the status and the header of the answer are final.
func BeforeAnswer(c *gin.Context, call func()) {
	if w, ok := partWriterOf(c); ok {
		w.before = call
	}
}

// RefineErrors makes Fail answer with refine's result instead of its own error.
func RefineErrors(c *gin.Context, refine func(*gin.Context, error) error) {
	if w, ok := partWriterOf(c); ok {
		w.refine = refine
	}
}

func (w *partWriter) Write(b []byte) (int, error) {
	w.setConnectionHeader()
	// Drain the body of a GET before writing a large answer. While the client is still sending, the kernel takes only
	// one part, and each side would then wait for the other. Handlers of other methods may still need their bodies.
	if w.Size()+len(b) > PartBytes && w.request.Method == http.MethodGet && w.body.endsConnection(&w.request) {
		w.drain()
	}
	w.timing.AddBytes(0, len(b))
	defer w.timing.Begin().End(timing.Sending)
	return WriteInParts(b, PartBytes, func(part []byte) (int, error) {
		w.beginPart()
		w.ticket.Hold.Link.Begin() // lets the budget abort the answer if this write stalls
		defer w.ticket.Hold.Link.End()
		return w.ResponseWriter.Write(part)
	})
}

// WriteString implements io.StringWriter. The method of gin's writer would bypass Write.
func (w *partWriter) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

// Unwrap lets http.ResponseController reach the connection.
func (w *partWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Hijack implements http.Hijacker. It removes the deadline.
func (w *partWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.beginPart()
	return w.ResponseWriter.Hijack()
}

func (w *partWriter) Flush() {
	w.beginPart()
	w.flushed = true
	w.ResponseWriter.Flush()
	if w.cancelHead != nil {
		w.cancelHead()
	}
}

// If the answer is sent before the whole body has arrived, the rest of the body is read, up to these limits. Closing a
// connection with unread bytes resets it. A client that reads only after it has sent everything would then never see
// the answer.
const (
	drainBytes   = 64 << 20
	drainTimeout = 5 * time.Second
	// drainedByNetHTTP is how much of an unread body net/http reads itself.
	drainedByNetHTTP = 256 << 10
)

// countedBody counts how much of a request's body was read.
type countedBody struct {
	io.ReadCloser
	read   int64
	ended  bool
	timing *timing.Request
}

func (b *countedBody) Read(p []byte) (int, error) {
	defer b.timing.Begin().End(timing.Sending)
	n, err := b.ReadCloser.Read(p)
	b.timing.AddBytes(n, 0)
	b.read += int64(n)
	b.ended = b.ended || err != nil
	return n, err
}

// endsConnection reports whether so much of the body is unread that the connection must end
// with the answer. A client that waits for "100 Continue" has sent nothing yet.
func (b *countedBody) endsConnection(r *http.Request) bool {
	switch {
	case r.ContentLength == 0 || b.ended:
		return false
	case b.read == 0 && strings.EqualFold(r.Header.Get("Expect"), "100-continue"):
		return false
	}
	return r.ContentLength < 0 || r.ContentLength-b.read > drainedByNetHTTP
}

// setConnectionHeader sets "Connection: close" if the answer has not begun, and is the last one on the connection.
func (w *partWriter) setConnectionHeader() {
	if !w.Written() && w.body.endsConnection(&w.request) {
		w.Header().Set("Connection", "close")
	}
}

// drain discards the rest of the body. Later calls do nothing, so its limits hold for the whole request.
func (w *partWriter) drain() {
	if w.drained {
		return
	}
	w.drained = true
	_ = w.control.SetReadDeadline(time.Now().Add(drainTimeout))
	defer context.AfterFunc(w.endpoint.Life, func() { _ = w.control.SetReadDeadline(time.Unix(1, 0)) })()
	_, _ = io.CopyN(io.Discard, &w.body, drainBytes) // an error means that the client is gone
}

// slowBodyTimeout is how long each read of a SlowBody may wait.
const slowBodyTimeout = 30 * time.Second

// slowBody is a request's body without an overall deadline. It only has to keep arriving.
type slowBody struct {
	endpoint *Endpoint
	body     io.Reader
	control  *http.ResponseController
}

// SlowBody returns the body of a request that may be too large to arrive within the usual read timeout.
func (e *Endpoint) SlowBody(c *gin.Context) io.Reader {
	return &slowBody{e, c.Request.Body, Controller(c)}
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.endpoint.Life.Err() != nil {
		return 0, errors.New("the node is stopping")
	}
	_ = b.control.SetReadDeadline(time.Now().Add(slowBodyTimeout))
	return b.body.Read(p)
}

// WithoutReadTimeout is middleware that removes the read deadline, which would cancel a long request.
func WithoutReadTimeout(c *gin.Context) {
	if w, ok := partWriterOf(c); ok {
		_ = w.control.SetReadDeadline(time.Time{})
	}
}
