package testutil

import (
	"fmt"
	"slices"
	"testing"
)

// namedTest is a test with another name, and without a log.
type namedTest struct {
	testing.TB
	name string
}

func (n namedTest) Name() string      { return n.name }
func (namedTest) Logf(string, ...any) {}

// secureTests sets the environment variables, and returns the numbers of those among 300 fake tests for which Secure
// chooses TLS and users.
func secureTests(t *testing.T, long, seed, secure string) (secureIndexes []int) {
	t.Setenv("PAXOS_LONG", long)
	t.Setenv("PAXOS_SEED", seed)
	t.Setenv("PAXOS_SECURE", secure)
	for i := range 300 {
		if Secure(namedTest{t, fmt.Sprint("Test", i)}) {
			secureIndexes = append(secureIndexes, i)
		}
	}
	return secureIndexes
}

func TestSecureIsDrawnFromTheSeedInLongRuns(t *testing.T) {
	drawn := secureTests(t, "1", "7", "")
	if len(drawn) < 75 || len(drawn) > 125 {
		t.Errorf("%d of 300 tests are secure, want about a third", len(drawn))
	}
	if !slices.Equal(drawn, secureTests(t, "1", "7", "")) || slices.Equal(drawn, secureTests(t, "1", "8", "")) {
		t.Error("the same seed must draw the same tests, and another seed other tests")
	}
	if !slices.Equal(secureTests(t, "1", "", ""), secureTests(t, "1", "", "")) {
		t.Error("without a seed, two calls of one test disagree")
	}
	for _, c := range []struct {
		long, secure string
		want         int
	}{{"", "", 0}, {"", "1", 300}, {"1", "1", 300}, {"1", "0", 0}} {
		if got := len(secureTests(t, c.long, "7", c.secure)); got != c.want {
			t.Errorf("PAXOS_LONG=%s PAXOS_SECURE=%s: %d tests are secure, want %d", c.long, c.secure, got, c.want)
		}
	}
}
