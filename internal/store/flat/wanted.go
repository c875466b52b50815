package flat

import (
	"slices"

	"paxos/internal/kv"
	"paxos/internal/store/query"
)

// While values are on disk, a feed asks only for the values that its watchers want. A watcher that finds a recent event
// without a value that it needs reads the history instead.

// wantedBy returns the values of wanted together with those of a watch.
func wantedBy(wanted query.Wanted, w *Watch) *query.Wanted {
	if w.needsValues() {
		wanted.Values = wanted.Values.With(w.Span)
	}
	if w.Prev {
		wanted.Prevs = wanted.Prevs.With(w.Span)
	}
	return &wanted
}

func (w *Watch) needsValues() bool { return !w.KeysOnly && !w.NoPuts }

// wantedNow returns the values to ask for. It drops those of former watchers once these are an eighth of all, which
// keeps the cost for each watcher constant. It is called with mu.
func (f *feed) wantedNow() *query.Wanted {
	if f.onDisk && (f.wanted == nil || 8*f.departures > f.watchers) {
		f.wanted, f.departures = &query.Wanted{}, 0
		for w := range f.eachWatcher {
			f.wanted = wantedBy(*f.wanted, &w.Watch)
		}
	}
	return f.wanted
}

// missesValues reports whether events lack values for a watcher that came after they were asked for.
func (f *feed) missesValues(events []kv.Event, asked *query.Wanted) bool {
	f.mu.Lock()
	now := f.wanted
	f.mu.Unlock()
	return now != asked && slices.ContainsFunc(events, func(e kv.Event) bool {
		value, prev := now.Wants(e.KV.Key, e.Type)
		return asked.Omits(&e, value, prev)
	})
}
