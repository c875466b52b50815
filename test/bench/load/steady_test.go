package load

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/bench/system"
)

// runSteady sends 100 puts a second to a store, for two seconds.
func runSteady(t *testing.T, s *fakeStore) (*Steady, error) {
	s.keys = map[string]string{}
	puts := &Steady{Connector: s, Rate: 100, Size: 100}
	return puts, puts.Run(t.Context(), func(ctx context.Context) error { return Wait(ctx, 1995*time.Millisecond) })
}

func TestSteadyKeepsItsRateAtASlowStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{latency: 300 * time.Millisecond}
		puts, err := runSteady(t, s)
		if took := puts.Latencies(time.Second); err != nil || len(s.keys) != 200 || len(took) != 100 ||
			took[0] != s.latency || took[99] != s.latency {
			t.Errorf("%d keys, latencies %v, %v", len(s.keys), took, err)
		}
		if got, want := puts.Pauses(time.Millisecond), "300 ms at 0 s, 300 ms at 1 s"; got != want {
			t.Errorf("the pauses are %q, want %q", got, want)
		}
		if n, err := puts.Check(t.Context(), 1000); n != 200 || err != nil {
			t.Errorf("%d keys were read back: %v", n, err)
		}
	})
}

func TestSteadyNeitherRepeatsNorChecksAToleratedFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{keys: map[string]string{}, latency: time.Millisecond, refuseEvery: 150}
		puts := &Steady{Connector: s, Rate: 100, Size: 100}
		puts.IsTolerated = func(err error) bool { return errors.Is(err, errRefused) }
		err := puts.Run(t.Context(), func(ctx context.Context) error { return Wait(ctx, 1995*time.Millisecond) })
		if err != nil || len(s.keys) != 199 || puts.ToleratedErrors() != 1 || len(puts.Latencies(0)) != 200 {
			t.Errorf("%d keys, %d tolerated, %d latencies, %v", len(s.keys), puts.ToleratedErrors(),
				len(puts.Latencies(0)), err)
		}
		if n, err := puts.Check(t.Context(), 1000); n != 199 || err != nil {
			t.Errorf("%d keys were read back: %v", n, err)
		}
	})
}

func TestSteadyFailsIfAPutIsRefusedOrLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if _, err := runSteady(t, &fakeStore{refuseEvery: 150}); !errors.Is(err, errRefused) {
			t.Errorf("Run with a refused put = %v, want errRefused", err)
		}
		puts, _ := runSteady(t, &fakeStore{loseEvery: 150})
		if _, err := puts.Check(t.Context(), 1000); !errors.Is(err, system.ErrMissing) {
			t.Errorf("Check with a lost put = %v, want ErrMissing", err)
		}
	})
}
