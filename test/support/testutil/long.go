package testutil

import (
	"math/rand/v2"
	"os"
	"testing"
)

// Long reports whether PAXOS_LONG is set. It selects the long forms of tests, which run before a release.
func Long() bool { return os.Getenv("PAXOS_LONG") != "" }

// Size returns long if PAXOS_LONG is set, and short otherwise.
func Size[T any](short, long T) T {
	if Long() {
		return long
	}
	return short
}

// Sample returns n of the cases, chosen at random by Seed, or all cases if PAXOS_LONG is set.
func Sample[T any](t testing.TB, n int, cases []T) []T {
	t.Helper()
	if Long() || n >= len(cases) {
		return cases
	}
	var sample []T
	for _, i := range rand.New(rand.NewPCG(Seed(t), 0)).Perm(len(cases))[:n] {
		sample = append(sample, cases[i])
	}
	return sample
}
