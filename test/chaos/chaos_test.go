//go:build full && linux

package chaos

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/raced"
	"paxos/test/release"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

func TestTheStoreIsLinearizableThroughEveryFault(t *testing.T) {
	o := Options{Operations: 20_000, Phase: 6 * time.Second, Faults: Faults, Members: true}
	if raced.On {
		o.Operations = 8_000
	}
	play(t, o)
}

func TestMachinesAreLinearizableThroughFaults(t *testing.T) {
	play(t, Options{Operations: 3_000, Phase: 2 * time.Second, Machines: true,
		Faults: []string{"kill", "pause", "cut", "power", "loss", "rollback"}})
}

func TestMistakesLeakNoDataAndAreUndone(t *testing.T) {
	for name, machines := range map[string]bool{"nodes": false, "machines": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := Options{Operations: 2_000, Phase: 2 * time.Second, Machines: machines,
				Mistakes: true, Faults: Mistakes}
			if os.Getenv("PAXOS_LONG") != "" {
				o.Operations, o.Phase = perClusterWithTwin, 8*time.Second
			}
			play(t, o)
		})
	}
}

// One node of each role is of a release, the last one or an earlier one. With PAXOS_LONG they meet every fault.
func TestNodesOfTheLastReleaseGoThroughFaultsBesideTodays(t *testing.T) {
	o := Options{Operations: 5_000, Phase: 6 * time.Second, Faults: []string{"kill", "pause", "cut"}}
	if os.Getenv("PAXOS_LONG") != "" {
		o.Operations, o.Faults = 60_000, Faults
	}
	for _, r := range release.All {
		t.Run(r.Commit, func(t *testing.T) {
			o.Release = r.Build(t, t.TempDir()).Ctl
			play(t, o)
		})
	}
}

// play runs a cluster through those of the faults that are possible here.
func play(t *testing.T, o Options) {
	t.Helper()
	var flags []string
	if raced.On {
		flags = []string{"-race"}
	}
	o.Program, o.Dir = harness.Program(t, t.TempDir(), flags...), harness.Dir(t)
	o.Seed, o.Tell = testutil.Seed(t), t.Logf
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
	for _, w := range result.Wrong {
		t.Error(w)
	}
	t.Log(fmt.Sprint(result.Sums))
}
