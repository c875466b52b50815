package testutil

import (
	"flag"
	"strconv"
	"testing"

	"paxos/internal/base/raced"
)

// SetParallel replaces the default of -parallel, the number of processors, in a package whose parallel tests mostly
// wait. Call it from TestMain or init. With the race detector tests compute more than they wait, so the default stays.
func SetParallel(tests int) {
	if testing.Init(); !raced.On {
		_ = flag.Set("test.parallel", strconv.Itoa(tests))
	}
}

// ballast enlarges the live heap, and so the garbage collector's next target. It is never written, so it takes no
// physical memory.
var ballast [][]byte

// ReduceGCFrequency lets 64 MiB more garbage build up before each collection. Tests that keep little and allocate much
// otherwise spend a quarter of their time in the collector. Call it from TestMain or init.
func ReduceGCFrequency() { ballast = append(ballast, make([]byte, 64<<20)) }
