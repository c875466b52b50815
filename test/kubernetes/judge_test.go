package main

import (
	"slices"
	"testing"
)

func put(name string, revision int64, stamp string) change {
	return change{name: name, version: version{revision: revision, stamp: stamp}}
}

// These changes are named by object and revision: a2 is the write of "a" at revision 2.
var (
	a2, b3, a4 = put("a", 2, "0"), put("b", 3, "1"), put("a", 4, "2")
	b5         = change{name: "b", version: version{revision: 5}, deleted: true}
	writes     = []change{a2, b3, a4, {name: "b", deleted: true}}
)

func historyOf(events ...change) history {
	return history{{listing: listing{revision: 1, objects: state{}}, events: events}}
}

// relisted is the history of an informer that misses revisions 3 and 4, and lists again.
var relisted = append(historyOf(a2), watchRun{
	listing: listing{revision: 4, objects: state{"a": a4.version, "b": b3.version}},
	events:  []change{b5},
})

func TestEventsAreJudged(t *testing.T) {
	for name, c := range map[string]struct {
		history
		ordered, complete bool
	}{
		"all":              {historyOf(a2, b3, a4, b5), true, true},
		"a new list":       {relisted, true, true},
		"one is missing":   {historyOf(a2, a4, b5), true, false},
		"the end is lost":  {historyOf(a2, b3), true, false},
		"another value":    {historyOf(a2, put("b", 3, "9"), a4, b5), true, false},
		"one comes twice":  {historyOf(a2, b3, b3, a4, b5), false, true},
		"two are reversed": {historyOf(a2, a4, b3, b5), false, true},
	} {
		order, missing := c.checkOrder(), c.checkWrites(writes)
		if (order == nil) != c.ordered || (missing == nil) != c.complete {
			t.Errorf("%s: order: %v; writes: %v", name, order, missing)
		}
	}
}

func TestListingsAreJudgedAtTheirRevision(t *testing.T) {
	all, at3 := historyOf(a2, b3, a4, b5), state{"a": a2.version, "b": b3.version}
	for name, c := range map[string]struct {
		history
		listing
		equal int
		right bool
	}{
		"equal":            {all, listing{revision: 3, floor: 3, objects: at3}, 1, true},
		"after the last":   {all, listing{revision: 9, objects: state{"a": a4.version}}, 1, true},
		"stale":            {all, listing{revision: 3, floor: 4, objects: at3}, 0, false},
		"behind its own":   {all, listing{revision: 4, objects: at3}, 0, false},
		"ahead of its own": {all, listing{revision: 2, objects: at3}, 0, false},
		"not watched":      {relisted, listing{revision: 3, objects: at3}, 0, true},
	} {
		if equal, err := c.checkListings([]listing{c.listing}); equal != c.equal || (err == nil) != c.right {
			t.Errorf("%s: %d equal, %v", name, equal, err)
		}
	}
}

func TestLostWriteIsDetected(t *testing.T) {
	if err := checkWritesAreStored(writes,
		state{"a": {revision: 7, stamp: "2"}, "of a controller": {revision: 6}}); err != nil {
		t.Error(err)
	}
	for lost, stored := range map[string]state{
		"creation": {},
		"update":   {"a": a2.version},
		"deletion": {"a": a4.version, "b": b3.version},
	} {
		if checkWritesAreStored(writes, stored) == nil {
			t.Errorf("a lost %s passes", lost)
		}
	}
}

func TestSamplesAreSummedByLabel(t *testing.T) {
	const metrics = `# HELP checks
checks{resource="pods",status="failure"} 1
checks{resource="pods",status="success"} 2
checks{resource="nodes",status="success"} 4
checks_other{status="success"} 8
`
	all := sum(metrics, "checks", `status="success"`)
	one := sum(metrics, "checks", `status="success"`, `resource="pods"`)
	if all != 6 || one != 2 {
		t.Errorf("the sums are %v and %v, not 6 and 2", all, one)
	}
}

func TestVerdictsAreCompared(t *testing.T) {
	pass := parseVerdicts("=== RUN   T\n--- PASS: T (1.00s)\n    --- PASS: T/a (0.00s)\n    --- PASS: T/b (0.00s)\n")
	failA := parseVerdicts("--- FAIL: T (1.00s)\n    --- FAIL: T/a (0.00s)\n    --- PASS: T/b (0.00s)\n")
	failB := parseVerdicts("--- FAIL: T (1.00s)\n    --- PASS: T/a (0.00s)\n    --- FAIL: T/b (0.00s)\n")
	var got tally
	got.add("alike", "T", failA, failA)
	if got.verdict() == nil {
		t.Error("a run passes in which no test does")
	}
	got.add("pass", "T", pass, pass)
	got.add("pass too", "T", pass, pass)
	if err := got.verdict(); err != nil || got.passed != 2 || got.subtests != 4 {
		t.Errorf("%+v: %v", got, err)
	}
	got.add("ours", "T", failA, pass)
	got.add("subtests", "T", failA, failB)
	if got.verdict() == nil || !slices.Equal(got.differ, []string{"ours", "subtests"}) {
		t.Errorf("%+v", got)
	}
}
