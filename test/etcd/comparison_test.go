package etcd

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"paxos/internal/kv"
)

// comparison is one run, which takes the same steps (operations) on etcd (theirs) and on our state machine (ours). A
// run consists of many short random sequences of steps.
type comparison struct {
	theirs, ours store
	revision     kv.Revision // the current revision of both stores
	comparedUpTo kv.Revision // events up to this revision were compared
	counts       eventCounts
	recent       []traceEntry // the last steps, for error messages
}

func newComparison(theirs, ours store) *comparison {
	return &comparison{theirs: theirs, ours: ours, revision: 1, comparedUpTo: 1, counts: eventCounts{}}
}

// traceEntry is a step and etcd's answer.
type traceEntry struct {
	step   step
	answer result
}

func (l traceEntry) String() string {
	a, err := json.Marshal(l.answer)
	if err != nil {
		return fmt.Sprintf("%v\n\t-> %v", l.step, err)
	}
	return fmt.Sprintf("%v\n\t-> %s", l.step, a)
}

// difference is the step at which the two sides differ.
type difference struct {
	step string
	diff string // - is etcd, + is ours
}

func (d difference) Error() string {
	return fmt.Sprintf("%s\n(- etcd, + ours)\n%s", d.step, d.diff)
}

// diff compares two values. Empty and nil lists are equal.
func diff(theirs, ours any) string { return cmp.Diff(theirs, ours, cmpopts.EquateEmpty()) }

// runSequences runs many random sequences, and returns the first in which the stores differ.
func (l *comparison) runSequences(seed, sequences uint64) ([]step, error) {
	for i := range sequences {
		m := newGenerator(seed, i)
		steps := m.sequence()
		if err := l.run(steps); err != nil {
			return steps, fmt.Errorf("sequence %d: %w", i, err)
		}
		if i%watchEvery == watchEvery-1 {
			if err := l.compareWatches(m.queries()); err != nil {
				return steps, fmt.Errorf("after sequence %d: %w", i, err)
			}
		}
		if i%reopenEvery == reopenEvery-1 {
			if err := l.ours.reopen(); err != nil {
				return steps, fmt.Errorf("after sequence %d: %w", i, err)
			}
		}
	}
	return nil, nil
}

// run takes the steps on both sides and compares each answer, and at the end
// all events.
func (l *comparison) run(steps []step) error {
	for _, s := range steps {
		if s.kind == doCompact {
			// Compare the events first, because a compaction removes them.
			if err := l.compareNewEvents(); err != nil {
				return err
			}
		}
		if err := l.compareStep(s.resolve(l.revision)); err != nil {
			return err
		}
	}
	return l.compareNewEvents()
}

func (l *comparison) compareStep(s step) error {
	if evadesDuplicateCheck(s.txn.Then) || evadesDuplicateCheck(s.txn.Else) {
		l.counts["left out: changes a key twice"]++
		return nil
	}
	theirs, err := l.theirs.do(s)
	if err != nil {
		return fmt.Errorf("%v: %w", s, err)
	}
	ours, err := l.ours.do(s)
	if err != nil {
		return fmt.Errorf("%v: %w", s, err)
	}
	dropFieldsEtcdOmits(s, ours)
	l.remember(traceEntry{s, theirs})
	if d := diff(theirs, ours); d != "" {
		return difference{s.String(), d}
	}
	l.counts.addStep(s, theirs)
	if theirs.Failure == "" {
		l.revision = theirs.Revision
	}
	return nil
}

func (l *comparison) remember(entry traceEntry) {
	l.recent = append(l.recent, entry)
	if len(l.recent) > 100 {
		l.recent = append([]traceEntry{}, l.recent[len(l.recent)-50:]...)
	}
}

// compareNewEvents compares all events since its last call.
func (l *comparison) compareNewEvents() error {
	if l.comparedUpTo == l.revision {
		return nil
	}
	theirs, err := l.theirs.newEvents(l.revision)
	if err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	ours, err := l.ours.newEvents(l.revision)
	if err != nil {
		return fmt.Errorf("ours: %w", err)
	}
	if d := diff(theirs, ours); d != "" {
		return difference{fmt.Sprintf("events in (%d, %d]", l.comparedUpTo, l.revision), d}
	}
	l.comparedUpTo = l.revision
	l.counts.addEvents(theirs)
	return nil
}

// compareWatches compares the results of watches from past revisions.
func (l *comparison) compareWatches(queries []watchQuery) error {
	for i := range queries {
		queries[i].from = absolute(queries[i].from, l.revision)
	}
	theirs, err := l.theirs.watch(queries, l.revision)
	if err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	ours, err := l.ours.watch(queries, l.revision)
	if err != nil {
		return fmt.Errorf("ours: %w", err)
	}
	for i, q := range queries {
		if d := diff(theirs[i], ours[i]); d != "" {
			return difference{fmt.Sprintf("watch %s from %d", describeSpan(q.span), q.from), d}
		}
		l.counts.addWatch(theirs[i])
	}
	return nil
}

// storeFactory creates two empty stores.
type storeFactory func(*testing.T) (theirs, ours store)

// shrink removes the steps that are not needed to make two empty stores differ. It returns nil if the sequence alone
// shows no difference.
func shrink(t *testing.T, newStorePair storeFactory, steps []step, found error) (shrunk []step, cause error) {
	if !errors.As(found, new(difference)) {
		return nil, nil
	}
	fails := func(steps []step) error {
		var err error
		t.Run("", func(t *testing.T) { // the subtest closes the stores when it ends
			err = newComparison(newStorePair(t)).run(steps)
		})
		return err
	}
	if cause = fails(steps); cause == nil {
		return nil, nil
	}
	shrunk = steps
	for size := len(shrunk) / 2; size > 0; size /= 2 {
		for from := 0; from+size <= len(shrunk); {
			fewer := slices.Concat(shrunk[:from], shrunk[from+size:])
			if err := fails(fewer); err != nil {
				shrunk, cause = fewer, err
			} else {
				from += size
			}
		}
	}
	return shrunk, cause
}

// explain reports a difference: with the shrunk sequence if that shows it alone, or else with the run's last steps.
func (l *comparison) explain(t *testing.T, newStorePair storeFactory, steps []step, err error) string {
	var b strings.Builder
	if shrunk, cause := shrink(t, newStorePair, steps, err); shrunk != nil {
		fmt.Fprintf(&b, "%v\nThese steps show it on empty stores:\n", cause)
		for _, s := range shrunk {
			fmt.Fprintln(&b, s)
		}
		return b.String()
	}
	fmt.Fprintf(&b, "%v\nThe sequence alone does not show it; the last steps were:\n", err)
	for _, entry := range l.recent {
		fmt.Fprintln(&b, entry)
	}
	return b.String()
}
