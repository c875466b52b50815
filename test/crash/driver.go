package crash

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
)

const dataDir = "/data"

// A diskDriver performs a node's disk operations, and tracks the expected content of its disk: the acknowledged writes
// and the writes in progress. The expectation comes from the node's requests and their results, never from the disk.
type diskDriver interface {
	// fork returns a driver with the same expectation and no open files.
	fork() diskDriver
	// open starts the node on a disk, checks the recovered state, and expects that state from then on. The node uses
	// fs; the disk itself serves only to inspect names and bytes. An error is a failed check.
	open(fs wal.FS, disk *memfs.Disk) error
	// do performs one step. An error is a failed check.
	do(step) error
	close() error
	// activity names the kind of operation in progress, for the totals.
	activity() string
	// checkDamaged starts the node on its disk, which was damaged after it was closed, and returns the result. An error
	// is a failed check.
	checkDamaged(disk *memfs.Disk, h damage) (verdict, error)
}

// step is one action of a driver. The meaning of its numbers depends on its kind.
type step struct {
	kind  string
	sizes []int // of values or states, in bytes
	n     int
}

// String formats the step for messages.
func (s step) String() string { return fmt.Sprintf("%s%v%d", s.kind, s.sizes, s.n) }

// lifecycle is a driver in its initial state, and the steps that it will take.
type lifecycle struct {
	driver        diskDriver
	steps         []step
	afterRecovery []step // the steps after each recovery
}

// lifecycleKinds has a generator for each kind of node. Seed 0 has every step in a fixed order; other seeds are random.
var lifecycleKinds = map[string]func(seed uint64, rng *rand.Rand) lifecycle{
	"acceptor": acceptorLifecycle,
	"learner":  learnerLifecycle,
	"packs":    packsLifecycle,
}

func newLifecycle(kind string, seed uint64) lifecycle {
	return lifecycleKinds[kind](seed, rand.New(rand.NewPCG(seed, uint64(len(kind)))))
}

// filesWithSuffix returns the sorted names in the data directory that have a suffix.
func filesWithSuffix(d *memfs.Disk, suffix string) (list []string) {
	for _, name := range d.Files() {
		if strings.HasSuffix(name, suffix) {
			list = append(list, path.Base(name))
		}
	}
	return list
}

func violationf(format string, args ...any) error { return fmt.Errorf(format, args...) }

var seeds = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1", "l2"}}

// clusterOf derives a cluster id from a seed, so that the disks of two seeds differ in every file.
func clusterOf(seed uint64) (c paxos.ClusterID) {
	for i := range 8 {
		c[i] = byte(seed >> (8 * i))
	}
	c[15] = 1
	return c
}

// fillerBytes returns n bytes that depend on a number. For every third number they are zero, like an unwritten disk.
func fillerBytes(number uint64, n int) []byte {
	b := make([]byte, n)
	if number%3 == 0 {
		return b
	}
	x := number*2654435761 + 1
	for i := range b {
		x = x*6364136223846793005 + 1442695040888963407
		b[i] = byte(x >> 56)
	}
	return b
}

// startCounter tracks the count of starts that a disk should have.
type startCounter struct {
	reported uint64 // the highest count that a start has returned
	attempts uint64 // starts attempted since then, which the disk may have counted
}

// check checks and records the count that a start returned.
func (s *startCounter) check(count uint64) error {
	if count <= s.reported || count > s.reported+s.attempts {
		return violationf("start %d was told before, %d more were tried, and this one calls itself start %d",
			s.reported, s.attempts, count)
	}
	s.reported, s.attempts = count, 0
	return nil
}
