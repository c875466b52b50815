package replicatest

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"paxos/internal/sim"
	"paxos/replica"
)

// A step is one command of the log, with its slot and log time.
type step = sim.Step

// diagnosis runs experiments on the machines of a Simulation.
type diagnosis[M replica.StateMachine] struct {
	Simulation[M]
	watchdog *watchdog
}

// An experiment runs steps on two machines that must then be equal, and returns how they differ, or "". Each experiment
// varies one condition, and runs only if the earlier ones have passed, so a failure identifies the Cause.
type experiment struct {
	cause Cause
	run   func(steps []step) string
}

func (s *diagnosis[M]) experiments() []experiment {
	type machines = func(before, all []step) watchedMachine[M]
	transfer := func(to machines) func([]step) string {
		return func(steps []step) string { return s.compareAtCuts(steps, to) }
	}
	return []experiment{
		{MapOrder, s.compareRepeatedly},
		{Clock, s.compareAfterPause},
		{MissingField, transfer(func(before, _ []step) watchedMachine[M] {
			return s.newMachine().mustRestore(s.machineAfter(before).snapshot())
		})},
		{StaleState, transfer(func(before, all []step) watchedMachine[M] {
			return s.machineAfter(all).mustRestore(s.machineAfter(before).snapshot())
		})},
		{SharedFreeze, transfer(s.restoreFromFrozenView)},
	}
}

// diagnose returns the fault that steps show, or nil.
func (s *diagnosis[M]) diagnose(steps []step) *Failure {
	for _, e := range s.experiments() {
		if f, _ := shrink(steps, func(steps []step) { failOnDifference(e.cause, "", e.run(steps)) }); f != nil {
			return f
		}
	}
	return nil
}

// shrink returns the failure of check, or nil, and a short list of steps that still causes it. It removes large chunks
// of steps first, then smaller ones (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input).
func shrink(steps []step, check func([]step)) (*Failure, []step) {
	f := catchFailure(steps, check)
	for size := len(steps); size > 0 && f != nil; size /= 2 {
		for at := 0; at < len(steps); {
			fewer := slices.Delete(slices.Clone(steps), at, min(at+size, len(steps)))
			if again := catchFailure(fewer, check); again != nil && again.Cause == f.Cause {
				steps, f = fewer, again
			} else {
				at += size
			}
		}
	}
	return f, steps
}

// catchFailure runs check and converts a panic into a Failure. The panic comes from failOnDifference, must or the
// machine. It returns nil if check passes.
func catchFailure(steps []step, check func([]step)) (f *Failure) {
	defer func() {
		recovered := recover()
		if recovered == nil {
			return
		}
		if f, _ = recovered.(*Failure); f == nil {
			f = &Failure{Cause: Panics, Detail: fmt.Sprintf("%v\n%s", recovered, debug.Stack())}
		}
		for _, st := range steps {
			f.Commands = append(f.Commands, st.Command)
		}
	}()
	check(steps)
	return nil
}

// compareRepeatedly compares two machines under identical conditions. Two iterations over a small map often have the
// same order, so it tries many times.
func (s *diagnosis[M]) compareRepeatedly(steps []step) (difference string) {
	for i := 0; i < 50 && difference == ""; i++ {
		difference = s.compare(s.newMachine(), s.newMachine(), steps, 0, nil)
	}
	return difference
}

// clockJump is a duration that changes every field of a time, from the month to the nanosecond.
const clockJump = 33*24*time.Hour + time.Hour + time.Minute + 1001001001

// compareAfterPause advances the clock before the second machine applies each command.
func (s *diagnosis[M]) compareAfterPause(steps []step) string {
	const maxLongJumps = 2 // the fake clock has only 260 years
	waits := 0
	return s.compare(s.newMachine(), s.newMachine(), steps, 0, func() {
		if waits++; waits <= maxLongJumps {
			<-time.After(clockJump)
		} else {
			<-time.After(clockJump % (24 * time.Hour))
		}
	})
}

