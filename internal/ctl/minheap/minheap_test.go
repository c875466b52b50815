package minheap

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func gcPercent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// collectUntilRestored collects garbage until GOGC is no longer startPercent.
func collectUntilRestored(t *testing.T) {
	for begun := time.Now(); gcPercent() == startPercent; runtime.GC() {
		if time.Since(begun) > testutil.Patience {
			t.Fatal("GOGC is not restored after a collection")
		}
	}
}

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	collectUntilRestored(t) // ends the delay that init began
	defer debug.SetGCPercent(debug.SetGCPercent(123))
	delayCollection()
	if got := gcPercent(); got != startPercent {
		t.Errorf("GOGC = %d before the first collection, want %d", got, startPercent)
	}
	if collectUntilRestored(t); gcPercent() != 123 {
		t.Errorf("GOGC = %d after the first collection, want 123 as before", gcPercent())
	}
}
