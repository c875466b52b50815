//go:build release && linux

package chaos

import (
	"testing"
	"time"

	"paxos/internal/base/raced"
	"paxos/test/release"
	"paxos/test/support/testutil"
)

func TestMachinesAreLinearizableThroughFaults(t *testing.T) {
	runChaos(t, Options{Operations: 3_000, Phase: 2 * time.Second, Machines: true,
		Faults: []string{"kill", "pause", "cut", "power", "loss", "rollback"}})
}

func TestOperatorMistakesLeakNoDataBetweenClusters(t *testing.T) {
	for name, machines := range map[string]bool{"nodes": false, "machines": true} {
		t.Run(name, func(t *testing.T) {
			if !raced.On { // each run has two clusters, and two cores cannot serve four under the detector
				t.Parallel()
			}
			o := Options{Operations: 2_000, Phase: 2 * time.Second, Machines: machines,
				Mistakes: true, Faults: Mistakes}
			if testutil.Long() {
				o.Operations, o.Phase = perClusterWithMistakes, 8*time.Second
			}
			runChaos(t, o)
		})
	}
}

// One node of each role runs the last release. With PAXOS_LONG the test injects every fault.
func TestMixedReleasesSurviveFaults(t *testing.T) {
	o := Options{Operations: 5_000, Phase: 6 * time.Second, Faults: []string{"kill", "pause", "cut"}}
	if testutil.Long() {
		o.Operations, o.Faults = 60_000, Faults
	}
	for _, r := range release.All {
		t.Run(r.Commit, func(t *testing.T) {
			o.Release = r.Build(t, t.TempDir()).Ctl
			runChaos(t, o)
		})
	}
}

func TestTheStoreIsLinearizableThroughEveryFault(t *testing.T) {
	o := Options{Operations: 20_000, Phase: 6 * time.Second, Faults: Faults, Members: true}
	if raced.On {
		o.Operations = 8_000
	}
	runChaos(t, o)
}
