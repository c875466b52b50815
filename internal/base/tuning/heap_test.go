package tuning

import (
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

func TestALargeHeapKeepsLessGarbage(t *testing.T) {
	for live, want := range map[uint64]int{0: maxPercent, 8: maxPercent, 32: 75, 1024: minPercent} {
		if got := percentFor(live<<20, 1<<30); got != want {
			t.Errorf("%d MiB live: got %d %%, want %d %%", live, got, want)
		}
	}
}

// live and recent are in MiB: the live heap, and the allocations since the last tick. want is the GC percentage.
func TestOnlyASmallHeapKeepsLessGarbageUnderALightLoad(t *testing.T) {
	cases := []struct{ live, recent, want uint64 }{
		{4, 2, 100}, {20, 2, 30}, {40, 0, 60}, {40, 2, 25}, {40, 60, 50}, {64, 2, 50}}
	for _, c := range cases {
		if got := percentFor(c.live<<20, c.recent<<20); uint64(got) != c.want {
			t.Errorf("%+v: got %d %%", c, got)
		}
	}
}

func TestThePercentageIsNotSetForASmallDifference(t *testing.T) {
	before := debug.SetGCPercent(100)
	defer debug.SetGCPercent(before)
	var h heapTuner
	// Each case is the requested percentage, and the percentage that is in effect afterwards.
	for _, c := range [][2]int{{200, 200}, {210, 200}, {240, 200}, {241, 241}, {100, 100}} {
		h.setPercent(c[0])
		got := debug.SetGCPercent(100)
		debug.SetGCPercent(got)
		if got != c[1] {
			t.Errorf("after setPercent(%d), the GC percentage = %d, want %d", c[0], got, c[1])
		}
	}
}

func TestANodeReturnsMemoryOnceAfterEachLoad(t *testing.T) {
	// Each letter is one tick, in which the node works (w) or rests (r). "!" means that it then returns memory.
	for _, script := range []string{"w w w w w w", "r r r r! r r r r r r", "r r r w r r r r! r",
		"r r r r! w r r r r! r"} {
		var h heapTuner
		for i, step := range strings.Fields(script) {
			allocated := h.allocated + idleBytes
			if step == "w" {
				allocated++
			}
			h.countIdleTicks(allocated)
			got := h.shouldReturn(time.Now(), heapSizes{held: 100 << 20})
			h.returned = h.returned || got
			if want := strings.HasSuffix(step, "!"); got != want {
				t.Errorf("%q, tick %d: shouldReturn = %v, want %v", script, i+1, got, want)
			}
		}
	}
}

func TestMemoryIsReturnedOnlyIfItIsWorthACollection(t *testing.T) {
	h := heapTuner{idleTicks: idleTicksNeeded}
	for live, threshold := range map[uint64]uint64{0: returnBytes, 64 << 20: returnBytes, 800 << 20: 25 << 20} {
		sizes := heapSizes{live: live, held: live + threshold}
		returnsAtThreshold := h.shouldReturn(time.Now(), sizes)
		sizes.held++
		if returnsAtThreshold || !h.shouldReturn(time.Now(), sizes) {
			t.Errorf("%d MiB live: the threshold for returning memory is not %d MiB", live>>20, threshold>>20)
		}
	}
}

func TestALargeHeapIsCollectedLessOften(t *testing.T) {
	now := time.Now()
	h := heapTuner{idleTicks: idleTicksNeeded, returnedAt: now}
	for live, pause := range map[uint64]time.Duration{0: returnPause, 2 * pauseStepBytes: 3 * returnPause} {
		sizes := heapSizes{live: live, held: live + 1<<30}
		if h.shouldReturn(now.Add(pause-1), sizes) || !h.shouldReturn(now.Add(pause), sizes) {
			t.Errorf("%d MiB live: the pause between collections is not %v", live>>20, pause)
		}
	}
}

func TestNodeCollectsOnceAfterManyGoroutinesEnd(t *testing.T) {
	now := time.Now()
	h := heapTuner{idleTicks: idleTicksNeeded, returned: true, returnedAt: now}
	for i, c := range []struct {
		after      time.Duration
		goroutines int
		want       bool
	}{{0, 10 * manyGoroutines, false}, {0, 30, false}, {returnPause, 30, true}, {returnPause, 30, false},
		{returnPause, manyGoroutines, false}, {returnPause, 30, false}} {
		if got := h.manyGoroutinesEnded(now.Add(c.after), heapSizes{}, c.goroutines); got != c.want {
			t.Errorf("tick %d: manyGoroutinesEnded = %v, want %v", i+1, got, c.want)
		}
	}
}

// garbage keeps a test's allocations alive until the test sets it to nil.
var garbage [][]byte

func TestIdleNodeReturnsUnusedMemory(t *testing.T) {
	before := debug.SetGCPercent(100)
	defer debug.SetGCPercent(before)
	for range 64 {
		garbage = append(garbage, make([]byte, 1<<20))
	}
	held := readHeap().held
	garbage = nil
	runtime.GC() // or the last collection may have counted the garbage as live
	var h heapTuner
	for range 1 + idleTicksNeeded { // the first tick sees all earlier allocations
		h.tick()
	}
	if got := readHeap().held; got+48<<20 > held {
		t.Errorf("%d bytes were held before, and %d now", held, got)
	}
}

func TestMemoryReleasedWhileIdleIsReturned(t *testing.T) {
	for range 64 {
		garbage = append(garbage, make([]byte, 1<<20))
	}
	runtime.GC()
	h := heapTuner{percent: minPercent, idleTicks: idleTicksNeeded, returned: true, allocated: readHeap().allocated}
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	held := readHeap().held
	garbage = nil
	NoteRelease()
	h.tick()
	if got := readHeap().held; got+48<<20 > held || released.Load() {
		t.Errorf("%d bytes were held before, and %d now; another collection is due: %v", held, got, released.Load())
	}
}
