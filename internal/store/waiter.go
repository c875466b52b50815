package store

import (
	"context"
	"time"
)

// waiter waits for a value with a timeout, and can be reused. Waiters are pooled, because a new channel and timer would
// cost more than the rest of a request.
type waiter[T any] struct {
	values chan T // has room for the value and for the timeout's value
	timer  *time.Timer
}

// newWaiter returns a waiter that yields timeoutValue when its timer fires.
func newWaiter[T any](timeoutValue T) waiter[T] {
	values := make(chan T, 2)
	w := waiter[T]{values, time.AfterFunc(time.Hour, func() { values <- timeoutValue })}
	w.timer.Stop()
	return w
}

// wait returns the first value. The waiter may be used again only if reusable is true; otherwise a second value may
// still arrive.
func (w *waiter[T]) wait(ctx context.Context) (got T, reusable bool, err error) {
	if ctx.Done() == nil { // a select costs more
		got = <-w.values
		return got, w.timer.Stop(), nil
	}
	select {
	case got = <-w.values:
		return got, w.timer.Stop(), nil
	case <-ctx.Done():
		w.timer.Stop()
		return got, false, ctx.Err()
	}
}
