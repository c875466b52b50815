package serve

import (
	"cmp"
	"io"
	"sync/atomic"

	"paxos/internal/base/tuning"
)

const (
	// MostBodyBytes bounds the bodies of all requests that a node holds at a time. The largest body fits, and decoding
	// takes about four times as much.
	MostBodyBytes = 48 << 20
	// SmallBodyBytes of each body are free, so that large requests do not keep small ones out.
	SmallBodyBytes = 16 << 10
)

// sharedBodyBytes bounds the bodies of concurrent requests: a process with little memory takes fewer at a time.
func sharedBodyBytes() int64 { return cmp.Or(tuning.Memory()/16, MostBodyBytes) }

// ErrBodies refuses a request while the bodies of others take all the room.
var ErrBodies = NewError(Overloaded, "large requests in progress have reached this node's memory limit",
	"nothing was changed; try again in a second, or ask another client service")

// BodyBudget counts the bytes of the request bodies that a node holds, in all of its APIs. The zero value is ready.
type BodyBudget struct{ held atomic.Int64 }

// Reservation is one request's part of a BodyBudget. It counts bytes as they arrive, so a sender who only announces a
// body takes no room. Only one goroutine may use it.
type Reservation struct {
	budget *BodyBudget
	bytes  int64
}

// Reserve returns an empty reservation, which the caller must release.
func (b *BodyBudget) Reserve() *Reservation { return &Reservation{budget: b} }

func (r *Reservation) charged() int64 { return max(r.bytes-SmallBodyBytes, 0) }

// Add counts n more bytes. If they do not fit, it releases the reservation and returns ErrBodies.
func (r *Reservation) Add(n int) error {
	before := r.charged()
	r.bytes += int64(n)
	more := r.charged() - before
	if more == 0 {
		return nil
	}
	held := r.budget.held.Add(more)
	if alone := held == r.charged(); held > MostBodyBytes || !alone && held > sharedBodyBytes() {
		r.Release()
		return ErrBodies
	}
	return nil
}

// Release returns all bytes to the budget. The reservation can be used again.
func (r *Reservation) Release() {
	if n := r.charged(); n > 0 {
		r.budget.held.Add(-n)
	}
	r.bytes = 0
}

// Reader returns a reader that adds what it reads from in.
func (r *Reservation) Reader(in io.Reader) io.Reader { return reservingReader{r, in} }

type reservingReader struct {
	*Reservation
	in io.Reader
}

func (r reservingReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if full := r.Add(n); full != nil {
		return 0, full
	}
	return n, err
}
