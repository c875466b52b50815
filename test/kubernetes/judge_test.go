package main

import (
	"slices"
	"testing"
)

// put returns the write of a Kubernetes object at a revision. The stamp identifies the write.
func put(name string, revision int64, stamp string) change {
	return change{name: name, version: version{revision: revision, stamp: stamp}}
}

// These changes are named by object and revision: a2 is the write of "a" at revision 2. writes are the acknowledged
// writes.
var (
	a2, b3, a4 = put("a", 2, "0"), put("b", 3, "1"), put("a", 4, "2")
	b5         = change{name: "b", version: version{revision: 5}, deleted: true}
	writes     = []change{a2, b3, a4, {name: "b", deleted: true}}
)

// historyOf returns what an informer saw: an empty list at revision 1, and then these watch events.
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
		"all events":       {historyOf(a2, b3, a4, b5), true, true},
		"a new list":       {relisted, true, true},
		"one is missing":   {historyOf(a2, a4, b5), true, false},
		"the end is lost":  {historyOf(a2, b3), true, false},
		"another value":    {historyOf(a2, put("b", 3, "9"), a4, b5), true, false},
		"one comes twice":  {historyOf(a2, b3, b3, a4, b5), false, true},
		"two are reversed": {historyOf(a2, a4, b3, b5), false, true},
	} {
		order, missing := c.checkOrder(), c.checkWrites(writes)
		if (order == nil) != c.ordered || (missing == nil) != c.complete {
			t.Errorf("%s: checkOrder = %v, checkWrites = %v; want ordered = %v, complete = %v",
				name, order, missing, c.ordered, c.complete)
		}
	}
}

// A listing is the result of a list request. It must equal the informer's state at its revision. equal is how many
// listings could be compared and matched.
func TestListingsAreJudgedAtTheirRevision(t *testing.T) {
	all, at3 := historyOf(a2, b3, a4, b5), state{"a": a2.version, "b": b3.version}
	for name, c := range map[string]struct {
		history
		listing
		equal     int
		wantValid bool
	}{
		"equal":                   {all, listing{revision: 3, minRevision: 3, objects: at3}, 1, true},
		"after the last event":    {all, listing{revision: 9, objects: state{"a": a4.version}}, 1, true},
		"stale":                   {all, listing{revision: 3, minRevision: 4, objects: at3}, 0, false},
		"older than its revision": {all, listing{revision: 4, objects: at3}, 0, false},
		"newer than its revision": {all, listing{revision: 2, objects: at3}, 0, false},
		"in the informer's gap":   {relisted, listing{revision: 3, objects: at3}, 0, true},
	} {
		if equal, err := c.checkListings([]listing{c.listing}); equal != c.equal || (err == nil) != c.wantValid {
			t.Errorf("%s: checkListings = %d, %v; want %d, valid = %v", name, equal, err, c.equal, c.wantValid)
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
			t.Errorf("a lost %s is not detected", lost)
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
	all := sumMetric(metrics, "checks", `status="success"`)
	podsOnly := sumMetric(metrics, "checks", `status="success"`, `resource="pods"`)
	if all != 6 || podsOnly != 2 {
		t.Errorf("the sums are %v and %v, not 6 and 2", all, podsOnly)
	}
}

// A tally compares the results of each Kubernetes test on our store (the first argument) and on etcd (the second).
func TestVerdictsAreCompared(t *testing.T) {
	pass := parseVerdicts("=== RUN   T\n--- PASS: T (1.00s)\n    --- PASS: T/a (0.00s)\n    --- PASS: T/b (0.00s)\n")
	failA := parseVerdicts("--- FAIL: T (1.00s)\n    --- FAIL: T/a (0.00s)\n    --- PASS: T/b (0.00s)\n")
	failB := parseVerdicts("--- FAIL: T (1.00s)\n    --- PASS: T/a (0.00s)\n    --- FAIL: T/b (0.00s)\n")
	var got tally
	got.add("alike", "T", failA, failA)
	if got.report() == nil {
		t.Error("a run succeeds although no test passed")
	}
	got.add("pass", "T", pass, pass)
	got.add("pass too", "T", pass, pass)
	if err := got.report(); err != nil || got.passed != 2 || got.subtests != 4 {
		t.Errorf("tally = %+v, error %v; want 2 passed tests with 4 subtests", got, err)
	}
	got.add("ours", "T", failA, pass)
	got.add("subtests", "T", failA, failB)
	if got.report() == nil || !slices.Equal(got.differ, []string{"ours", "subtests"}) {
		t.Errorf("tally = %+v, want an error and two tests that differ", got)
	}
}
