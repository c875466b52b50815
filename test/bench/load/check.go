package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// readBack reads up to limit acknowledged keys, evenly spaced, through w.reader, which is another connection than the
// one that wrote them. It returns how many keys it has read.
func (w *worker) readBack(ctx context.Context, limit int) (int, error) {
	var ackedKeys []int
	for n, k := range w.keys {
		if k.acked > 0 {
			ackedKeys = append(ackedKeys, n)
		}
	}
	limit = min(limit, len(ackedKeys))
	for i := range limit {
		n := ackedKeys[i*len(ackedKeys)/limit]
		if err := w.retry(ctx, func(ctx context.Context) error {
			return w.getAndVerify(ctx, w.reader, n)
		}); err != nil {
			return i, fmt.Errorf("reading back: %w", err)
		}
	}
	return limit, nil
}

// witnessInterval is the time between two checks in runWitness.
const witnessInterval = 100 * time.Millisecond

// runWitness makes w the witness of a read-only load: it periodically writes a key, and reads it through another
// connection. Without any writes, the load could never see a stale value. The witness's operations are not counted.
func (w *worker) runWitness(ctx context.Context, stop *atomic.Bool) {
	for !stop.Load() && Wait(ctx, witnessInterval) == nil {
		n := rand.IntN(len(w.keys))
		putErr := w.put(ctx, n) // the read below verifies this put only if it was acknowledged
		switch err := w.getAndVerify(ctx, w.reader, n); {
		case errors.Is(err, ErrWrongValue):
			w.violation = err
			return
		case err == nil && putErr == nil:
			w.verifiedReads++
		}
	}
}
