package etcd

import (
	"errors"
	"strings"
	"testing"

	"paxos/internal/kv"
)

// faultyStore is our state machine with one injected fault, to test that the comparison with etcd finds it.
type faultyStore struct {
	store
	corrupt       func(step, *result) bool // each hook reports whether it has injected its fault
	corruptEvents func([]kv.Event) ([]kv.Event, bool)
	skip          func(step) bool // selects a command that is not executed
	// always injects the fault at every opportunity, not only once.
	always   bool
	injected bool
}

func (p *faultyStore) armed() bool { return p.always || !p.injected }

func (p *faultyStore) do(s step) (result, error) {
	if p.skip != nil && p.armed() && p.skip(s) {
		p.injected = true
		s = step{kind: doTxn} // so that the answer is well formed
	}
	a, err := p.store.do(s)
	if err == nil && a.Failure == "" && p.corrupt != nil && p.armed() {
		p.injected = p.corrupt(s, &a) || p.injected
	}
	return a, err
}

func (p *faultyStore) newEvents(revision kv.Revision) ([]kv.Event, error) {
	events, err := p.store.newEvents(revision)
	if err == nil && p.corruptEvents != nil && p.armed() {
		events, p.injected = p.corruptEvents(events)
	}
	return events, err
}

func (p *faultyStore) watch(queries []watchQuery, revision kv.Revision) ([]watchResult, error) {
	results, err := p.store.watch(queries, revision)
	for i := range results {
		if p.corruptEvents == nil || !p.armed() {
			break
		}
		results[i].Events, p.injected = p.corruptEvents(results[i].Events)
	}
	return results, err
}

// faultyWatchStore corrupts only watches from past revisions, not the result of newEvents.
type faultyWatchStore struct{ faultyStore }

func (o *faultyWatchStore) newEvents(revision kv.Revision) ([]kv.Event, error) {
	return o.store.newEvents(revision)
}

func corruptKey(change func(*kv.KeyValue)) func(step, *result) bool {
	return func(s step, a *result) bool {
		if s.kind != doRange || s.read.KeysOnly || len(a.Responses[0].KVs) == 0 {
			return false
		}
		change(&a.Responses[0].KVs[0])
		return true
	}
}

func corruptResponse(change func(*kv.Response) bool) func(step, *result) bool {
	return func(_ step, a *result) bool {
		for i := range a.Responses {
			if change(&a.Responses[i]) {
				return true
			}
		}
		return false
	}
}

func loseEvent(events []kv.Event) ([]kv.Event, bool) {
	if len(events) < 3 {
		return events, false
	}
	return append(events[:1:1], events[2:]...), true
}

func swapEvents(events []kv.Event) ([]kv.Event, bool) {
	for i := 1; i < len(events); i++ {
		if events[i-1].KV.Mod == events[i].KV.Mod {
			events[i-1], events[i] = events[i], events[i-1]
			return events, true
		}
	}
	return events, false
}

func losePrev(events []kv.Event) ([]kv.Event, bool) {
	for i := range events {
		if events[i].Prev != nil {
			events[i].Prev = nil
			return events, true
		}
	}
	return events, false
}

