package tuning

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"paxos/internal/base/budget"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// memory is the last result of readMemory.
var memory atomic.Int64

// Memory returns how many bytes this process may use: the limit of its cgroup, or the host's memory if that is less. It
// returns 0 if neither is known. After Start it follows changes, as when Kubernetes resizes a pod in place.
func Memory() int64 {
	readOnce()
	return memory.Load()
}

var readOnce = sync.OnceFunc(func() {
	n, _ := readMemory()
	memory.Store(n)
})

// readMemory returns the lowest memory limit that it could read, and whether it could read all limits. Without a free
// file descriptor, it can read only the host's memory.
func readMemory() (lowest int64, complete bool) {
	high := func() (uint64, error) { return memoryHigh(os.DirFS("/")) }
	complete = true
	for _, read := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem, high} {
		n, err := read()
		if err == nil && n > 0 && n <= math.MaxInt64 && (lowest == 0 || int64(n) < lowest) {
			lowest = int64(n)
		}
		if err != nil && !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrNoCgroup) {
			complete = false
		}
	}
	return lowest, complete
}

// memoryHigh returns the lowest memory.high of this process's cgroup and its parents, or 0. Above that limit the kernel
// slows a process down until it is useless. systemd sets it with MemoryHigh.
func memoryHigh(root fs.FS) (lowest uint64, firstErr error) {
	read := func(name string) string {
		text, err := fs.ReadFile(root, name)
		if !errors.Is(err, fs.ErrNotExist) {
			firstErr = cmp.Or(firstErr, err)
		}
		return string(text)
	}
	_, group, found := strings.Cut("\n"+read("proc/self/cgroup"), "\n0::/")
	group, _, _ = strings.Cut(group, "\n")
	for group = path.Clean(group); found; group = path.Dir(group) {
		n, err := strconv.ParseUint(strings.TrimSpace(read(path.Join("sys/fs/cgroup", group, "memory.high"))), 10, 64)
		if err == nil && (lowest == 0 || n < lowest) {
			lowest = n
		}
		found = group != "."
	}
	return lowest, firstErr
}

// memoryTicks is the number of ticks, one a second, between two readings of the memory limit.
const memoryTicks = 5

// memoryLimitWatcher rereads the memory limit periodically, and adjusts the heap's limit if limitsHeap is set.
type memoryLimitWatcher struct {
	limitsHeap bool
	ticks      int
}

func (f *memoryLimitWatcher) tick() {
	if f.ticks++; f.ticks%memoryTicks != 0 {
		return
	}
	if now, complete := readMemory(); complete && now != Memory() && now > 0 {
		if memory.Store(now); f.limitsHeap {
			limitHeap()
		}
	}
}

// initialProcessors is GOMAXPROCS before Start lowers it.
var initialProcessors = runtime.GOMAXPROCS(0)

// Limits returns the resources that this process may use. If the operator has set a lower GOMEMLIMIT, the memory is
// lower too.
func Limits() budget.Limits {
	l := budget.Limits{Memory: Memory(), Files: fileLimit(), Processors: initialProcessors}
	if soft := debug.SetMemoryLimit(-1); soft < heapLimit(l.Memory) && soft != ownHeapLimit.Load() { // -1 only reads
		l.Memory = min(l.Memory, max(soft/limitPercent*100, 256<<20))
	}
	return l
}

// StateRoom returns the size of the largest state that fits in a process with the given memory. Both are in bytes.
func StateRoom(memory int64) int64 { return budget.SharesOf(memory).State }

// limitPercent is the default of GOMEMLIMIT, as a percentage of the process's memory. Near that limit, the garbage
// collector runs more often than GOGC alone would make it.
const limitPercent = 90

// heapLimit returns the default of GOMEMLIMIT. A small process keeps up to 48 MiB in reserve, because its code and its
// socket buffers also count against its cgroup's limit.
func heapLimit(memory int64) int64 {
	return min(memory/100*limitPercent, max(memory-48<<20, memory/5*4))
}

// ownHeapLimit is the limit that limitHeap set last.
var ownHeapLimit atomic.Int64

// limitHeap sets the runtime's soft memory limit, unless the operator has set GOMEMLIMIT.
func limitHeap() {
	if n := Memory(); n > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapLimit(n))
		ownHeapLimit.Store(heapLimit(n))
	}
}
