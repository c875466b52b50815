package testutil

import (
	"hash/fnv"
	"math/rand/v2"
	"os"
	"testing"
)

// Secure reports whether a test that works either way should use TLS and a user other than root. PAXOS_SECURE=1 or
// PAXOS_SECURE=0 decides that for all tests. Otherwise the result is false without PAXOS_LONG. With PAXOS_LONG it is
// true for a third of the tests, chosen by PAXOS_SEED and the test's name. All calls in one test return the same.
func Secure(t testing.TB) bool {
	t.Helper()
	if given := os.Getenv("PAXOS_SECURE"); given != "" || !Long() {
		return given != "" && given != "0"
	}
	seed, name := seedOr(t, processSeed), fnv.New64a()
	_, _ = name.Write([]byte(t.Name())) // a hash returns no error
	draw := rand.New(rand.NewPCG(seed, name.Sum64())).IntN(3) / 2
	t.Logf("PAXOS_SECURE=%d, drawn from PAXOS_SEED=%d", draw, seed) // .ci/report.jq counts these lines
	return draw == 1
}

// processSeed replaces a missing PAXOS_SEED.
var processSeed = rand.Uint64()
