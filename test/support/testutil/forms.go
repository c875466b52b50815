package testutil

import (
	"math/rand/v2"
	"os"
	"testing"
)

// Long reports whether PAXOS_LONG asks for the long forms of tests, as the gate does.
func Long() bool { return os.Getenv("PAXOS_LONG") != "" }

// Size returns short, or long in the long form.
func Size[T any](short, long T) T {
	if Long() {
		return long
	}
	return short
}

// Sample returns n of the cases, drawn by Seed, or all of them in the long form.
func Sample[T any](t testing.TB, n int, cases []T) []T {
	t.Helper()
	if Long() || n >= len(cases) {
		return cases
	}
	var drawn []T
	for _, i := range rand.New(rand.NewPCG(Seed(t), 0)).Perm(len(cases))[:n] {
		drawn = append(drawn, cases[i])
	}
	return drawn
}
