//go:build full

package model

import (
	"bytes"
	"context"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/learner"
	"paxos/proposer"
)

// mustSearch runs the model checker within the bounds o, and fails the test on a violation.
func mustSearch(t *testing.T, o Options) Result {
	t.Helper()
	o.Window, o.Workers = max(1, o.Window), max(1, o.Workers)
	r, err := Run(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Violation != nil {
		t.Fatalf("%s: %s\n%s", r.Violation.Checker, r.Violation.Text, strings.Join(r.Violation.Trace, "\n"))
	}
	return r
}

// smallSpaces lists state spaces (sets of bounds) that can be searched completely. Each has a feature that the others
// lack.
var smallSpaces = map[string]Options{
	"a crash":             {Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Crashes: 1},
	"a crash, with lives": {Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Crashes: 1, Lives: true},
	"heartbeats":          {Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Crashes: 1, Heartbeats: true},
	"a learner":           {Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Learner: true},
	"a restart":           {Campaigns: [2]int{2, 0}, Slots: 1, Restarts: 1},
	"a slot finished":     {Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Finish: true},
	"two proposers":       {Campaigns: [2]int{1, 1}, Slots: 1},
}

// compareEqualRoles finds the states of a role (a real proposer, acceptor or learner) that were reached by two paths.
// It repeats each recorded step of such a state on a role that came by the other path, and checks that the result is
// the same.
func (w *stateSpace) compareEqualRoles(t *testing.T) (duplicates, compared int) {
	type edge struct{ roleID, step uint32 }
	incoming, outgoing := map[uint32][]edge{}, map[uint32][]edge{}
	for i := range w.steps {
		for at, to := range w.steps[i].known {
			e := edge{uint32(at >> 32), uint32(at)}
			incoming[to.roleID] = append(incoming[to.roleID], e)
			outgoing[e.roleID] = append(outgoing[e.roleID], e)
		}
	}
	replayer := func(e edge) func() (*roleCache, uint8) {
		return func() (*roleCache, uint8) {
			cache := newRoleCache()
			role, r := w.liveRole(cache, e.roleID), w.roleStates.get(e.roleID)
			w.runStep(role, r.index, e.step)
			cache.live[0] = role
			return cache, r.index
		}
	}
	for id, paths := range incoming {
		stored := w.roleStates.get(id)
		if stored.parent == 0 {
			continue
		}
		i := slices.IndexFunc(paths, func(e edge) bool { return e != edge{stored.parent, stored.step} })
		if i < 0 {
			continue
		}
		duplicates++
		for _, e := range outgoing[id] {
			cache, index := replayer(paths[i])()
			role := cache.live[0]
			effects := w.runStep(role, index, e.step)
			want := w.steps[mix64(uint64(id)<<32|uint64(e.step))&63].known[uint64(id)<<32|uint64(e.step)]
			got := stepResult{output: w.internOutput(index, &effects),
				roleID: w.internRole(cache, role, &roleState{index: index, starts: stored.starts})}
			if got != want {
				t.Errorf("state %d of %s yields %v on step %x, but %v when reached by another path", id,
					nodeNames[index], want, e.step, got)
			}
			compared++
		}
	}
	return duplicates, compared
}

func TestEveryIgnoredFieldExists(t *testing.T) {
	exists := map[string]bool{}
	var walk func(reflect.Type)
	walk = func(x reflect.Type) {
		switch x.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			walk(x.Elem())
		case reflect.Struct:
			for i := range x.NumField() {
				name := x.String() + "." + x.Field(i).Name
				if !exists[name] {
					exists[name] = true
					walk(x.Field(i).Type)
				}
			}
		}
	}
	for _, role := range []any{acceptor.Acceptor{}, proposer.Proposer{}, learner.Learner{}} {
		walk(reflect.TypeOf(role))
	}
	for _, list := range []map[string]string{ignoredFields, leaderOnlyFields, ignoredWithoutLives,
		ignoredWithFixedMembers} {
		for name, why := range list {
			if !exists[name] || why == "" {
				t.Errorf("%q is ignored (%q), but no role has such a field", name, why)
			}
		}
	}
}

