package harness

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/history"
	"paxos/test/support/testutil"
)

// SendTimeout is the timeout parameter of requests to /send.
const SendTimeout = "1500ms"

// StartSenders starts n workers that append values to the log through all client services in turn. They record each
// value and its outcome in h.
func (a *API) StartSenders(h *history.History, n int) *Load {
	load, clients := a.newLoad(), a.IDs(paxos.ClientRole)
	for i := range n {
		load.Go(func(turn int) error {
			a.SendNext(h, clients[(i+turn)%len(clients)], SendTimeout)
			return nil
		})
	}
	return load
}

// SendOne sends the next value of h, and reports whether it was acknowledged.
func (a *API) SendOne(h *history.History, id paxos.NodeID) bool {
	outcome, _ := a.SendNext(h, id, SendTimeout)
	return outcome == history.Acknowledged
}

// CheckSends checks the learners' logs against h. The learners are expected to agree within 10 s.
func (a *API) CheckSends(h *history.History) {
	a.t.Helper()
	a.CheckLog(h, a.limit(10*time.Second))
}

// Counters is a load of writers that each increment their own key with the Go client. Any error fails the test, and
// so does an increment that is lost or applied twice.
type Counters struct {
	*Load
	api *API

	mu      sync.Mutex
	writes  int
	longest time.Duration
}

// StartCounters starts eight writers of keys with a prefix, and waits for their first writes.
func (a *API) StartCounters(prefix string) *Counters {
	l := &Counters{Load: a.newLoad(), api: a}
	for i, store := range a.Stores(8) {
		l.Go(func(n int) error {
			if i == 0 {
				defer store.Close() // closes idle connections, to force new handshakes
			}
			return l.increment(store, fmt.Sprint(prefix, i), n+1)
		})
	}
	l.Progress()
	return l
}

func (l *Counters) increment(store *client.Client, key string, want int) error {
	began := time.Now()
	written, err := store.Increment(context.Background(), key, 1) // with the client's default of 10 s
	if err != nil {
		return fmt.Errorf("increment %s: %w", key, err)
	}
	if got := written.Key.Text(); got != fmt.Sprint(want) {
		return fmt.Errorf("%s is %s after %d increments", key, got, want)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes, l.longest = l.writes+1, max(l.longest, time.Since(began))
	return nil
}

// Progress waits for 20 more writes. That is more than can be in flight, so some began after the call.
func (l *Counters) Progress() {
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.writes
	}
	for before := count(); count() < before+20; sleep.For(context.Background(), 5*time.Millisecond) {
		if l.api.t.Failed() {
			l.api.t.FailNow()
		}
	}
}

// End waits for further writes, and stops the writers.
func (l *Counters) End(what string) {
	l.api.t.Helper()
	l.Progress()
	l.Stop()
	if !l.api.t.Failed() {
		l.api.t.Logf("%s: %d writes, 0 failed, the longest took %v", what, l.writes, l.longest.Round(time.Millisecond))
	}
}

// CheckedLoad has writers that must not fail, and readers that must not see an old value. Both go through the client
// services, so they keep working when learners are replaced.
type CheckedLoad struct {
	*Counters
	reads *ReadChecker
}

// StartCheckedLoad starts the writers and the readers.
func (a *API) StartCheckedLoad() CheckedLoad {
	frozen := *a // the load keeps these nodes when the members change
	return CheckedLoad{frozen.StartCounters("counters/"), frozen.startReadCheckerAt(2, 1, a.IDs(paxos.ClientRole))}
}

// End waits for further writes, and stops the load.
func (l CheckedLoad) End(what string) {
	l.api.t.Helper()
	l.Counters.End(what)
	l.reads.Stop()
	got := l.reads.counts()
	l.api.t.Logf("beside them %d writes, and %d reads (%d on streams) of which none was stale; %d were refused",
		got.Writes, got.Reads, got.Streamed, got.Refusals)
	if got.Streamed == 0 || got.Streamed == got.Reads {
		l.api.t.Errorf("%d reads were answered, %d of them on streams; want some of each kind", got.Reads, got.Streamed)
	}
}

// Written maps each acknowledged key to the revision of its write.
type Written map[string]paxos.Number

// PutNew writes n new keys, and adds them to written.
func (a *API) PutNew(written Written, n int) {
	a.t.Helper()
	store := a.Store()
	for range n {
		key := fmt.Sprintf("truth/%04d", len(written))
		w, err := store.Put(Context(a.t), key, key)
		testutil.Must(a.t, err)
		written[key] = paxos.Number(w.Revision)
	}
}

// CountMissing returns how many written keys the store lacks. It fails the test if a key up to revision upTo is
// missing.
func (a *API) CountMissing(written Written, upTo paxos.Number) (missing int) {
	a.t.Helper()
	keys := a.Keys()
	for key, revision := range written {
		has := strings.Contains(keys, fmt.Sprintf(`{"Key":%q,"Value":%q}`, key, key))
		if !has && revision <= upTo {
			a.t.Errorf("%s of revision %d is missing; all up to %d should be there", key, revision, upTo)
		}
		if !has {
			missing++
		}
	}
	a.t.Logf("%d of %d acknowledged keys are missing", missing, len(written))
	return missing
}

// CheckWritten fails the test if an acknowledged key is missing.
func (a *API) CheckWritten(written Written) {
	a.t.Helper()
	if missing := a.CountMissing(written, 0); missing > 0 {
		a.t.Errorf("%d keys are missing", missing)
	}
}
