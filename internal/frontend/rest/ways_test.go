package rest

import (
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// The names of the subtests for the two values of --fast-path. To run gin alone, use -run '/^gin$' with PAXOS_LONG=1.
const (
	withFastPath = "fast-path"
	ginAlone     = "gin"
)

// bothWays runs a test with the fast path and without it, in parallel with each other and with other tests.
// Only the gate runs the second way: the fast path leaves all but five routes to gin, and
// TestBothEdgesGiveTheSameAnswers compares those five.
func bothWays(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	bothWaysAlone(t, test)
}

// bothWaysAlone is like bothWays, but no other test runs meanwhile. It is for tests that keep the processors so busy
// that others would time out, and for tests that need an answer within 100 ms or so.
func bothWaysAlone(t *testing.T, test func(*testing.T)) {
	bothWaysInTurn(t, func(t *testing.T) {
		t.Parallel()
		test(t)
	})
}

// bothWaysInTurn is like bothWaysAlone, but runs one way after the other. It is for tests that count goroutines.
func bothWaysInTurn(t *testing.T, test func(*testing.T)) {
	t.Run(withFastPath, test)
	if testutil.Long() {
		t.Run(ginAlone, test)
	}
}

// wayFlags returns the flags for the nodes of a test: those of a subtest named ginAlone have no fast path.
func wayFlags(t testing.TB) []string {
	if slices.Contains(strings.Split(t.Name(), "/"), ginAlone) {
		return []string{"--fast-path=false"}
	}
	return nil
}

func TestBothWaysDiffer(t *testing.T) {
	for way, want := range map[string]bool{withFastPath: true, ginAlone: false} {
		t.Run(way, func(t *testing.T) {
			got := start(t, newBook(), "learner1").ask(t, requestText("GET /kv/a?consistency=stale", ""))
			if got.fast != want {
				t.Errorf("the fast path answered: %v, want %v", got.fast, want)
			}
		})
	}
}
