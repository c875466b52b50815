package kv_test

import (
	"flag"
	"testing"

	"pgregory.net/rapid"

	"paxos/test/support/testutil"
)

// checkWithFewerInputs is rapid.Check for a property that is expensive to check. It draws a fifth of rapid's 100
// inputs, unless PAXOS_LONG or -rapid.checks asks for another number. The test must not be parallel.
func checkWithFewerInputs(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	if checks := flag.Lookup("rapid.checks").Value; !testutil.Long() && checks.String() == "100" {
		testutil.Must(t, checks.Set("20"))
		defer func() { testutil.Must(t, checks.Set("100")) }()
	}
	rapid.Check(t, property)
}
