package tuning

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// By default Go collects when the heap has doubled, so a learner would hold the size of its state in garbage. A heap
// may grow by garbageBytes, but by no less than minPercent and no more than Go's default.
const (
	garbageBytes = 24 << 20
	minPercent   = 50
	maxPercent   = 100
	percentStep  = 20 // percent by which the percentage must differ to be set
)

// A heap below smallBytes is the exception, because it is quick to collect. Under a steady load it is collected up to
// collectionsPerLook times between two looks, as long as each time frees leastGarbage, and one part in garbagePart of
// what is live. More often would slow a busy node. A heap at rest keeps its usual room, because a burst may begin
// before the next look.
const (
	smallBytes         = 64 << 20
	leastGarbage       = 6 << 20
	garbagePart        = 4
	collectionsPerLook = 2
)

// After a load a node would keep the heap that the load needed: at rest Go collects
// every two minutes only. So a node collects once when it has come to rest, and returns
// what is free to the machine, if that is worth it.
const (
	restBytes   = 1 << 20 // that may be allocated between two looks at rest
	restLooks   = 4       // in a row, before a node counts as at rest
	returnBytes = 16 << 20
	returnPart  = 32 // of what is live
	returnPause = 10 * time.Second
	pauseBytes  = 64 << 20 // of what is live, for which the pause is one returnPause longer
	crowd       = 1000     // goroutines, whose end frees enough
)

// released is set by NoteRelease.
var released atomic.Bool

// NoteRelease says that much memory may just have become garbage, which the tuner cannot see without a collection. The
// node then collects again as soon as it is at rest.
func NoteRelease() { released.Store(true) }

// storedPart is the part of a state on disk that the heap may hold in garbage. Such a state has a small heap, through
// which all its values pass, so the collector would otherwise run all the time.
const storedPart = 8

// allowedGarbage is set by NoteStored, in bytes.
var allowedGarbage atomic.Uint64

// NoteStored says how many bytes of the state are on disk.
func NoteStored(bytes int64) {
	allowedGarbage.Store(uint64(min(bytes/storedPart, StateRoom(Memory()))))
}

// heapSizes are in bytes.
type heapSizes struct {
	live      uint64 // at the last collection
	allocated uint64 // since the process started
	held      uint64 // live, garbage, and free but not returned to the machine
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
	percent int // that was set last, 0 for none

	allocated   uint64 // at the last look
	looksAtRest int
	returned    bool // memory, since the last load
	returnedAt  time.Time

	mostGoroutines int // since a crowd last left
}

func (t *heapTuner) look() {
	h := readHeap()
	recent := h.allocated - t.allocated
	t.countRest(h.allocated)
	now := time.Now()
	if t.crowdHasLeft(now, h, runtime.NumGoroutine()) {
		runtime.GC() // its buffers are in pools, which outlast one collection
		NoteRelease()
	}
	if t.shouldReturn(now, h) || t.looksAtRest >= restLooks && released.Load() {
		released.Store(false)
		debug.FreeOSMemory()
		t.returned, t.returnedAt = true, now
		h = readHeap()
	}
	t.setPercent(percentFor(h.live, recent))
}

// percentFor returns by how much a heap may grow, after so many bytes were allocated since the last look.
func percentFor(live, recent uint64) int {
	live = max(live, 1)
	usual := min(max(garbageBytes*100/live, minPercent), maxPercent)
	if live < smallBytes && recent > restBytes {
		usual = min(usual, max(leastGarbage, live/garbagePart, recent/collectionsPerLook)*100/live)
	}
	return int(max(usual, allowedGarbage.Load()*100/max(live, garbageBytes)))
}

// setPercent stops the world for a moment, and so not for a small difference.
func (t *heapTuner) setPercent(percent int) {
	if d := percent - t.percent; max(d, -d)*100 > percentStep*t.percent {
		t.percent = percent
		debug.SetGCPercent(percent)
	}
}

func (t *heapTuner) countRest(allocated uint64) {
	if allocated-t.allocated > restBytes {
		t.looksAtRest, t.returned = 0, false
	} else {
		t.looksAtRest++
	}
	t.allocated = allocated
}

// shouldReturn reports whether a node may collect, and holds enough.
func (t *heapTuner) shouldReturn(now time.Time, h heapSizes) bool {
	return t.mayCollect(now, h) && !t.returned && h.held > h.live+max(returnBytes, h.live/returnPart)
}

// crowdHasLeft reports once that many goroutines have ended, as soon as the node may collect. Idle connections end
// without allocating, so nothing else shows that their memory is free.
func (t *heapTuner) crowdHasLeft(now time.Time, h heapSizes, goroutines int) bool {
	left := goroutines+crowd <= t.mostGoroutines && t.mayCollect(now, h)
	if left || goroutines > t.mostGoroutines {
		t.mostGoroutines = goroutines
	}
	return left
}

// mayCollect reports whether a node is at rest, and has paused since it last returned memory. The more is live, the
// more a collection costs, and the longer is the pause.
func (t *heapTuner) mayCollect(now time.Time, h heapSizes) bool {
	return t.looksAtRest >= restLooks && now.Sub(t.returnedAt) >= returnPause*time.Duration(1+h.live/pauseBytes)
}