// compareAtCuts cuts the log at several points. At each cut it compares a machine that has applied the steps before the
// cut with the machine that other builds from a snapshot.
func (s *diagnosis[M]) compareAtCuts(steps []step, other func(before, all []step) watchedMachine[M]) string {
	const cuts = 16
	for cut := len(steps); cut >= 0; cut -= 1 + len(steps)/cuts {
		if d := s.compare(s.machineAfter(steps[:cut]), other(steps[:cut], steps), steps, cut, nil); d != "" {
			return fmt.Sprintf("the second machine was restored from a snapshot after %d commands, and %s", cut, d)
		}
	}
	return ""
}

// restoreFromFrozenView applies the steps in before, calls Freeze, applies the rest of all, and only then writes the
// view. It returns a new machine restored from that view.
func (s *diagnosis[M]) restoreFromFrozenView(before, all []step) watchedMachine[M] {
	m := s.machineAfter(before)
	if _, ok := any(m.machine).(replica.Freezer); !ok {
		return m
	}
	return s.newMachine().mustRestore(s.watchdog.writeAfter(m.Freeze(), func() {
		for _, st := range all[len(before):] {
			m.apply(st)
		}
	}))
}

// compare applies steps[from:] to both machines, and returns the first difference, or "". If between is not nil, it is
// called after a has applied a command and before b does.
func (s *diagnosis[M]) compare(a, b watchedMachine[M], steps []step, from int, between func()) string {
	if d := s.difference(a, b); d != "" {
		return d
	}
	for i := from; i < len(steps); i++ {
		first := a.apply(steps[i])
		if between != nil {
			between()
		}
		if second := b.apply(steps[i]); !bytes.Equal(first, second) {
			return fmt.Sprintf("command %d returns %.200q at the first machine, and %.200q at the second", i+1, first,
				second)
		}
	}
	return s.difference(a, b)
}

// cmpOptions make cmp compare all fields that hold data, including unexported ones.
var cmpOptions = cmp.Options{
	cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(), cmpopts.EquateNaNs(),
	cmp.FilterPath(func(p cmp.Path) bool {
		t := p.Last().Type()
		return t != nil && (t.Kind() == reflect.Func || t.Kind() == reflect.Chan || t.PkgPath() == "sync")
	}, cmp.Ignore()),
}

func (s *diagnosis[M]) difference(a, b watchedMachine[M]) string {
	state := func(m watchedMachine[M]) any { return m.machine }
	hint := " (if these fields may differ, set Simulation.State)"
	if s.State != nil {
		state, hint = func(m watchedMachine[M]) any {
			defer s.watchdog.enter("Simulation.State")()
			return s.State(m.machine)
		}, ""
	} else if _, ok := any(a.machine).(replica.Digester); ok {
		state, hint = func(m watchedMachine[M]) any { return m.Digest() }, " in their digests"
	}
	if d := diff(state(a), state(b)); d != "" {
		return fmt.Sprintf("the two machines differ%s:\n%s", hint, d)
	}
	return ""
}

func diff(x, y any) string {
	if reflect.DeepEqual(x, y) { // cmp is slow
		return ""
	}
	return cmp.Diff(x, y, cmpOptions)
}

func (s *diagnosis[M]) newMachine() watchedMachine[M] {
	defer s.watchdog.enter("Simulation.New")()
	return watchedMachine[M]{s.New(), s.watchdog}
}

// machineAfter returns a new machine that has applied steps.
func (s *diagnosis[M]) machineAfter(steps []step) watchedMachine[M] {
	m := s.newMachine()
	for _, st := range steps {
		m.apply(st)
	}
	return m
}

// failOnDifference ends an experiment by panicking with a Failure, unless difference is empty.
func failOnDifference(cause Cause, when, difference string) {
	if difference != "" {
		panic(&Failure{Cause: cause, Detail: when + difference})
	}
}

// must ends an experiment with the cause Panics if err is not nil.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
