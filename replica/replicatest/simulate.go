package replicatest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/rsm/custom"
	"paxos/internal/sim"
	"paxos/replica"
)

// Simulation describes a state machine and its load.
type Simulation[M replica.StateMachine] struct {
	// New returns a machine that has applied nothing.
	New func() M
	// Command returns a command. It must take all its choices from r. Few different names find more faults than many.
	Command func(r *rand.Rand) []byte
	// State returns the part of a machine that must be equal at all replicas. The default is its Digest if it has one,
	// and otherwise all its fields. Set it if the machine has a cache, or a structure that depends on its history.
	State func(M) any
	// Seed is the first seed, and Seeds their number. The defaults are 1 and 20.
	Seed  uint64
	Seeds int
}

// Cause names a kind of fault.
type Cause string

// These are the causes that a Failure names.
const (
	Panics       Cause = "a method panics or returns an error"
	MapOrder     Cause = "Apply depends on map order, random numbers, or state outside the machine"
	Clock        Cause = "Apply depends on the clock (time.Now); implement replica.TimedApplier"
	MissingField Cause = "Snapshot omits a part of the state, or Restore does not read it"
	StaleState   Cause = "Restore does not clear the old state"
	SharedFreeze Cause = "later commands change the view that Freeze returned"
	Objection    Cause = "the simulator objects"
	Hangs        Cause = "a method does not return"
)

// Failure is a fault of a state machine.
type Failure struct {
	Cause    Cause
	Seed     uint64
	Commands [][]byte // a short list of commands that shows the fault
	Detail   string
}

// Error implements error.
func (f *Failure) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n", f.Cause, strings.TrimSpace(f.Detail))
	for i, c := range f.Commands {
		fmt.Fprintf(&b, "command %d: %.200q\n", i+1, c)
	}
	fmt.Fprintf(&b, "to replay it, set Seed: %d, Seeds: 1", f.Seed)
	return b.String()
}

// Simulate fails the test if Find returns a failure.
func Simulate[M replica.StateMachine](t *testing.T, s Simulation[M]) {
	t.Helper()
	if f := Find(t, s); f != nil {
		t.Fatal(f)
	}
}

// Find returns the first fault that it finds, shrunk, or nil.
//
// For each seed it simulates three or five replicas under crashes, power failures, network partitions, lost messages
// and lost disks, with a snapshot every few slots. All replicas must return the same results. It then replays the
// chosen commands on new and restored machines, and compares their states too. The clock is that of package
// testing/synctest, so a seed repeats exactly unless the machine depends on map order or on random numbers.
//
// A call that has not returned after 30 s of real time fails with [Hangs]. Its goroutine is left behind.
func Find[M replica.StateMachine](t *testing.T, s Simulation[M]) (f *Failure) {
	t.Helper()
	if s.New == nil || s.Command == nil {
		t.Fatal("replicatest: a Simulation needs New and Command")
	}
	var applied atomic.Int64
	f = eachSeed(t, s.Seed, cmp.Or(s.Seeds, 20), func(w *watchdog, seed uint64) *Failure {
		d := &diagnosis[M]{s, w}
		scenario := sim.DrawProgram(seed, &sim.Program{Command: s.Command,
			New: func() custom.StateMachine { return d.newMachine().forSimulator() }})
		result := sim.Run(&scenario, nil)
		applied.Add(int64(len(result.Steps)))
		if f := d.diagnose(result.Steps); f != nil || len(result.Objections) == 0 {
			return f
		}
		return shrinkScenario(scenario)
	})
	t.Logf("replicatest: %d commands were chosen", applied.Load())
	return f
}

// eachSeed calls runSeed for each seed in a new synctest bubble, and returns the first failure.
func eachSeed(t *testing.T, first uint64, seeds int, runSeed func(w *watchdog, seed uint64) *Failure) *Failure {
	w := &watchdog{stalls: make(chan struct{})}
	for i := range seeds {
		seed := cmp.Or(first, 1) + uint64(i)
		if f := w.run(t, func() *Failure { return runSeed(w, seed) }); f != nil {
			f.Seed = seed
			return f
		}
	}
	return nil
}

// shrinkScenario describes a failure that only the simulator shows. Objections are the violations that the simulator
// has found.
func shrinkScenario(s sim.Scenario) *Failure {
	const tries = 100
	small, result := sim.Shrink(s, tries)
	detail := fmt.Sprintln(result.Objections)
	for _, f := range small.Faults {
		detail += fmt.Sprintf("at %v: %s\n", time.Duration(f.At)*time.Microsecond, f.Kind)
	}
	return &Failure{Cause: Objection, Detail: detail}
}
