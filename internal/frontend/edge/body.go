package edge

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

const (
	// bodyTimeout is how long the body of a request may take.
	bodyTimeout = 30 * time.Second
	// Close discards at most drainBytes of an unread body, for at most drainTimeout.
	drainBytes   = 64 << 20
	drainTimeout = 5 * time.Second
)

// Body is the body of a request. Close it when the request is answered.
type Body struct {
	w           http.ResponseWriter
	r           *http.Request
	readStarted bool
	done        bool
}

// NewBody returns the body of a request. It reads nothing yet.
func (p *Parts) NewBody(w http.ResponseWriter, r *http.Request) *Body {
	return &Body{w: w, r: r, done: r.ContentLength == 0}
}

// MayBeLarge reports whether the caller should be identified before the body is read.
func (b *Body) MayBeLarge() bool {
	return b.r.ContentLength < 0 || b.r.ContentLength > budget.FreeBytes
}

// Read returns the whole body. The error is a *serve.Error: the body has more than limit bytes, does not arrive in
// time, or gets no memory from the budget in time (store.RetryLimit).
func (b *Body) Read(limit int64) ([]byte, error) {
	if b.done {
		return nil, nil
	}
	tooLarge := serve.Invalid(kv.Oversize("Request body too large: at most %d bytes are allowed", limit), "")
	if b.r.ContentLength > limit {
		return nil, tooLarge
	}
	control := http.NewResponseController(b.w)
	_ = control.SetReadDeadline(time.Now().Add(bodyTimeout)) // if this fails, so does the read
	b.readStarted = true
	t := budget.TicketOf(b.r.Context()) // the request's account in the memory budget
	t.Patience = store.RetryLimit
	in := budget.BodyReader{Ticket: t, In: io.LimitReader(b.r.Body, limit+1), Size: b.r.ContentLength}
	body, err := in.ReadAll()
	switch {
	case serve.LacksRoom(err):
		return nil, serve.ErrBusy
	case err != nil:
		b.done = true // nothing more will come
		b.w.Header().Set("Connection", "close")
		return nil, serve.Invalid(fmt.Errorf("the request body is incomplete: it must arrive within %v: %w",
			bodyTimeout, err), "")
	case int64(len(body)) > limit:
		return nil, tooLarge
	}
	b.done = true
	_ = control.SetReadDeadline(time.Time{})
	return body, nil
}

// Close releases the body's memory, and discards any part that was not read. Closing a connection with unread bytes
// resets it, so a client that reads only after it has sent everything would never see the answer.
func (b *Body) Close() {
	budget.TicketOf(b.r.Context()).Release()
	if b.done || !b.readStarted && strings.EqualFold(b.r.Header.Get("Expect"), "100-continue") {
		return
	}
	control := http.NewResponseController(b.w)
	_ = control.SetReadDeadline(time.Now().Add(drainTimeout))
	_ = control.Flush()
	_, _ = io.CopyN(io.Discard, b.r.Body, drainBytes) // fails only if the client is gone
}
