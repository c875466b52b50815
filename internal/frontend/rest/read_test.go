//go:build full

package rest

import (
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"paxos/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func says(status int) behave {
	return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "%d", status)
	}
}

// late returns a learner that answers only at the end of the request's timeout.
func late(status int) behave {
	return func(w http.ResponseWriter, r *http.Request, told time.Duration) {
		timer := time.NewTimer(told)
		defer timer.Stop()
		select {
		case <-timer.C:
			says(status)(w, r, told)
		case <-r.Context().Done():
		}
	}
}

func hangsUp(http.ResponseWriter, *http.Request, time.Duration) { panic(http.ErrAbortHandler) }

func TestReadWaitsForItsTimeout(t *testing.T) {
	t.Parallel()
	const patience = 2 * time.Second // of which a busy machine may take a part
	for name, c := range map[string]struct {
		turns  []behave
		status int
		asked  int
		waits  bool // the whole of the patience
	}{
		"the first is behind, the second not":        {[]behave{late(504), says(200)}, 200, 2, false},
		"the first is stuck, the second not":         {[]behave{says(503), says(200)}, 200, 2, false},
		"the first hangs, the second does not":       {[]behave{hangs, says(200)}, 200, 2, false},
		"the first hangs up, the second waits":       {[]behave{hangsUp, late(200)}, 200, 2, true},
		"both are behind":                            {[]behave{late(504), late(504)}, 504, 2, true},
		"the first is behind, the second is gone":    {[]behave{late(504), hangsUp, late(200)}, 200, 3, true},
		"it stays behind, and the second is gone":    {[]behave{late(504), hangsUp, late(504)}, 504, 3, true},
		"the question is wrong, whoever is asked":    {[]behave{says(400)}, 400, 1, false},
		"the first is stuck, the second is stopping": {[]behave{says(500), says(503)}, 503, 2, false},
		"nobody is there":                            {[]behave{hangsUp}, 503, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFakes(t, c.turns...)
			began := time.Now()
			status, b := f.client.get(t, "/read?slot=7&timeout="+patience.String())
			took := time.Since(began)
			f.mu.Lock()
			defer f.mu.Unlock()
			if status != c.status || len(f.told) != c.asked || f.told[0] > patience/2 ||
				f.asked[0] == f.asked[min(1, c.asked-1)] && c.asked > 1 {
				t.Errorf("%d %s; asked were %v, with %v", status, b, f.asked, f.told)
			}
			if c.waits && took < patience*9/10 {
				t.Errorf("it gave up after %v", took)
			}
		})
	}
}

// What client services hold back of an answer, and about what a page of values has (see packages relay and reads).
const (
	heldBytes   = 1 << 20
	valuesBytes = 8 << 20
)

// A small answer is fetched again from another learner. Part of a large answer has already reached the reader.
func TestTruncatedLargeAnswerIsNotTakenAsComplete(t *testing.T) {
	t.Parallel()
	breaks := func(size int) behave {
		return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
			w.Header().Set("Content-Length", fmt.Sprint(size))
			_, _ = w.Write(make([]byte, size-1))
			panic(http.ErrAbortHandler)
		}
	}
	f := newFakes(t, breaks(heldBytes), says(200))
	if status, b := f.client.get(t, "/kv/k"); status != http.StatusOK || string(b) != "200" {
		t.Errorf("a small one: %d, %d bytes", status, len(b))
	}
	f = newFakes(t, breaks(4*heldBytes), says(200))
	r, err := web.Get("http://" + f.client.address + "/kv/k?timeout=20s")
	testutil.Must(t, err)
	defer func() { _ = r.Body.Close() }()
	if b, err := io.ReadAll(r.Body); err == nil || len(b) >= 4*heldBytes {
		t.Errorf("a large one: %d bytes, %v", len(b), err)
	}
}

// apply puts a value into a learner's state, as if it had learned it; it must
// be called in the loop.
func apply(t testing.TB, learner *testNode, slot paxos.Slot, value string) {
	t.Helper()
	applyTo(t, learner.server.parts.Reader.Machine, slot, value)
}

func applyTo(t testing.TB, m *kv.Machine, slot paxos.Slot, value string) {
	t.Helper()
	c := command(value)
	opened := paxos.Command{Session: c.Session, Sequence: 2, Body: kv.Encode(kv.Open{})}
	if _, err := m.Apply(paxos.Entry{Slot: slot, Value: paxos.Value{Commands: []paxos.Command{opened,
		c}}}); err != nil {
		t.Error(err)
	}
}
