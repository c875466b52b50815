package testutil_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/test/support/testutil"
)

// fakeTest is a testing.TB that records its failure message.
type fakeTest struct {
	testing.TB
	failure string
}

func (*fakeTest) Helper() {}

func (e *fakeTest) Fatal(args ...any) { e.Fatalf("%s", fmt.Sprint(args...)) }

func (e *fakeTest) Fatalf(format string, args ...any) {
	e.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf runs test with a fakeTest, and returns its failure message, or "".
func failureOf(test func(t testing.TB)) string {
	var e fakeTest
	done := make(chan struct{})
	go func() {
		defer close(done)
		test(&e)
	}()
	<-done
	return e.failure
}

func TestMustEndsAtTheFirstError(t *testing.T) {
	for want, errs := range map[string][]error{"": {nil, nil}, "one": {nil, errors.New("one"), errors.New("two")}} {
		if got := failureOf(func(t testing.TB) { testutil.Must(t, errs...) }); got != want {
			t.Errorf("Must(%v) fails with %q, want %q", errs, got, want)
		}
	}
}

func TestUntilNamesWhatItWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if got := failureOf(func(t testing.TB) {
			testutil.Until(t, "a second", func() bool { return time.Since(begun) >= time.Second })
		}); got != "" || time.Since(begun) > 2*time.Second {
			t.Errorf("Until returned after %v with the failure %q, want 1s and no failure", time.Since(begun), got)
		}
		if got := failureOf(func(t testing.TB) {
			testutil.Until(t, "never",
				func() bool { return false })
		}); got != "never: not after 1m0s" {
			t.Errorf("Until fails with %q, want a message that names the condition and the time", got)
		}
	})
}

func TestSeedIsReadFromTheEnvironment(t *testing.T) {
	t.Setenv("PAXOS_SEED", "7")
	if n := testutil.Seed(t); n != 7 {
		t.Errorf("Seed = %d, want 7", n)
	}
}

func TestSampleFollowsTheSeedAndKeepsAllInLongRuns(t *testing.T) {
	cases := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
	t.Setenv("PAXOS_LONG", "")
	t.Setenv("PAXOS_SEED", "1")
	first, again := testutil.Sample(t, 4, cases), testutil.Sample(t, 4, cases)
	t.Setenv("PAXOS_SEED", "2")
	other := testutil.Sample(t, 4, cases)
	distinct := slices.Compact(slices.Sorted(slices.Values(first)))
	if len(distinct) != 4 || !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("one seed draws %v and %v, and another %v", first, again, other)
	}
	t.Setenv("PAXOS_LONG", "1")
	if all := testutil.Sample(t, 4, cases); !slices.Equal(all, cases) || testutil.Size(1, 2) != 2 {
		t.Errorf("the long form has the cases %v and the size %d", all, testutil.Size(1, 2))
	}
}
