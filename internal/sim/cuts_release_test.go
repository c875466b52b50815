//go:build release

package sim

import (
	"testing"
)

// The test cuts each of the 64 subsets of the six one-way links between three machines, and checks that every machine
// that is still connected to a quorum serves its user.
func TestThreeMachinesServeUnderEveryLinkCut(t *testing.T) {
	links := []machineLink{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
	for set := range 1 << len(links) {
		var cut []machineLink
		for i, l := range links {
			if set>>i&1 == 1 {
				cut = append(cut, l)
			}
		}
		checkServiceDuringCut(t, 3, cut)
	}
}
