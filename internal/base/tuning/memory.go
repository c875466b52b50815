package tuning

import (
	"math"
	"os"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Memory returns how many bytes this process may use: the limit of its cgroup, or the machine's memory if that is
// less. It returns 0 if neither is known.
var Memory = sync.OnceValue(func() (least int64) {
	for _, read := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		if n, err := read(); err == nil && n > 0 && n <= math.MaxInt64 && (least == 0 || int64(n) < least) {
			least = int64(n)
		}
	}
	return least
})

// bufferBytes is what a machine needs under load besides its state: requests, queues, and the newest slots of the log.
const bufferBytes = 128 << 20

// StateRoom returns the largest state that a process with so much memory can hold. That is a third of what its buffers
// leave. Another third is for a second state: a snapshot that is being written keeps the old one, and one that is being
// fetched is read beside it. The rest is for idempotency keys, sessions and garbage.
func StateRoom(memory int64) int64 { return max((memory-bufferBytes)/3, memory/16) }

// limitPercent is the share of Memory near which the collector runs more often, whatever room the heap was given.
const limitPercent = 90

// limitHeap sets the runtime's soft memory limit, unless the operator has.
func limitHeap() {
	if n := Memory(); n > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(n / 100 * limitPercent)
	}
}
