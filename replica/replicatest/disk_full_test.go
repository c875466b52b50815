//go:build full

package replicatest_test

import (
	"testing"

	"paxos/replica/replicatest"
)

// Each key of the map selects a deliberate bug of boltGuests, the DiskMachine in disk_test.go.
func TestFindDiskNamesAndShrinksEachFault(t *testing.T) {
	t.Parallel()
	for bug, cause := range map[string]replicatest.Cause{
		"error":                   replicatest.Panics,
		"hangs":                   replicatest.Hangs,
		"random":                  replicatest.MapOrder,
		"clock":                   replicatest.DiskClock,
		"reads beside the batch":  replicatest.BatchBorders,
		"writes beside the batch": replicatest.OutsideBatch,
		"no receipt":              replicatest.LostReceipt,
		"deletes too many":        replicatest.LostReceipt,
		"deletes none":            replicatest.ExtraReceipt,
		"counts in memory":        replicatest.NotDurable,
		"two transactions":        replicatest.TornCommit,
		"missing field":           replicatest.MissingField,
		"shared freeze":           replicatest.SharedFreeze,
		"stale state":             replicatest.StaleState,
		"clears first":            replicatest.TornRestore,
	} {
		t.Run(bug, func(t *testing.T) {
			f := replicatest.FindDisk(t, diskSimulation(bug))
			if f == nil || f.Cause != cause || len(f.Commands) > 8 {
				t.Fatalf("got %v\nwant %q with a few commands", f, cause)
			}
			t.Log(f)
		})
	}
}