func TestToolOutputAndExitCodes(t *testing.T) {
	tiny := []string{"-campaigns", "1,0", "-commands", "1", "-slots", "1", "-crashes", "0", "-restarts", "0",
		"-beats=false"}
	for name, c := range map[string]struct {
		args       []string
		code       int
		wantOutput string
	}{
		"no bound":              {append(tiny, "-complete"), 0, "complete: there are no more states"},
		"-states stops the run": {append(tiny, "-states", "50"), 0, "bounded: the bound of states is reached"},
		"-states is not reached": {append(tiny, "-states", "1000000", "-complete"), 0,
			"complete: there are no more states"},
		"-depth stops the run": {append(tiny, "-depth", "5", "-complete"), 0,
			"complete: every state that 5 steps reach was visited"},
		"-depth is not reached": {append(tiny, "-depth", "500", "-complete"), 0, "complete: there are no more states"},
		"-states before -depth": {append(tiny, "-depth", "500", "-states", "50", "-complete"), 1,
			"was to be visited to its end"},
		"a negative depth":     {append(tiny, "-depth", "-1"), 2, "cannot be negative"},
		"fewer than -least":    {append(tiny, "-least", "1000000"), 1, "at least 1000000 were demanded"},
		"-complete is not met": {append(tiny, "-states", "50", "-complete"), 1, "was to be visited to its end"},
		"one campaign count":   {[]string{"-campaigns", "2"}, 2, "two numbers with a comma"},
		"too many campaigns":   {[]string{"-campaigns", "2,9"}, 2, "9 campaigns of a proposer: 0 to 3"},
		"lives and heartbeats": {[]string{"-lives"}, 2, "leave one of them out"},
		"an argument":          {[]string{"all"}, 2, `"all" is no flag`},
		"help":                 {[]string{"-h"}, 0, "Exit code 0: no violation"},
		"an unknown flag":      {[]string{"-loss"}, 2, "not defined"},
	} {
		t.Run(name, func(t *testing.T) {
			var out, errs bytes.Buffer
			if code := Main(c.args, &out, &errs); code != c.code ||
				!strings.Contains(out.String()+errs.String(), c.wantOutput) {
				t.Errorf("exit %d, want %d\n%s%s", code, c.code, out.String(), errs.String())
			}
		})
	}
}

func TestHelpGoesToStdout(t *testing.T) {
	var out, errs bytes.Buffer
	if code := Main([]string{"-h"}, &out, &errs); code != 0 || errs.Len() > 0 ||
		!strings.Contains(out.String(), "-campaigns") {
		t.Errorf("exit %d\n%s%s", code, out.String(), errs.String())
	}
}

func TestDepthBoundsOnlyTheTraceLength(t *testing.T) {
	o := Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 1, Window: 1, Workers: 1}
	unbounded := mustSearch(t, o)
	last := uint64(1)
	for o.Depth = 1; o.Depth <= unbounded.Depth+1; o.Depth++ {
		r := mustSearch(t, o)
		if want := min(o.Depth, unbounded.Depth); !r.Complete || r.Depth != want ||
			(r.Frontier == 0) != (o.Depth > unbounded.Depth) || r.States < last ||
			(r.States == unbounded.States) != (o.Depth >= unbounded.Depth) {
			t.Errorf("-depth %d: %+v; without a bound: %+v", o.Depth, r, unbounded)
		}
		last = r.States
	}
}

// The second command belongs to a proposer that never leads, so it must have no effect.
func TestOwnCommandIsSubmittedToOneProposerOnly(t *testing.T) {
	o := Options{Campaigns: [2]int{1, 0}, Commands: 1, Slots: 2}
	one := mustSearch(t, o)
	o.Commands = 2
	both := mustSearch(t, o)
	o.OneProposerEach = true
	if own := mustSearch(t, o); own.States != one.States || own.Transitions != one.Transitions ||
		both.States <= one.States {
		t.Errorf("%d states with one command, %d with two, %d with two of which one is another proposer's",
			one.States, both.States, own.States)
	}
	o = Options{Campaigns: [2]int{1, 1}, Commands: 2, OneProposerEach: true, Slots: 2, Depth: 9}
	own := mustSearch(t, o)
	o.Commands = 1
	if first := mustSearch(t, o); own.States <= first.States {
		t.Errorf("%d states with a command for each of two proposers, %d with one for the first",
			own.States, first.States)
	}
}

func TestInterruptedToolExitsWith1(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	var out, errs bytes.Buffer
	p := &program{out: &out, err: &errs}
	if code := p.run(ctx, []Options{Default(), Default()}); code != 1 || !strings.Contains(errs.String(),
		"interrupted in space 1 of 2") || !strings.Contains(out.String(), "bounded: it was interrupted") {
		t.Errorf("exit %d\n%s%s", code, out.String(), errs.String())
	}
}

func TestInterruptedRunReportsWhy(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
	defer cancel()
	r, err := Run(ctx, Default())
	if err != nil || r.Complete || r.StopReason != "it was interrupted" || r.States < 100 {
		t.Errorf("Run = %+v, %v; want an interrupted run of at least 100 states", r, err)
	}
}
