package replicatest

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"paxos/replica"
)

// DiskSimulation describes a machine that keeps its own disk, and its load.
type DiskSimulation[M replica.DiskMachine] struct {
	// Open returns the machine whose files are in dir, or a new one if dir is empty. The files are often copied, so
	// they should be small. A machine that is an [io.Closer] is closed, which must end its goroutines.
	Open func(dir string) (M, error)
	// Command is like that of [Simulation].
	Command func(r *rand.Rand) []byte
	// Commands is the length of the log of each seed. The default is 64.
	Commands int
	// State returns a copy of the machine's data, without the receipts. The default is its Digest. With neither, a
	// wrong state is found only if the result of a later command shows it.
	State func(M) any
	// Seed is the first seed, and Seeds their number. The defaults are 1 and 5.
	Seed  uint64
	Seeds int
}

// These further causes are for a DiskMachine.
const (
	DiskClock    Cause = "Apply depends on the clock (time.Now); use its argument logTime"
	BatchBorders Cause = "Apply depends on where batches begin; it must see the earlier commands of its batch"
	OutsideBatch Cause = "Apply has effects outside its batch"
	LostReceipt  Cause = "Commit does not store its receipt, or deletes one that is not obsolete"
	ExtraReceipt Cause = "Commit keeps a receipt that is obsolete or replaced"
	NotDurable   Cause = "a part of the committed state is not in the files, or Open does not read it"
	TornCommit   Cause = "Commit does not store the effects and the receipt atomically"
	TornRestore  Cause = "Restore is not atomic"
)

// SimulateDisk fails the test if FindDisk returns a failure.
func SimulateDisk[M replica.DiskMachine](t *testing.T, s DiskSimulation[M]) {
	t.Helper()
	if f := FindDisk(t, s); f != nil {
		t.Fatal(f)
	}
}

// FindDisk is [Find] for a machine that keeps its own disk.
//
// For each seed it draws a log, and calls the machine as a replica would. It crashes the machine after each command of
// a batch, inside and after each Commit, and inside and after Restore: it copies the files at that moment, and opens
// the copy. The copy must have the state that its receipts claim, and continue like a machine that never crashed.
//
// A crash is that of the process, so a missing fsync is not found. The moments inside a call depend on the scheduler,
// so a seed may need several runs to show [TornCommit] or [TornRestore] again.
func FindDisk[M replica.DiskMachine](t *testing.T, s DiskSimulation[M]) *Failure {
	t.Helper()
	if s.Open == nil || s.Command == nil || s.Commands < 0 {
		t.Fatal("replicatest: a DiskSimulation needs Open and Command, and Commands must not be negative")
	}
	root := t.TempDir()
	return eachSeed(t, s.Seed, cmp.Or(s.Seeds, 5), func(w *watchdog, seed uint64) *Failure {
		c := diskCheck{root: root, watchdog: w}
		c.open = func(dir string) (replica.DiskMachine, error) { return s.Open(dir) }
		c.state = func(m replica.DiskMachine) any {
			if s.State == nil {
				return w.digest(m)
			}
			defer w.enter("DiskSimulation.State")()
			return s.State(m.(M))
		}
		f, shrunk := shrink(s.drawSteps(seed), c.checkAll)
		if f == nil {
			return nil
		}
		// A dependence on map order may pass one replay by chance, and then look like another fault. Rule it out with
		// more replays.
		return cmp.Or(catchFailure(shrunk, func(steps []step) { c.checkRepeats(steps, 20) }), f)
	})
}

// drawSteps returns a log in which the commands of a slot form a batch. Up to a minute passes between two commands.
func (s *DiskSimulation[M]) drawSteps(seed uint64) []step {
	r, steps, last := rand.New(rand.NewPCG(seed, 0)), make([]step, cmp.Or(s.Commands, 64)), step{}
	for i := range steps {
		if r.IntN(4) == 0 {
			last.Slot++
		}
		last.LogTime += time.Duration(r.IntN(1<<r.IntN(17))) * time.Millisecond
		last.Command = s.Command(r)
		steps[i] = last
	}
	return steps
}
