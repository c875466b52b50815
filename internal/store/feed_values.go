package store

import (
	"slices"

	"paxos/internal/kv"
)

// A feed polls a learner for the events that a user's watchers share. While values are on disk, the feed asks only for
// the values that its watchers want. A watcher that finds a recent event without a value that it needs reads the
// learner's history instead.

// addWanted returns wanted, extended by the values that a watch needs.
func addWanted(wanted Wanted, w *Watch) *Wanted {
	if w.needsValues() {
		wanted.Values = wanted.Values.With(w.Span)
	}
	if w.Prev {
		wanted.Prevs = wanted.Prevs.With(w.Span)
	}
	return &wanted
}

func (w *Watch) needsValues() bool { return !w.KeysOnly && !w.NoPuts }

// currentWanted returns the values to ask for, or nil for all. Removing a watcher does not shrink that set. Instead it
// is rebuilt once more than an eighth of the watchers have been removed, which keeps the cost per watcher constant. The
// caller must hold f.mu.
func (f *feed) currentWanted() *Wanted {
	if f.onDisk && (f.wanted == nil || 8*f.removedWatchers > f.watchers) {
		f.wanted, f.removedWatchers = &Wanted{}, 0
		for w := range f.eachWatcher {
			f.wanted = addWanted(*f.wanted, &w.Watch)
		}
	}
	return f.wanted
}

// missesValues reports whether events lack values for a watcher that was added after they were requested.
func (f *feed) missesValues(events []kv.Event, requested *Wanted) bool {
	f.mu.Lock()
	current := f.wanted
	f.mu.Unlock()
	return current != requested && slices.ContainsFunc(events, func(e kv.Event) bool {
		value, prev := current.Wants(e.KV.Key, e.Type)
		return requested.Omits(&e, value, prev)
	})
}
