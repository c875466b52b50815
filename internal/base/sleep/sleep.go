// Package sleep waits for a time, but no longer than a context lasts.
package sleep

import (
	"context"
	"iter"
	"time"
)

// For waits for d, and reports whether ctx is still active.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// Tries yields the numbers of the tries of a wait for a condition, from 0. The first try comes at once, even if ctx has
// ended. The pause before each further one begins at first, and doubles up to longest. The tries end when ctx does.
func Tries(ctx context.Context, first, longest time.Duration) iter.Seq[int] {
	return func(yield func(int) bool) {
		for try, pause := 0, first; yield(try) && For(ctx, pause); try++ {
			pause = min(2*pause, longest)
		}
	}
}

// Every is Tries with a pause that does not grow.
func Every(ctx context.Context, pause time.Duration) iter.Seq[int] { return Tries(ctx, pause, pause) }
