//go:build release

package sim

import (
	"testing"
)

func TestEveryCutOfThreeMachinesIsServed(t *testing.T) {
	links := []pair{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}
	for set := range 1 << len(links) {
		var cut []pair
		for i, l := range links {
			if set>>i&1 == 1 {
				cut = append(cut, l)
			}
		}
		playCut(t, 3, cut)
	}
}