var plantedFaults = map[string]faultyStore{
	"a revision that is one off": {corrupt: func(_ step, a *result) bool { a.Revision++; return true }},
	"another version":            {corrupt: corruptKey(func(k *kv.KeyValue) { k.Version++ })},
	"another create revision":    {corrupt: corruptKey(func(k *kv.KeyValue) { k.Create-- })},
	"another mod revision":       {corrupt: corruptKey(func(k *kv.KeyValue) { k.Mod-- })},
	"another value":              {corrupt: corruptKey(func(k *kv.KeyValue) { k.Value += "!" })},
	"another lease":              {corrupt: corruptKey(func(k *kv.KeyValue) { k.Lease ^= 1 })},
	"another branch": {corrupt: func(s step, a *result) bool {
		a.Succeeded = !a.Succeeded
		return s.kind == doTxn
	}},
	"another branch, nested": {corrupt: corruptResponse(func(r *kv.Response) bool {
		if r.Txn != nil {
			r.Txn.Succeeded = !r.Txn.Succeeded
		}
		return r.Txn != nil
	})},
	"one key too many": {corrupt: corruptResponse(func(r *kv.Response) bool { r.Count++; return true })},
	"a flipped More":   {corrupt: corruptResponse(func(r *kv.Response) bool { r.More = !r.More; return true })},
	"a lost key": {corrupt: corruptResponse(func(r *kv.Response) bool {
		found := len(r.KVs) > 0
		r.KVs = nil
		return found
	})},
	"a failure": {corrupt: func(_ step, a *result) bool { *a = failureResult(kv.FailNoKey); return true }},
	"a key missing from its lease": {corrupt: func(_ step, a *result) bool {
		found := a.Lease != nil && len(a.Lease.Keys) > 0
		if found {
			a.Lease.Keys = a.Lease.Keys[1:]
		}
		return found
	}},
	"a lost lease": {corrupt: func(_ step, a *result) bool {
		found := len(a.Leases) > 0
		a.Leases = a.Leases[:max(0, len(a.Leases)-1)]
		return found
	}},
	"a lost event":              {corruptEvents: loseEvent},
	"swapped events":            {corruptEvents: swapEvents},
	"an event without its Prev": {corruptEvents: losePrev},
	"a skipped put":             {skip: func(s step) bool { return s.kind == doPut }},
	"a skipped transaction": {skip: func(s step) bool {
		return s.kind == doTxn && len(s.txn.If) == 0 &&
			len(s.txn.Then) > 0
	}},
	"a skipped revocation": {skip: func(s step) bool { return s.kind == doRevoke }},
	"a skipped compaction": {skip: func(s step) bool { return s.kind == doCompact }},
	"a skipped grant":      {skip: func(s step) bool { return s.kind == doGrant }},
	"a skipped deletion of a range": {skip: func(s step) bool {
		return s.kind == doDelete &&
			s.txn.Then[0].Delete.End != ""
	}},
}

func wantDifference(t *testing.T, l *comparison, injected *bool) {
	t.Helper()
	_, err := l.runSequences(1, 3*watchEvery)
	if !*injected {
		t.Fatalf("no fault was injected in %d steps (%v)", l.counts["steps"], err)
	}
	if !errors.As(err, new(difference)) {
		t.Fatalf("the fault was not detected: %v", err)
	}
}

func TestComparisonDetectsEveryPlantedFault(t *testing.T) {
	for what, faulty := range plantedFaults {
		t.Run(what, func(t *testing.T) {
			theirs, ours := newStores(t)
			faulty.store = ours
			wantDifference(t, newComparison(theirs, &faulty), &faulty.injected)
		})
	}
	for what, lose := range map[string]func([]kv.Event) ([]kv.Event, bool){"lost": loseEvent, "swapped": swapEvents, "without prev": losePrev} {
		t.Run("an event of the past, "+what, func(t *testing.T) {
			theirs, ours := newStores(t)
			faulty := &faultyWatchStore{faultyStore{store: ours, corruptEvents: lose}}
			wantDifference(t, newComparison(theirs, faulty), &faulty.injected)
		})
	}
}

func TestAPlantedDifferenceIsShrunk(t *testing.T) {
	newFaultyPair := func(t *testing.T) (theirs, ours store) {
		theirs, ours = newStores(t)
		return theirs, &faultyStore{store: ours, always: true,
			skip: func(s step) bool { return s.kind == doRevoke && s.lease == 3 }}
	}
	l := newComparison(newFaultyPair(t))
	steps, err := l.runSequences(7, 100)
	if err == nil {
		t.Fatal("the fault was not detected")
	}
	if shrunk, _ := shrink(t, newFaultyPair, steps, err); len(shrunk) == 0 || len(shrunk) > 3 {
		t.Errorf("shrunk to %d steps: %v", len(shrunk), shrunk)
	}
	if text := l.explain(t, newFaultyPair, steps, err); !strings.Contains(text, "revoke 3") ||
		!strings.Contains(text, "on empty stores") {
		t.Errorf("the report lacks the shrunk steps: %s", text)
	}
}
