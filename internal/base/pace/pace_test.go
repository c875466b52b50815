package pace

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPausesDependOnTheWorkAndVary(t *testing.T) {
	for work, want := range map[time.Duration]time.Duration{
		100 * time.Microsecond: 300 * time.Microsecond,
		10 * time.Millisecond:  30 * time.Millisecond,
		time.Second:            maxRest,
	} {
		synctest.Test(t, func(t *testing.T) {
			const steps = 1000
			p, begun, lengths := Begin(4), time.Now(), map[time.Duration]bool{}
			for range steps {
				worked := <-time.After(work)
				p.Rest(t.Context())
				lengths[time.Since(worked)] = true
			}
			if mean := time.Since(begun)/steps - work; mean < want*98/100 || mean > want || len(lengths) < 100 {
				t.Errorf("steps of %v: %d distinct rest lengths with mean %v, want at least 100 with mean %v",
					work, len(lengths), mean, want)
			}
		})
	}
}

func TestRestEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Begin(2)
		worked := <-time.After(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if p.Rest(ctx) || time.Since(worked) != time.Millisecond {
			t.Errorf("the rest took %v, or reports an active context", time.Since(worked))
		}
	})
}
