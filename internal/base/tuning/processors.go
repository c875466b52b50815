package tuning

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A node is one loop that waits for messages, and the goroutines that read and write
// them: hardly two of them have work at the same moment. With two processors the
// runtime runs them side by side all the same, wakes a thread for each, and one turn
// becomes two. So a node begins with one processor. It takes another when it uses
// nearly all it has and the machine has more to give, and gives back one that it
// hardly uses. GOMAXPROCS turns this off.
const (
	busyPercent  = 80  // of its processors, above which a process takes one more
	sparePercent = 50  // of one processor fewer, below which it gives one back
	minIdle      = 0.3 // of the machine's processors, which one more could use
)

// blocked is the sum of all calls of CountBlocked.
var blocked atomic.Int64

// CountBlocked counts a blocking system call as processor time. A goroutine that syncs the journal keeps its processor
// until the runtime's monitor takes it away, so a machine with a slow disk needs another one for its other nodes.
func CountBlocked(d time.Duration) { blocked.Add(int64(d)) }

// usage is the processor time that was used up to a moment.
type usage struct {
	at   time.Time
	used time.Duration // by this process
	idle time.Duration // of all processors of the machine
}

// processorTuner adapts GOMAXPROCS.
type processorTuner struct {
	max  int
	last usage
}

func newProcessorTuner() *processorTuner {
	p := &processorTuner{max: runtime.GOMAXPROCS(0)}
	if u, ok := readUsage(); ok {
		p.last = u
		runtime.GOMAXPROCS(1)
	}
	return p
}

func (p *processorTuner) look() {
	u, ok := readUsage()
	if !ok {
		return
	}
	has := runtime.GOMAXPROCS(0)
	if n := processorsFor(has, p.max, p.last, u); n != has { // the call stops the world
		runtime.GOMAXPROCS(n)
	}
	p.last = u
}

// processorsFor returns how many processors a process should have that has some, by
// what happened between two looks.
func processorsFor(has, most int, before, now usage) int {
	took := now.at.Sub(before.at).Seconds()
	busy, idle := (now.used-before.used).Seconds()/took, (now.idle-before.idle).Seconds()/took // in processors
	switch {
	case took <= 0:
	case busy*100 > busyPercent*float64(has) && idle > minIdle:
		has++
	case busy*100 < sparePercent*float64(has-1):
		has--
	}
	return max(1, min(has, most))
}
