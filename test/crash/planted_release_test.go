//go:build release

package crash

import (
	"testing"

	"paxos/internal/disk/wal"
)

// TestPlantedBugsAreFound shows that the checks can fail. Each planted bug must be found, and found again by replaying
// the crash state that the failure names.
func TestPlantedBugsAreFound(t *testing.T) {
	for what, bug := range plantedBugs {
		t.Run(what, func(t *testing.T) {
			wrap := func(fs wal.FS) wal.FS {
				p := bug.make(fs)
				p.FS = fs
				return p
			}
			bounds := smallBounds
			bounds.damageEvery, bounds.killEvery = 0, 1
			_, failed := explore(&explorer{kind: bug.kind, bounds: bounds, wrapFS: wrap})
			if failed == nil {
				t.Fatal("the bug was not found")
			}
			t.Logf("%.200s", failed.Error())
			at, err := parseCrashPath(failed.Where)
			if err != nil {
				t.Fatal(err)
			}
			again, err := (&explorer{bounds: bounds, wrapFS: wrap}).replay(at)
			if err != nil || again == nil || again.Err.Error() != failed.Err.Error() {
				t.Errorf("replaying the crash state returns %v, %v; want the same failure", again, err)
			}
		})
	}
}
