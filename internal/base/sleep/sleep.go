// Package sleep waits for a time, but no longer than a context lasts.
package sleep

import (
	"context"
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
