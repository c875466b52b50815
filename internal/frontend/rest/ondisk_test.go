package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

const diskKeys = 40

var diskValue = strings.Repeat("v", 100<<10)

// diskLearner has the keys k0 to k39 and the lock l on a fake disk, and a memory budget of 8 MiB. The disk counts each
// read of a value, a load. With RequireReservations, it fails the test if the budget does not cover the loads.
type diskLearner struct {
	*testLearner
	t    *testing.T
	disk *storetest.Disk
}

func newDiskLearner(t *testing.T) *diskLearner {
	l := &diskLearner{testLearner: newLearner(t), t: t}
	for i := range diskKeys {
		_, err := l.store.Put(t.Context(), store.Call{}, fmt.Sprint("k", i), []byte(diskValue))
		testutil.Must(t, err)
	}
	l.execute(kv.Acquire{Name: "l", TTL: 3600_000, Value: diskValue})
	l.disk = storetest.MoveValues(t, l.reader)
	l.store.Budget.Memory.Resize(8 << 20)
	return l
}

func (l *diskLearner) execute(command any) kv.Revision {
	done, err := l.store.DoWithRetries(l.t.Context(), store.Caller{}, command)
	testutil.Must(l.t, err)
	return done.Revision
}

// flushRecorder calls a function with the body at each flush.
type flushRecorder struct {
	*httptest.ResponseRecorder
	flushed func(body string)
}

func (r flushRecorder) Flush() { r.flushed(r.Body.String()) }

func (l *diskLearner) get(ctx context.Context, path string, flushed func(body string)) string {
	engine := httpio.NewEngine()
	for route, handler := range map[string]httpio.Handler{"/kv/*key": l.getKV, "/watch": l.getWatch,
		"/lock/:name": l.getQueue(kv.Locks)} {
		engine.Handle(http.MethodGet, route, httpio.Handle(handler))
	}
	ticket := l.store.Budget.Ticket(ctx, "test", nil, budget.Forever)
	defer ticket.Release()
	out := flushRecorder{httptest.NewRecorder(), flushed}
	engine.ServeHTTP(out, httptest.NewRequestWithContext(&ticket, http.MethodGet, path, nil))
	return out.Body.String()
}

func TestReadsReserveAndLoadOnlyWhatTheyReturn(t *testing.T) {
	l := newDiskLearner(t)
	get := func(path string) string {
		l.disk.RequireReservations(t, l.store.Budget.Memory)
		body := l.get(t.Context(), path, func(string) {})
		if values, loads := strings.Count(body, diskValue), l.disk.Loads(); values == 0 || loads != values {
			t.Fatalf("%s: %d loads for %d values: %.200s", path, loads, values, body)
		}
		return body
	}
	get("/kv/k0")
	get("/lock/l")
	keys := 0
	for next, more := "", true; more; {
		var page client.Keys
		testutil.Must(t, json.Unmarshal([]byte(get("/kv/k?prefix"+next)), &page))
		keys, next, more = keys+len(page.Keys), "&page="+page.Page, page.More
	}
	if keys != diskKeys {
		t.Errorf("the pages have %d keys", keys)
	}
	ticket := l.store.Budget.Ticket(t.Context(), "test", nil, budget.Forever)
	l.disk.RequireReservations(t, l.store.Budget.Memory)
	page := store.Page{Range: kv.Range{Span: kv.Prefix("k")}, Bytes: 1 << 20}
	result, _, err := page.Read(&ticket, l.store, store.Read{})
	if err != nil || !result.More || len(result.KVs) != l.disk.Loads() || result.KVs[0].Value != diskValue {
		t.Errorf("the page has %d keys, error %v; want one load for each, and More", len(result.KVs), err)
	}
}

func TestLookupLoadsOutsideTheLoop(t *testing.T) {
	l := newDiskLearner(t)
	l.disk.OnLoad(func(int) {
		ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
		defer cancel()
		if err := l.store.Loop.Inspect(ctx, func() {}); err != nil {
			t.Errorf("the loop waits for the disk: %v", err)
		}
	})
	c := l.openStream(t)
	c.send(t, staleRead(1, "k0"))
	if a := c.readAnswer(t); !strings.Contains(string(a.Body), diskValue) || l.disk.Loads() != 1 {
		t.Errorf("answer = %d %.100s, want the value with one load", a.Status, a.Body)
	}
}

func TestWatchLoadsARevisionWhileItSends(t *testing.T) {
	l := newDiskLearner(t)
	revision := l.execute(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}}})
	later := l.execute(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "other"}}}})
	path := fmt.Sprint("/watch?prefix=k&prev&from=", revision)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, data, _ := strings.Cut(l.get(ctx, path, func(body string) {
		if loads := l.disk.Loads(); loads > diskKeys/2 {
			t.Errorf("%d values were loaded at once", loads)
		}
		if strings.HasSuffix(body, "]}\n\n") {
			cancel()
		}
	}), fmt.Sprintf("event: change\nid: %d\ndata: ", revision))
	if values := strings.Count(data, diskValue); values != diskKeys || !json.Valid([]byte(data)) {
		t.Fatalf("the event has %d values, or is not JSON: %.200s", values, data)
	}
	compacted := false
	_, data, _ = strings.Cut(l.get(t.Context(), path, func(body string) {
		if !compacted && strings.Contains(body, "event: change") {
			compacted = l.execute(kv.Compact{Revision: later}) > 0
		}
	}), "event: change")
	if !compacted || strings.Contains(data, "\n\n") {
		t.Error("half a revision looks like a whole event")
	}
}
