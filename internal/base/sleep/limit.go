package sleep

import (
	"context"
	"time"
)

// postponement is the step in which Limit extends a context.
const postponement = 500 * time.Millisecond

// Limit is like context.WithTimeout, but the context outlives d for as long as isBusy returns true. When it expires,
// its Err is context.Canceled, and context.Cause returns context.DeadlineExceeded.
func Limit(ctx context.Context, d time.Duration, isBusy func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(d, func() {
		for isBusy() && ctx.Err() == nil {
			For(ctx, postponement)
		}
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() { timer.Stop(); cancel(nil) }
}
