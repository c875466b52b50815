package client_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/client"
)

// startPagedService starts a service that serves the keys k0 to k4 at revision 9, one per page, and then the change of
// revision 10. intercept may answer a request instead.
func startPagedService(t *testing.T, intercept func(w http.ResponseWriter, r *http.Request) bool) string {
	return startService(t, func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		switch {
		case intercept(w, r):
		case r.URL.Path == "/watch":
			if q.Get("from") != "10" {
				t.Errorf("the watch begins at %q", q.Get("from"))
			}
			fmt.Fprint(w, "event: change\nid: 10\ndata: "+
				"{\"revision\":\"10\",\"events\":[{\"type\":\"delete\",\"key\":\"k0\"}]}\n\n")
		default:
			// The token of page n is n times the letter p.
			n, next := len(q.Get("page")), ""
			if n < 4 {
				next = strings.Repeat("p", n+1)
			}
			// Each page reports the store's current revision, which keeps rising. Only the first page's revision is
			// that of the keys.
			fmt.Fprintf(w, `{"keys":[{"key":"k%d","value":"v"}],"revision":"%d","page":%q,"session_token":"t"}`, n, 9+n,
				next)
		}
	})
}

// watchInitialParts summarises what a watch with WatchInitial yields up to its first change.
func watchInitialParts(t *testing.T, c *client.Client, opts ...client.WatchOption) (got []string, last error) {
	for changes, err := range c.Watch(t.Context(), client.Prefix("k"), append(opts, client.WatchInitial())...) {
		if err != nil {
			return got, err
		}
		text := fmt.Sprint(changes.Present, " ", changes.Revision)
		for _, e := range changes.Events {
			text += " " + e.Type + " " + e.Key
		}
		if got = append(got, text); changes.Present == "" {
			return got, nil
		}
	}
	return got, nil
}

// allParts is the summary of an undisturbed watch: the marker, revision and events of each yield.
var allParts = []string{"begin 9", "keys 9 put k0", "keys 9 put k1", "keys 9 put k2", "keys 9 put k3", "keys 9 put k4",
	"end 9", " 10 delete k0"}

func TestWatchInitialYieldsEachKeyOnceDespiteFailures(t *testing.T) {
	var requests atomic.Int32
	failing := func(w http.ResponseWriter, r *http.Request) bool {
		switch requests.Add(1) % 3 {
		case 1:
			writeProblem(w, 503, "no-quorum")
		case 2:
			hangUp(w, r)
		default:
			return false
		}
		return true
	}
	troubles := 0
	got, err := watchInitialParts(t, connect(t, startPagedService(t, failing), startPagedService(t, failing)),
		client.OnTrouble(func(error) { troubles++ }))
	if err != nil || !slices.Equal(got, allParts) || troubles == 0 {
		t.Errorf("yielded %q, %v, with %d OnTrouble calls; want allParts and some calls", got, err, troubles)
	}
}

func TestWatchInitialStartsOverAfterACompaction(t *testing.T) {
	var watches atomic.Int32
	compactsOnce := startPagedService(t, func(w http.ResponseWriter, r *http.Request) bool {
		first := r.URL.Path == "/watch" && watches.Add(1) == 1
		if first {
			writeProblem(w, 410, "compacted")
		}
		return first
	})
	want := slices.Concat(allParts[:7], allParts)
	if got, err := watchInitialParts(t, connect(t, compactsOnce)); err != nil || !slices.Equal(got, want) {
		t.Errorf("yielded %q, %v; want %q", got, err, want)
	}
	alwaysCompacts := startPagedService(t, func(w http.ResponseWriter, r *http.Request) bool {
		last := r.URL.Query().Get("page") == "pppp"
		if last {
			writeProblem(w, 410, "compacted")
		}
		return last
	})
	want = slices.Concat(allParts[:5], allParts[:5], allParts[:5])
	if got, err := watchInitialParts(t, connect(t, alwaysCompacts)); !errors.Is(err, client.ErrCompacted) ||
		!slices.Equal(got, want) {
		t.Errorf("yielded %q, %v; want %q", got, err, want)
	}
}

func TestWatchInitialRefusesARevisionOrDeletesOnly(t *testing.T) {
	c := connect(t, startPagedService(t, func(http.ResponseWriter, *http.Request) bool { return false }))
	for _, o := range []client.WatchOption{client.WatchFrom(uint64(7)), client.WatchOnly("delete")} {
		if got, err := watchInitialParts(t, c, o); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("yielded %q, %v; want ErrBadRequest", got, err)
		}
	}
}
