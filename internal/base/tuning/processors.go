package tuning

import (
	"runtime"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
)

// A node is one loop that waits for messages, plus goroutines that read and write them. Two of these goroutines rarely
// have work at the same moment. With two processors (GOMAXPROCS) the runtime still runs them side by side, wakes a
// thread for each, and splits one iteration of the loop into two. So a node starts with one processor. It adds a
// processor when it uses nearly all that it has and the host has idle capacity. It drops a processor that it hardly
// uses. Setting GOMAXPROCS turns this off.
//
// While a goroutine computes, Go polls the network only every 10 ms, unless another processor is idle. So a node keeps
// two processors while tenants make large reads, which would otherwise delay each message of the other tenants.
const (
	busyPercent  = 80  // add a processor above this load on the current processors
	sparePercent = 50  // drop a processor if the load on the rest would be below this
	minIdle      = 0.3 // idle processors that the host must have before one is added
)

// blockedNanos is the sum of all calls of CountBlocked.
var blockedNanos atomic.Int64

// CountBlocked counts a blocking system call as processor time. A goroutine that syncs the journal keeps its processor
// until the runtime's monitor takes it away. So a process with a slow disk needs another processor for the other nodes
// that it runs.
func CountBlocked(d time.Duration) { blockedNanos.Add(int64(d)) }

// usage is the processor time that was used up to a moment.
type usage struct {
	at   time.Time
	used time.Duration // by this process
	idle time.Duration // summed over all processors of the host

	tenantReads uint64 // see budget.TenantReads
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

func (p *processorTuner) tick() {
	u, ok := readUsage()
	if !ok {
		return
	}
	u.tenantReads = budget.TenantReads()
	current := runtime.GOMAXPROCS(0)
	if n := processorsFor(current, p.max, p.last, u); n != current { // the call stops the world
		runtime.GOMAXPROCS(n)
	}
	p.last = u
}

// processorsFor returns how many processors a process should have, from 1 to limit. before and now are the usage at two
// consecutive ticks.
func processorsFor(current, limit int, before, now usage) int {
	took := now.at.Sub(before.at).Seconds()
	busy, idle := (now.used-before.used).Seconds()/took, (now.idle-before.idle).Seconds()/took // in processors
	switch {
	case took <= 0:
	case busy*100 > busyPercent*float64(current) && idle > minIdle:
		current++
	case busy*100 < sparePercent*float64(current-1):
		current--
	}
	if now.tenantReads != before.tenantReads {
		current = max(current, 2)
	}
	return max(1, min(current, limit))
}
