//go:build full && linux

package chaos

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/raced"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

func TestStoreIsLinearizableThroughPowerCuts(t *testing.T) {
	runChaos(t, Options{Operations: 3_000, Phase: 2 * time.Second, Faults: []string{"kill", "pause", "cut", "power"}})
}

// runChaos runs a cluster under each of the given faults that this host supports.
func runChaos(t *testing.T, o Options) {
	t.Helper()
	var flags []string
	if raced.On {
		flags = []string{"-race"}
	}
	o.Program, o.Dir = harness.Program(t, t.TempDir(), flags...), harness.Dir(t)
	o.Seed, o.Logf = testutil.Seed(t), t.Logf
	o.Secure = !o.Mistakes && testutil.Secure(t)
	possible, why := Possible(o.Dir)
	wanted := o.Faults
	o.Faults = slices.DeleteFunc(possible, func(fault string) bool { return !slices.Contains(wanted, fault) })
	if len(o.Faults) < len(wanted) {
		defer t.Skipf("!!! of %q only %q were done; the others are NOT tested: %v", wanted, o.Faults, why)
	}
	result, err := Run(context.Background(), o)
	if err != nil {
		t.Error(err)
	}
	for _, w := range result.Failures {
		t.Error(w)
	}
	t.Log(fmt.Sprint(result.Sums))
}
