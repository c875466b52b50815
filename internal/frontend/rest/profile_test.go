package rest

import (
	"net/http"
	"strings"
	"sync"
	"testing"
)

// profiling is held while a test asks for profiles: a process takes only one CPU profile or trace at a time.
var profiling sync.Mutex

func TestProfilesAreServedOnlyWithPprof(t *testing.T) {
	t.Parallel()
	profiling.Lock()
	defer profiling.Unlock()
	book := newAddressBook()
	n := startNode(t, book, "client1", "--pprof")
	for path, want := range map[string]string{"/": "goroutine", "/goroutine?debug=1": "goroutine profile:",
		"/cmdline": "rest", "/profile?seconds=1": "\x1f\x8b"} {
		r, b := n.call(t, http.MethodGet, "/debug/pprof"+path, nil)
		if r.StatusCode != http.StatusOK || !strings.Contains(string(b), want) {
			t.Errorf("%s: %d, without %q", path, r.StatusCode, want)
		}
	}
	without := startNode(t, book, "client2")
	if r, _ := without.call(t, http.MethodGet, "/debug/pprof/", nil); r.StatusCode != http.StatusNotFound {
		t.Errorf("profiles are served without --pprof: %d", r.StatusCode)
	}
}
