package load

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// opLatency is the simulated duration of an operation, so that a load makes the same number of them on any host.
const opLatency = 50 * time.Microsecond

func TestCheckFindsAllAcknowledgedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, op := range []Op{Put, Get, Batch} {
			c := newTestPool(t, &fakeStore{latency: opLatency}, op)
			if err := c.Fill(t.Context()); err != nil {
				t.Fatal(err)
			}
			o, err := c.Run(t.Context(), Hooks{})
			if err != nil || o.Ops == 0 || len(o.Errors) > 0 || o.Latency.Max() == 0 {
				t.Errorf("%s: %d operations, errors %v, %v", op, o.Ops, o.Errors, err)
			}
			if n, err := c.Check(t.Context()); err != nil || n == 0 {
				t.Errorf("%s: %d keys read back: %v", op, n, err)
			}
		}
	})
}

func TestCheckDetectsALostWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, op := range []Op{Put, Batch} {
			s := &fakeStore{loseEvery: 50, latency: opLatency}
			c := newTestPool(t, s, op)
			if _, err := c.Run(t.Context(), Hooks{}); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Check(t.Context()); !errors.Is(err, ErrWrongValue) {
				t.Errorf("%s: every 50th write is lost, but the check returns %v", op, err)
			}
		}
	})
}

func TestStaleReadIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{latency: opLatency}
		c := newTestPool(t, s, Get)
		if err := c.Fill(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.freezeReads()
		if err := c.Fill(t.Context()); err != nil {
			t.Fatal(err)
		}
		if o, err := c.Run(t.Context(), Hooks{}); !errors.Is(err, ErrWrongValue) || o.Errors["wrong value"] == 0 {
			t.Errorf("all reads are stale, but Run returns errors %v, %v; want ErrWrongValue", o.Errors, err)
		}
	})
}

func TestAlteredValueIsDetected(t *testing.T) {
	s := &fakeStore{}
	c := newTestPool(t, s, Get)
	if err := c.Fill(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.keys[key(0, 7)] = strings.ToLower(s.keys[key(0, 7)])
	if _, err := c.Check(t.Context()); !errors.Is(err, ErrWrongValue) {
		t.Errorf("a value is altered, but the check returns %v", err)
	}
}

// A write that returned an error may take effect at any time, but the value that was acknowledged before it must not be
// lost.
func TestWriteWithUnknownOutcomeMayBeMissing(t *testing.T) {
	s := &fakeStore{}
	c := newTestPool(t, s, Put)
	w := c.workers[0]
	put := func() { _ = w.put(t.Context(), 3) }
	put()
	first := s.keys[key(0, 3)]
	s.refuseEvery, s.writes = 1, 0
	put()
	s.refuseEvery = 0
	put()
	third := s.keys[key(0, 3)]
	second := string(c.values.Append(nil, 0, 2))
	for value, ok := range map[string]bool{second: true, third: true, first: false} {
		s.keys[key(0, 3)] = value
		if _, err := c.Check(t.Context()); (err == nil) != ok {
			t.Errorf("with the value %.10q stored, Check = %v; want success: %v", value, err, ok)
		}
	}
}

func TestErrorsAreCountedByKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{refuseEvery: 10, latency: opLatency}
		o, err := newTestPool(t, s, Put).Run(t.Context(), Hooks{})
		if err != nil || o.Errors["refused"] == 0 || o.FailedFraction() < 0.05 || o.FailedFraction() > 0.2 {
			t.Errorf("errors %v, failed fraction %.3f, %v; want about 0.1 refused", o.Errors, o.FailedFraction(), err)
		}
	})
}

