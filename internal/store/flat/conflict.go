package flat

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"paxos/internal/base/sleep"
)

// ErrConflict reports that the keys which an attempt read were changed before it wrote. The attempt has no effect.
var ErrConflict = errors.New("other writers keep changing these keys; nothing was changed, send it again")

// maxConflictPause bounds the pause between two attempts, which grows by a millisecond with each.
const maxConflictPause = 50 * time.Millisecond

// RetryConflicts repeats attempt while it returns ErrConflict, for at most RetryLimit.
func RetryConflicts(ctx context.Context, attempt func() error) error {
	end := time.Now().Add(RetryLimit)
	for pause := time.Millisecond; ; pause = min(pause+time.Millisecond, maxConflictPause) {
		err := attempt()
		// #nosec G404 -- it only spreads load
		if !errors.Is(err, ErrConflict) || time.Now().After(end) || !sleep.For(ctx, rand.N(pause)) {
			return err
		}
	}
}
