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

const dir = "/data"

// An owner is a node with a disk, and the expected content of that disk: the acknowledged writes and those in progress.
// The expectation comes from the owner's requests and their answers, never from the disk.
type owner interface {
	// fork returns an owner with the same expectation and no open files.
	fork() owner
	// open starts the node on a disk, checks the recovered state, and expects that state from then on. The node uses
	// fs; the disk itself serves only to inspect names and bytes. An error is a failed check.
	open(fs wal.FS, disk *memfs.Disk) error
	// do takes a step of a life. An error is a failed check.
	do(step) error
	close() error
	// doing names the kind of operation in progress, for the totals.
	doing() string
	// harmed starts the node on its disk, which was damaged after it was closed, and returns the result. An error is a
	// failed check.
	harmed(disk *memfs.Disk, h harm) (verdict, error)
}

// step is one action of an owner. The meaning of its numbers depends on its kind.
type step struct {
	what  string
	sizes []int // of values or states, in bytes
	n     int
}

// String shows the step to a person.
func (s step) String() string { return fmt.Sprintf("%s%v%d", s.what, s.sizes, s.n) }

// life is an owner in its initial state, and the steps that it will take.
type life struct {
	owner owner
	steps []step
	after []step // what is done after a recovery
}

// kinds are the kinds of life, each generated from a seed. Seed 0 has every step in a fixed order; others are random.
var kinds = map[string]func(seed uint64, dice *rand.Rand) life{
	"acceptor": acceptorLife,
	"learner":  learnerLife,
	"packs":    packsLife,
}

func birth(kind string, seed uint64) life {
	return kinds[kind](seed, rand.New(rand.NewPCG(seed, uint64(len(kind)))))
}

// named returns the sorted names in the data directory that have a suffix.
func named(d *memfs.Disk, suffix string) (list []string) {
	for _, name := range d.Files() {
		if strings.HasSuffix(name, suffix) {
			list = append(list, path.Base(name))
		}
	}
	return list
}

func objection(format string, args ...any) error { return fmt.Errorf(format, args...) }

var configuration = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1", "l2"}}

// clusterOf makes the disks of two lives differ in every file.
func clusterOf(seed uint64) (c paxos.ClusterID) {
	for i := range 8 {
		c[i] = byte(seed >> (8 * i))
	}
	c[15] = 1
	return c
}

// filler returns n bytes that depend on a number. For every third number they are zero, like an unwritten disk.
func filler(number uint64, n int) []byte {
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

// starting tracks the count of starts that a disk should have.
type starting struct {
	told  uint64 // the highest count that a start gave
	tries uint64 // starts since then that may be counted
}

// is checks and records the count that a start returned.
func (s *starting) is(count uint64) error {
	if count <= s.told || count > s.told+s.tries {
		return objection("start %d was told before, %d more were tried, and this one calls itself start %d", s.told, s.tries, count)
	}
	s.told, s.tries = count, 0
	return nil
}
