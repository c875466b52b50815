package load

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/bench/system"
)

// hangingUser is a user whose first few reads hang until they time out.
type hangingUser struct {
	system.User
	hangsLeft *int
}

func (s *hangingUser) Get(ctx context.Context, key string) ([]byte, error) {
	if *s.hangsLeft > 0 {
		*s.hangsLeft--
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.User.Get(ctx, key)
}

// A stopped server never answers, so the read must time out and be retried. Check must succeed if one read hangs, and
// give up in time if all do.
func TestUnansweredReadIsRetried(t *testing.T) {
	for times, ok := range map[int]bool{1: true, 1000: false} {
		synctest.Test(t, func(t *testing.T) {
			c := newTestPool(t, &fakeStore{latency: time.Millisecond}, Put)
			if _, err := c.Run(t.Context(), Hooks{}); err != nil {
				t.Fatal(err)
			}
			for _, w := range c.workers {
				left := times
				w.reader = &hangingUser{w.reader, &left}
			}
			begun := time.Now()
			_, err := c.Check(t.Context())
			if (err == nil) != ok || time.Since(begun) > retryTimeout+2*attemptTimeout {
				t.Errorf("%d reads hang: Check = %v after %v; want success: %v", times, err, time.Since(begun), ok)
			}
		})
	}
}
