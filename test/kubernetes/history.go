package main

import (
	"fmt"
	"maps"
	"slices"
)

// version is the state of a Kubernetes object at one time. revision is its resourceVersion. stamp identifies the test's
// write that produced it, and is empty for objects that controllers create.
type version struct {
	revision int64
	stamp    string
}

// state is all objects of one resource, by name.
type state map[string]version

// change is an acknowledged write, or an event of a watch. A writer does not learn the revision of a deletion.
type change struct {
	name string
	version
	deleted bool
}

// listing is the result of a list request, with all its pages.
type listing struct {
	source      string
	revision    int64
	minRevision int64 // the highest revision acknowledged before a consistent list began; 0 for others
	objects     state
}

// watchRun is one list of an informer, and the watch events that followed until its next list. An informer is a
// Kubernetes client that lists all objects and then watches for changes.
type watchRun struct {
	listing
	events []change
}

// end returns the last revision that the run has seen.
func (r watchRun) end() int64 {
	if len(r.events) == 0 {
		return r.revision
	}
	return r.events[len(r.events)-1].revision
}

// history is everything that one informer saw. It has gaps between the end of one run and the next run.
type history []watchRun

// at returns the informer's state at a revision, or nil if the revision falls into a gap.
func (h history) at(revision int64) state {
	for i, r := range h {
		if revision < r.revision || revision > r.end() && i < len(h)-1 {
			continue
		}
		s := maps.Clone(r.objects)
		for _, e := range r.events {
			if e.revision <= revision {
				s.apply(e)
			}
		}
		return s
	}
	return nil
}

func (s state) apply(c change) {
	if c.deleted {
		delete(s, c.name)
	} else {
		s[c.name] = c.version
	}
}

// checkOrder returns an error if an event came twice or out of order.
func (h history) checkOrder() error {
	for _, r := range h {
		last := r.revision
		for _, e := range r.events {
			if e.revision <= last {
				return fmt.Errorf("the event of %s at revision %d came after revision %d", e.name, e.revision, last)
			}
			last = e.revision
		}
	}
	return nil
}

// checkWrites returns an error if a write that was made while the informer watched is not among its events. It skips
// deletions: checkListings detects a lost one.
func (h history) checkWrites(writes []change) error {
	for i, r := range h {
		seen := map[change]bool{}
		for _, e := range r.events {
			seen[e] = true
		}
		for _, w := range writes {
			if !w.deleted && w.revision > r.revision && (w.revision <= r.end() || i == len(h)-1) && !seen[w] {
				return fmt.Errorf("the acknowledged write of %s at revision %d has no event", w.name, w.revision)
			}
		}
	}
	return nil
}

// checkListings returns how many listings equal the informer's state at their revision, and an error for the
// first that differs or is stale.
func (h history) checkListings(listings []listing) (equal int, err error) {
	for _, l := range listings {
		if l.revision < l.minRevision {
			return equal, fmt.Errorf("%s has revision %d, after %d was acknowledged",
				l.source, l.revision, l.minRevision)
		}
		s := h.at(l.revision)
		if s == nil {
			continue
		}
		if err := compareStates(s, l.objects); err != nil {
			return equal, fmt.Errorf("against %s at revision %d: %w", l.source, l.revision, err)
		}
		equal++
	}
	return equal, nil
}

// checkWritesAreStored returns an error unless the stored objects are exactly the result of the acknowledged writes. It
// compares only stamps, because a controller that writes a status raises the revision.
func checkWritesAreStored(writes []change, stored state) error {
	want, got := state{}, state{}
	for _, w := range writes {
		w.revision = 0
		want.apply(w)
	}
	for name, v := range stored {
		if v.stamp != "" {
			got[name] = version{stamp: v.stamp}
		}
	}
	return compareStates(want, got)
}

// compareStates returns an error that names the first object in which two states differ.
func compareStates(want, got state) error {
	if maps.Equal(want, got) {
		return nil
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(got))
	name := slices.Min(slices.DeleteFunc(names, func(name string) bool { return want[name] == got[name] }))
	return fmt.Errorf("%s is %+v, not %+v (%d objects, not %d)", name, got[name], want[name], len(got), len(want))
}
