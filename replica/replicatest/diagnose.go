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

type step = sim.Step

// diagnosis runs experiments on the machines of a Simulation.
type diagnosis[M replica.StateMachine] struct {
	Simulation[M]
	watchdog *watchdog
}

// An experiment runs steps on two machines that must then be equal, and returns how they differ, or "". Each one
// changes one circumstance, and runs only if those before it have found nothing. So it names the cause.
type experiment struct {
	cause Cause
	run   func(steps []step) string
}

func (s *diagnosis[M]) experiments() []experiment {
	type machines = func(before, all []step) watched[M]
	transfer := func(to machines) func([]step) string {
		return func(steps []step) string { return s.atCuts(steps, to) }
	}
	return []experiment{
		{MapOrder, s.repeated},
		{Clock, s.later},
		{MissingField, transfer(func(before, _ []step) watched[M] {
			return s.newMachine().restored(s.after(before).snapshot())
		})},
		{StaleState, transfer(func(before, all []step) watched[M] {
			return s.after(all).restored(s.after(before).snapshot())
		})},
		{SharedFreeze, transfer(s.frozen)},
	}
}

// diagnose returns the fault that steps show, or nil.
func (s *diagnosis[M]) diagnose(steps []step) *Failure {
	for _, e := range s.experiments() {
		if f, _ := shrink(steps, func(steps []step) { expect(e.cause, "", e.run(steps)) }); f != nil {
			return f
		}
	}
	return nil
}

// shrink returns the failure of check, or nil, and few steps that show it. It leaves out steps, many at once first
// (Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input).
func shrink(steps []step, check func([]step)) (*Failure, []step) {
	f := try(steps, check)
	for size := len(steps); size > 0 && f != nil; size /= 2 {
		for at := 0; at < len(steps); {
			fewer := slices.Delete(slices.Clone(steps), at, min(at+size, len(steps)))
			if again := try(fewer, check); again != nil && again.Cause == f.Cause {
				steps, f = fewer, again
			} else {
				at += size
			}
		}
	}
	return f, steps
}

// try returns the failure with which expect, must or a panic of the machine ends check, or nil.
func try(steps []step, check func([]step)) (f *Failure) {
	defer func() {
		what := recover()
		if what == nil {
			return
		}
		if f, _ = what.(*Failure); f == nil {
			f = &Failure{Cause: Panics, Detail: fmt.Sprintf("%v\n%s", what, debug.Stack())}
		}
		for _, st := range steps {
			f.Commands = append(f.Commands, st.Command)
		}
	}()
	check(steps)
	return nil
}

// repeated changes nothing. Two walks through a small map often have the same order, so it tries many times.
func (s *diagnosis[M]) repeated(steps []step) (difference string) {
	for i := 0; i < 50 && difference == ""; i++ {
		difference = s.compare(s.newMachine(), s.newMachine(), steps, 0, nil)
	}
	return difference
}

// pause is an amount of time that shows in every unit.
const pause = 33*24*time.Hour + time.Hour + time.Minute + 1001001001

// later lets time pass between the two machines.
func (s *diagnosis[M]) later(steps []step) string {
	const most = 2 // the fake clock has only 260 years
	waits := 0
	return s.compare(s.newMachine(), s.newMachine(), steps, 0, func() {
		if waits++; waits <= most {
			<-time.After(pause)
		} else {
			<-time.After(pause % (24 * time.Hour))
		}
	})
}

// atCuts compares, at some points of the log, a machine that has applied all before with the result of other.
func (s *diagnosis[M]) atCuts(steps []step, other func(before, all []step) watched[M]) string {
	const cuts = 16
	for cut := len(steps); cut >= 0; cut -= 1 + len(steps)/cuts {
		if d := s.compare(s.after(steps[:cut]), other(steps[:cut], steps), steps, cut, nil); d != "" {
			return fmt.Sprintf("the second machine was restored from a snapshot after %d commands, and %s", cut, d)
		}
	}
	return ""
}

// frozen returns a machine from a view that was frozen after before, and written after all.
func (s *diagnosis[M]) frozen(before, all []step) watched[M] {
	m := s.after(before)
	if _, ok := any(m.machine).(replica.Freezer); !ok {
		return m
	}
	return s.newMachine().restored(s.watchdog.writeAfter(m.Freeze(), func() {
		for _, st := range all[len(before):] {
			m.apply(st)
		}
	}))
}

// compare applies steps[from:] to both machines. It calls between, if not nil, before each command at b.
func (s *diagnosis[M]) compare(a, b watched[M], steps []step, from int, between func()) string {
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

// options compare all fields that hold data.
var options = cmp.Options{
	cmp.Exporter(func(reflect.Type) bool { return true }), cmpopts.EquateEmpty(), cmpopts.EquateNaNs(),
	cmp.FilterPath(func(p cmp.Path) bool {
		t := p.Last().Type()
		return t != nil && (t.Kind() == reflect.Func || t.Kind() == reflect.Chan || t.PkgPath() == "sync")
	}, cmp.Ignore()),
}

func (s *diagnosis[M]) difference(a, b watched[M]) string {
	state, hint := func(m watched[M]) any { return m.machine }, " (if these fields may differ, set Simulation.State)"
	if s.State != nil {
		state, hint = func(m watched[M]) any {
			defer s.watchdog.enter("Simulation.State")()
			return s.State(m.machine)
		}, ""
	} else if _, ok := any(a.machine).(replica.Digester); ok {
		state, hint = func(m watched[M]) any { return m.Digest() }, " in their digests"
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
	return cmp.Diff(x, y, options)
}

func (s *diagnosis[M]) newMachine() watched[M] {
	defer s.watchdog.enter("Simulation.New")()
	return watched[M]{s.New(), s.watchdog}
}

// after returns a new machine that has applied steps.
func (s *diagnosis[M]) after(steps []step) watched[M] {
	m := s.newMachine()
	for _, st := range steps {
		m.apply(st)
	}
	return m
}

// expect ends an experiment with a cause, unless difference is empty.
func expect(cause Cause, when, difference string) {
	if difference != "" {
		panic(&Failure{Cause: cause, Detail: when + difference})
	}
}

// must ends an experiment, with the cause Panics.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
