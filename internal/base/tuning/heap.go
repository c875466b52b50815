package tuning

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// By default Go collects when the heap has doubled, so a learner would hold as much garbage as state. The tuner lets
// the heap grow by garbageBytes between collections, but by at least minPercent and at most maxPercent (Go's default)
// of the live heap.
const (
	garbageBytes = 24 << 20
	minPercent   = 50
	maxPercent   = 100
	percentStep  = 20 // the GC percentage is set only if it changes by more than this many percent
)

// A heap below smallBytes is quick to collect, so the tuner lets it grow less. Under a steady load it is collected up
// to collectionsPerTick times per tick (one second), provided that each collection frees at least minGarbage and
// 1/garbageDivisor of the live heap. More collections would slow a busy node. An idle heap keeps its usual room to
// grow, because a burst may begin before the next tick.
const (
	smallBytes         = 64 << 20
	minGarbage         = 6 << 20
	garbageDivisor     = 4
	collectionsPerTick = 3
)

// After a load, a node would keep the heap that the load needed, because an idle Go program collects only every two
// minutes. So a node collects once when it has become idle, and returns the free memory to the system if there is
// enough of it.
const (
	idleBytes       = 1 << 20 // a tick is idle if at most this much was allocated since the last one
	idleTicksNeeded = 4       // consecutive idle ticks after which the node is idle
	returnBytes     = 16 << 20
	returnDivisor   = 32 // free memory must exceed returnBytes and 1/returnDivisor of the live heap
	returnPause     = 10 * time.Second
	pauseStepBytes  = 64 << 20 // the pause grows by returnPause for each pauseStepBytes of live heap
	manyGoroutines  = 1000     // when this many goroutines have ended, a collection is worthwhile
)

// released is set by NoteRelease.
var released atomic.Bool

// NoteRelease tells the tuner that much memory may just have become garbage. The tuner cannot see that without a
// collection. The node then collects again as soon as it is idle.
func NoteRelease() { released.Store(true) }

// The heap may hold garbage of up to 1/storedDivisor of the state on disk. With such a state the heap is small, but all
// values pass through it, so the collector would otherwise run all the time.
const storedDivisor = 8

// allowedGarbage is set by NoteStored, in bytes.
var allowedGarbage atomic.Uint64

// NoteStored tells the tuner how many bytes of the state are on disk.
func NoteStored(bytes int64) {
	allowedGarbage.Store(uint64(min(bytes/storedDivisor, StateRoom(Memory()))))
}

// heapSizes are in bytes.
type heapSizes struct {
	live      uint64 // at the last collection
	allocated uint64 // since the process started
	held      uint64 // live, garbage, and free but not returned to the operating system
}

func readHeap() heapSizes {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"}}
	metrics.Read(s)
	n := func(i int) uint64 { return s[i].Value.Uint64() }
	return heapSizes{live: n(0), allocated: n(1), held: n(2) + n(3)}
}

// heapTuner adapts how often the collector runs.
type heapTuner struct {
	percent int // the GC percentage that was set last, or 0

	allocated  uint64 // bytes allocated up to the last tick
	idleTicks  int
	returned   bool // memory was returned since the last load
	returnedAt time.Time

	peakGoroutines int // the peak since manyGoroutinesEnded last returned true
}

// tick runs once a second. It returns memory if the node is idle, and adjusts the GC percentage.
func (t *heapTuner) tick() {
	h := readHeap()
	recent := h.allocated - t.allocated
	t.countIdleTicks(h.allocated)
	now := time.Now()
	if t.manyGoroutinesEnded(now, h, runtime.NumGoroutine()) {
		runtime.GC() // the goroutines' buffers are in pools, which survive one collection
		NoteRelease()
	}
	if t.shouldReturn(now, h) || t.idleTicks >= idleTicksNeeded && released.Load() {
		released.Store(false)
		debug.FreeOSMemory()
		t.returned, t.returnedAt = true, now
		h = readHeap()
	}
	t.setPercent(percentFor(h.live, recent))
}

// percentFor returns the percentage by which a heap of live bytes may grow. recent is the number of bytes allocated
// since the last tick.
func percentFor(live, recent uint64) int {
	live = max(live, 1)
	usual := min(max(garbageBytes*100/live, minPercent), maxPercent)
	if live < smallBytes && recent > idleBytes {
		usual = min(usual, max(minGarbage, live/garbageDivisor, recent/collectionsPerTick)*100/live)
	}
	return int(max(usual, allowedGarbage.Load()*100/max(live, garbageBytes)))
}

// setPercent sets the GC percentage. That stops the world for a moment, so it ignores small changes.
func (t *heapTuner) setPercent(percent int) {
	if d := percent - t.percent; max(d, -d)*100 > percentStep*t.percent {
		t.percent = percent
		debug.SetGCPercent(percent)
	}
}

func (t *heapTuner) countIdleTicks(allocated uint64) {
	if allocated-t.allocated > idleBytes {
		t.idleTicks, t.returned = 0, false
	} else {
		t.idleTicks++
	}
	t.allocated = allocated
}

// shouldReturn reports whether a node may collect, and holds enough free memory to return it to the system.
func (t *heapTuner) shouldReturn(now time.Time, h heapSizes) bool {
	return t.mayCollect(now, h) && !t.returned && h.held > h.live+max(returnBytes, h.live/returnDivisor)
}

// manyGoroutinesEnded returns true once after many goroutines have ended, as soon as the node may collect. Idle
// connections end without allocating, so nothing else shows that their memory is free.
func (t *heapTuner) manyGoroutinesEnded(now time.Time, h heapSizes, goroutines int) bool {
	ended := goroutines+manyGoroutines <= t.peakGoroutines && t.mayCollect(now, h)
	if ended || goroutines > t.peakGoroutines {
		t.peakGoroutines = goroutines
	}
	return ended
}

// mayCollect reports whether a node is idle, and has paused since it last returned memory. The pause grows with the
// live heap, because the cost of a collection does.
func (t *heapTuner) mayCollect(now time.Time, h heapSizes) bool {
	return t.idleTicks >= idleTicksNeeded && now.Sub(t.returnedAt) >= returnPause*time.Duration(1+h.live/pauseStepBytes)
}