// The counted time is the measured part of a load: here, the two intervals after the warm-up.
func TestLoadCountsOnlyOperationsThatEndInTheCountedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := NewUserPool(Spec{Op: Put, Users: 3, Size: 100, Keys: 10, Warmup: time.Second,
			Interval: 2 * time.Second, Intervals: 2, Sample: 10},
			&fakeStore{keys: map[string]string{}, latency: 150 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		var began, ended time.Duration
		start := time.Now()
		o, err := c.Run(t.Context(), Hooks{
			Begin: func() error { began = time.Since(start); return nil },
			End:   func() error { ended = time.Since(start); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		if began != time.Second || ended != 5*time.Second {
			t.Errorf("counted from %v to %v, want 1s to 5s", began, ended)
		}
		// One operation ends every 150 ms. Count those from 1.05 s to 2.85 s, and those up to 4.95 s.
		if want := []float64{3 * 13 / 2.0, 3 * 14 / 2.0}; o.Rates[0] != want[0] || o.Rates[1] != want[1] {
			t.Errorf("rates = %v, want %v", o.Rates, want)
		}
		if o.Ops != 3*27 || o.Latency.Quantile(1) != 150*time.Millisecond || o.Rate() != 20.25 {
			t.Errorf("%d operations, %v, %v ops/s", o.Ops, o.Latency.Quantile(1), o.Rate())
		}
	})
}

// An operation that begins in the counted time and ends long after it, or never, counts as late or as an error. An
// error also counts if its operation began before the counted time.
func TestHangingOperationIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := func(warmup, latency time.Duration) Outcome {
			c, err := NewUserPool(Spec{Op: Put, Users: 3, Size: 100, Keys: 10, Warmup: warmup, Interval: time.Second,
				Intervals: 3, Sample: 10}, &fakeStore{keys: map[string]string{}, latency: latency})
			if err != nil {
				t.Fatal(err)
			}
			o, err := c.Run(t.Context(), Hooks{})
			if err != nil {
				t.Fatal(err)
			}
			return o
		}
		if o := run(0, 10*time.Second); o.Ops != 0 || o.Latency.Max() != 10*time.Second || len(o.Errors) != 0 {
			t.Errorf("answers after 10 s: %d operations, %v at most, %v", o.Ops, o.Latency.Max(), o.Errors)
		}
		for _, warmup := range []time.Duration{0, time.Second} {
			if o := run(warmup, time.Hour); o.Ops != 0 || o.Errors["no answer"] != 3 || o.FailedFraction() != 1 {
				t.Errorf("no answers, and %v of warm-up: %d operations, %v", warmup, o.Ops, o.Errors)
			}
		}
	})
}

// A wrong value must be detected during the warm-up too. All users only read here, so it is the witness, an extra
// worker that writes and reads back, that detects it.
func TestWrongValueIsDetectedDuringWarmUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeStore{keys: map[string]string{}, latency: 10 * time.Millisecond}
		c, err := NewUserPool(Spec{Op: Get, Users: 3, Size: 100, Keys: 10, Warmup: 3 * time.Second,
			Interval: time.Second, Intervals: 1, Sample: 10}, s)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Fill(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Run(t.Context(), Hooks{}); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, s.freezeReads)
		time.AfterFunc(2*time.Second, s.unfreezeReads)
		if _, err := c.Run(t.Context(), Hooks{}); !errors.Is(err, ErrWrongValue) {
			t.Errorf("a second of stale reads was not detected: %v", err)
		}
	})
}

// If all users are busy, an operation starts late. Its latency must include that delay, as a real caller's would.
func TestPacedLoadIncludesQueueingInLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := func(users int) Outcome {
			c, err := NewUserPool(Spec{Op: Put, Users: users, Size: 100, Keys: 10, Interval: 10 * time.Second,
				Intervals: 1, Sample: 10, Rate: 10},
				&fakeStore{keys: map[string]string{}, latency: 200 * time.Millisecond})
			if err != nil {
				t.Fatal(err)
			}
			o, err := c.Run(t.Context(), Hooks{})
			if err != nil {
				t.Fatal(err)
			}
			return o
		}
		if o := run(4); o.Rate() < 9.5 || o.Rate() > 10 || o.Latency.Max() != 200*time.Millisecond {
			t.Errorf("4 users: rate %v, max latency %v; want 10, 200ms", o.Rate(), o.Latency.Max())
		}
		if o := run(1); o.Rate() < 4.5 || o.Rate() > 5 || o.Latency.Max() < 4*time.Second {
			t.Errorf("1 user: rate %v, max latency %v; want 5, at least 4s", o.Rate(), o.Latency.Max())
		}
	})
}

func TestLoadEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := newTestPool(t, &fakeStore{}, Put)
	c.spec.Interval = time.Hour
	time.AfterFunc(20*time.Millisecond, cancel)
	if _, err := c.Run(ctx, Hooks{}); !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v, want context.Canceled", err)
	}
}

// The load adds intervals until Spec.Ops operations are acknowledged, but at most doubles their number. The map gives
// the expected number of intervals for each Ops.
func TestLoadRunsUntilItHasDoneEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for ops, want := range map[int64]int{0: 2, 50: 2, 80: 3, 1000: 4} {
			c, err := NewUserPool(Spec{Op: Put, Users: 3, Size: 100, Keys: 10, Interval: time.Second, Intervals: 2,
				Ops: ops, Sample: 10}, &fakeStore{keys: map[string]string{}, latency: 99 * time.Millisecond})
			if err != nil {
				t.Fatal(err)
			}
			begun := time.Now()
			var took time.Duration
			o, err := c.Run(t.Context(), Hooks{End: func() error { took = time.Since(begun); return nil }})
			if err != nil || len(o.Rates) != want || o.Seconds != float64(want) || took != time.Duration(want)*time.Second || o.Ops != int64(30*want) {
				t.Errorf("Ops %d: rates %v, %v s, ended after %v with %d operations, %v; want %d intervals",
					ops, o.Rates, o.Seconds, took, o.Ops, err, want)
			}
		}
	})
}
