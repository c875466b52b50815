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
	"paxos/internal/store/flat"
)

const (
	// bodyTimeout is how long the body of a request may take.
	bodyTimeout = 30 * time.Second
	// Drain reads at most drainBytes, for at most drainTimeout.
	drainBytes   = 64 << 20
	drainTimeout = 5 * time.Second
)

// Body is the body of a request. Close it when the request is answered.
type Body struct {
	w     http.ResponseWriter
	r     *http.Request
	begun bool
	whole bool
}

// NewBody returns the body of a request, of which nothing is read yet.
func (p *Parts) NewBody(w http.ResponseWriter, r *http.Request) *Body {
	return &Body{w: w, r: r, whole: r.ContentLength == 0}
}

// MayBeLarge reports whether the caller should be identified before the body is read.
func (b *Body) MayBeLarge() bool {
	return b.r.ContentLength < 0 || b.r.ContentLength > budget.FreeBytes
}

// Read returns the whole body. The error is a *serve.Error: the body has more than most bytes, does not arrive in time,
// or finds no room within flat.Patience.
func (b *Body) Read(most int64) ([]byte, error) {
	if b.whole {
		return nil, nil
	}
	tooLarge := serve.Invalid(kv.Oversize("Request body too large: at most %d bytes are allowed", most), "")
	if b.r.ContentLength > most {
		return nil, tooLarge
	}
	control := http.NewResponseController(b.w)
	_ = control.SetReadDeadline(time.Now().Add(bodyTimeout)) // or the connection is closed, and reading fails
	b.begun = true
	t := budget.TicketOf(b.r.Context())
	t.Patience = flat.Patience
	in := budget.BodyReader{Ticket: t, In: io.LimitReader(b.r.Body, most+1), Size: b.r.ContentLength}
	body, err := in.ReadAll()
	switch {
	case serve.LacksRoom(err):
		return nil, serve.ErrBusy
	case err != nil:
		b.whole = true // nothing more will come
		b.w.Header().Set("Connection", "close")
		return nil, serve.Invalid(fmt.Errorf("the request body is incomplete: it must arrive within %v: %w",
			bodyTimeout, err), "")
	case int64(len(body)) > most:
		return nil, tooLarge
	}
	b.whole = true
	_ = control.SetReadDeadline(time.Time{})
	return body, nil
}

// Close releases the body's memory, and reads what is left of it after a refusal. A connection that is closed with
// unread bytes is reset, and a client that reads only after it has sent everything would never see the answer.
func (b *Body) Close() {
	budget.TicketOf(b.r.Context()).Release()
	if b.whole || !b.begun && strings.EqualFold(b.r.Header.Get("Expect"), "100-continue") {
		return
	}
	control := http.NewResponseController(b.w)
	_ = control.SetReadDeadline(time.Now().Add(drainTimeout))
	_ = control.Flush()
	_, _ = io.CopyN(io.Discard, b.r.Body, drainBytes) // an error says that the client is gone
}
