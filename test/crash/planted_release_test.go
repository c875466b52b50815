//go:build release

package crash

import (
	"testing"

	"paxos/internal/disk/wal"
)

// TestPlantedBugsAreFound shows that the judge can fail. Each planted bug must be found, and found again at the place
// that the failure names.
func TestPlantedBugsAreFound(t *testing.T) {
	for what, plant := range plants {
		t.Run(what, func(t *testing.T) {
			in := func(fs wal.FS) wal.FS {
				p := plant.make(fs)
				p.FS = fs
				return p
			}
			bounds := few
			bounds.harms, bounds.kills = 0, 1
			_, failed := explore(&explorer{kind: plant.kind, bounds: bounds, plant: in})
			if failed == nil {
				t.Fatal("nobody objects")
			}
			t.Logf("%.200s", failed.Error())
			at, err := parsePlace(failed.Where)
			if err != nil {
				t.Fatal(err)
			}
			again, err := (&explorer{bounds: bounds, plant: in}).replay(at)
			if err != nil || again == nil || again.Why.Error() != failed.Why.Error() {
				t.Errorf("replaying that place returns %v, %v", again, err)
			}
		})
	}
}
