package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// check reads back an even sample of the acknowledged keys through another user, and returns their number.
func (w *worker) check(ctx context.Context, most int) (int, error) {
	var known []int
	for n, k := range w.keys {
		if k.acked > 0 {
			known = append(known, n)
		}
	}
	most = min(most, len(known))
	for i := range most {
		n := known[i*len(known)/most]
		if err := w.patiently(ctx, func(ctx context.Context) error { return w.getBy(ctx, w.reader, n) }); err != nil {
			return i, fmt.Errorf("reading back: %w", err)
		}
	}
	return most, nil
}

// testifies is the time between two checks of a witness.
const testifies = 100 * time.Millisecond

// testify writes now and then, and has another user read the value. Without it, a load that only reads could never see
// a stale value. Its operations are not counted.
func (w *worker) testify(ctx context.Context, stop *atomic.Bool) {
	for !stop.Load() && Wait(ctx, testifies) == nil {
		n := rand.IntN(len(w.keys))
		put := w.put(ctx, n) // if it was not acknowledged, little can be said of it
		switch err := w.getBy(ctx, w.reader, n); {
		case errors.Is(err, ErrOld):
			w.wrong = err
			return
		case err == nil && put == nil:
			w.seen++
		}
	}
}
