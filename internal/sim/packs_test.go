//go:build full

package sim

import (
	"bytes"
	"encoding/json"
	"testing"
)

// The test simulates 13 random scenarios with packs. A root is a snapshot whose values are in packs: learners must have
// saved some roots, and fetched some from each other.
func TestPacksAreSavedAndFetchedThroughFaults(t *testing.T) {
	sums := Swarm{First: 1, Seeds: 13, Draw: DrawPacks}.Run(t.Context())
	if len(sums.Failures) > 0 || sums.RootsSaved == 0 || sums.RootsFetched == 0 {
		t.Errorf("failures %v, counts %v; want no failure, and roots saved and fetched",
			sums.Failures, sums.packCounts())
	}
}

// The test takes the first scenario in which a root is fetched, and compares its trace with that of its JSON copy.
func TestPacksReplayFromAScenarioByteForByte(t *testing.T) {
	for seed := uint64(7); seed < 100; seed++ {
		drawn := DrawPacks(seed)
		if Run(&drawn, nil).RootsFetched == 0 {
			continue
		}
		text, _ := json.Marshal(drawn)
		parsed, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		var first, second bytes.Buffer
		if Run(&drawn, &first).DiskOps != Run(&parsed, &second).DiskOps || !bytes.Equal(first.Bytes(), second.Bytes()) {
			t.Errorf("two runs of seed %d differ", seed)
		}
		return
	}
	t.Error("no root was fetched")
}
