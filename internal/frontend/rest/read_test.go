//go:build full

package rest

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store/query"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// says returns a learner that answers a query with a status, and with the value 200 if that is a success.
func says(status int) behave {
	return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
		if w.WriteHeader(status); status != http.StatusOK {
			_, _ = fmt.Fprintf(w, `{"type":"urn:paxos:test","status":%d}`, status)
			return
		}
		found := query.Answer{Applied: 8, Responses: []kv.Response{{KVs: []kv.KeyValue{{Key: "k", Value: "200"}}}}}
		_, _ = w.Write(found.Append(nil))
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
	const patience = 2 * time.Second // a busy machine may use up a part of this
	for name, c := range map[string]struct {
		turns  []behave
		status int
		asked  int
		waits  bool // the read takes the whole timeout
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

func TestWaitsForASlotDoNotBlockOtherReads(t *testing.T) {
	t.Parallel()
	const waits = 40 // more than a client service sends other queries at once
	var arrived atomic.Int32
	applied := make(chan struct{})
	f := newFakes(t, func(w http.ResponseWriter, r *http.Request, told time.Duration) {
		if r.URL.Query().Has("session_token") {
			arrived.Add(1)
			<-applied
		}
		says(200)(w, r, told)
	})
	var readers sync.WaitGroup
	defer readers.Wait()
	defer close(applied)
	for range waits {
		readers.Go(func() { f.client.get(t, "/read?slot=7&timeout=30s") })
	}
	testutil.Until(t, "all waits reach a learner", func() bool { return arrived.Load() >= waits })
	if status, b := f.client.get(t, "/kv/k?prefix"); status != http.StatusOK {
		t.Errorf("a range beside the waits: %d %s", status, b)
	}
}

func TestHeadOfAnEmptyValueHasALength(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "empty", "")
	if r, _ := w.client.call(t, http.MethodHead, "/kv/empty", nil); r.Header.Get("Content-Length") != "0" {
		t.Errorf("%d %v", r.StatusCode, r.Header)
	}
}

// valuesBytes is about the size of a page of values (see package reads).
const valuesBytes = 8 << 20

func TestTruncatedAnswerIsFetchedFromAnotherLearner(t *testing.T) {
	t.Parallel()
	breaks := func(size int) behave {
		return func(w http.ResponseWriter, _ *http.Request, _ time.Duration) {
			w.Header().Set("Content-Length", fmt.Sprint(size))
			_, _ = w.Write(make([]byte, size-1))
			panic(http.ErrAbortHandler)
		}
	}
	for _, size := range []int{100, 1 << 20, 4 << 20} {
		f := newFakes(t, breaks(size), says(200))
		if status, b := f.client.get(t, "/kv/k?timeout=20s"); status != http.StatusOK || string(b) != "200" {
			t.Errorf("after an answer of %d bytes: %d, %d bytes", size, status, len(b))
		}
	}
}

// apply puts a value into a learner's state, as if the learner had learned it. Call it only in the loop.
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
