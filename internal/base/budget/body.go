package budget

import (
	"bytes"
	"io"
)

// A Ticket holds the memory reservations of one request. This file reserves room for the request's body. A body of at
// most FreeBytes needs no reservation. Budget.Open is the separate account for the buffers of connections.

// bodyCopies is how many copies of a request's body are in memory: the raw one, the decoded one, and the command with
// and without its user.
const bodyCopies = 4

// missingBodyBytes returns how many more bytes the ticket must reserve for a body of this size. Other limits bound a
// body's size, so the reservation is capped at the whole account.
func (t *Ticket) missingBodyBytes(size int64) int64 {
	if t == nil || size <= FreeBytes {
		return 0
	}
	limit, _ := t.Hold.Account.Room()
	return max(min(bodyCopies*size, limit-t.answer)-t.body, 0)
}

// TryBody reserves room for a body of this size if that needs no wait, and reports whether it did.
func (t *Ticket) TryBody(size int64) bool {
	if n := t.missingBodyBytes(size); n > 0 {
		if !t.Hold.Try(n) {
			return false
		}
		t.body += n
	}
	return true
}

// UnreadBytes is about how much of a body arrives while nobody reads: in the buffer of a socket, which counts in the
// process's cgroup, or in the window of a gRPC call.
const UnreadBytes = 256 << 10

// waitingEighths is how much of Budget.Open, in eighths, the unread bytes of waiting bodies may fill. The rest is left
// for new connections.
const waitingEighths = 6

// Body waits until it has reserved room for a body of this size. It returns ErrBusy at once if Budget.Open has no room
// for the bytes that arrive during the wait.
func (t *Ticket) Body(size int64) error { return t.BufferedBody(size, UnreadBytes) }

// BufferedBody is like Body, for a transport that buffers up to buffer bytes while nobody reads.
func (t *Ticket) BufferedBody(size, buffer int64) error {
	if t.TryBody(size) {
		return nil
	}
	unread := Hold{Account: t.open, Caller: t.Caller()}
	if !unread.tryWithin(min(size, buffer), waitingEighths) {
		return ErrBusy
	}
	defer unread.Release()
	return t.AwaitBody(size)
}

// AwaitBody is like Body, for a stream, which reserved its buffers when it was opened.
func (t *Ticket) AwaitBody(size int64) error {
	if n := t.missingBodyBytes(size); n > 0 {
		if err := t.Hold.Reserve(t, n, t.Patience); err != nil {
			return err
		}
		t.body += n
	}
	return nil
}

// DropBody releases the body's reservation.
func (t *Ticket) DropBody() {
	if t != nil {
		t.Hold.Return(t.body)
		t.body = 0
	}
}

// BodyReader reads a request's body, and reserves room for it. It reserves only after FreeBytes have arrived, so a
// sender that only announces a body takes no room.
type BodyReader struct {
	Ticket *Ticket
	In     io.Reader
	Size   int64 // as announced; 0 or less if it is unknown

	read, reserved int64      // the bytes read so far, and the body size for which there is room
	linked         LinkReader // notices if the sender stalls
}

// Read implements io.Reader.
func (r *BodyReader) Read(b []byte) (int, error) {
	if err := r.reserve(); err != nil {
		return 0, err
	}
	if r.linked.In, r.linked.Link = r.In, nil; r.Ticket.HasBody() {
		r.linked.Link = r.Ticket.Hold.Link
	}
	n, err := r.linked.Read(b)
	r.read += int64(n)
	return n, err
}

// reserve reserves room for the announced size, or for twice the bytes read if the body is longer than announced.
func (r *BodyReader) reserve() error {
	if r.read <= max(r.reserved, FreeBytes) {
		return nil
	}
	if r.reserved = r.Size; r.Size < r.read {
		r.reserved = 2 * r.read
	}
	return r.Ticket.Body(r.reserved)
}

// Reset releases the reservation for all that was read so far, and counts the following bytes as a new body.
func (r *BodyReader) Reset() {
	r.read, r.reserved = 0, 0
	r.Ticket.DropBody()
}

// ReadAll returns the whole body. The caller must have checked Size against its limit.
func (r *BodyReader) ReadAll() ([]byte, error) {
	var b bytes.Buffer
	b.Grow(int(min(max(r.Size, 0), FreeBytes+1)) + bytes.MinRead)
	if n, err := b.ReadFrom(io.LimitReader(r, FreeBytes+1)); err != nil || n <= FreeBytes {
		return b.Bytes(), err
	}
	if err := r.reserve(); err != nil {
		return nil, err
	}
	b.Grow(int(r.reserved-r.read) + bytes.MinRead)
	_, err := b.ReadFrom(r)
	return b.Bytes(), err
}
