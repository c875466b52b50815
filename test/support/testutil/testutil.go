// Package testutil has helpers for the tests of many packages: failing on an error, waiting for a condition, and
// drawing a seed that can be replayed. It imports no package of the product, so that every package's tests may use it.
package testutil

import (
	"os"
	"strconv"
	"testing"
	"time"
)

// Patience is the common deadline of tests in real time: for an event that must happen, and for a timeout that must not
// fire. It is long, so that a slow host does not look like a fault. Tighter bounds belong in simulated time.
const Patience = time.Minute

const pollInterval = 2 * time.Millisecond

// Must fails the test at the first error that is not nil.
func Must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Until waits until condition is true, and fails the test after Patience. The failure message begins with what.
func Until(t testing.TB, what string, condition func() bool) {
	t.Helper()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for end := time.Now().Add(Patience); !condition(); <-ticker.C {
		if time.Now().After(end) {
			t.Fatalf("%s: not after %v", what, Patience)
		}
	}
}

// Seed returns a random seed, and prints it. Set PAXOS_SEED to replay a seed.
func Seed(t testing.TB) uint64 {
	t.Helper()
	n := seedOr(t, uint64(time.Now().UnixNano()))
	t.Logf("PAXOS_SEED=%d", n)
	return n
}

// seedOr returns PAXOS_SEED, or fallback if it is not set.
func seedOr(t testing.TB, fallback uint64) uint64 {
	t.Helper()
	text := os.Getenv("PAXOS_SEED")
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("PAXOS_SEED: %v", err)
	}
	return n
}
