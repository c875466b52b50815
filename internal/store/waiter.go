package store

import (
	"context"
	"time"
)

// waiter waits for a value with a timeout, and can be reused. Waiters are pooled, because a new channel and timer would
// cost more than the rest of a request.
type waiter[T any] struct {
	given chan T // has room for the value and for the timeout's value
	alarm *time.Timer
}

// newWaiter returns a waiter whose value is late after a timeout.
func newWaiter[T any](late T) waiter[T] {
	given := make(chan T, 2)
	w := waiter[T]{given, time.AfterFunc(time.Hour, func() { given <- late })}
	w.alarm.Stop()
	return w
}

// wait returns the first value. The waiter may be used again only if free is true; otherwise a second value may still
// come.
func (w *waiter[T]) wait(ctx context.Context) (got T, free bool, err error) {
	if ctx.Done() == nil { // a select costs more
		got = <-w.given
		return got, w.alarm.Stop(), nil
	}
	select {
	case got = <-w.given:
		return got, w.alarm.Stop(), nil
	case <-ctx.Done():
		w.alarm.Stop()
		return got, false, ctx.Err()
	}
}
