// Package sleep waits for a time or for a condition, but no longer than a context lasts.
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

// Tries yields the tries of a wait for a condition: the number of each, from 0, and the pause that will follow it. The
// first try comes at once, even if ctx has ended. The pause begins at first, and doubles up to longest. The tries end
// when ctx does.
func Tries(ctx context.Context, first, longest time.Duration) iter.Seq2[int, time.Duration] {
	return func(yield func(int, time.Duration) bool) {
		for try, pause := 0, first; yield(try, pause) && For(ctx, pause); try++ {
			pause = min(2*pause, longest)
		}
	}
}

// Every is Tries with a pause that does not grow.
func Every(ctx context.Context, pause time.Duration) iter.Seq2[int, time.Duration] {
	return Tries(ctx, pause, pause)
}
