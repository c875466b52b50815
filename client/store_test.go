package client_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// The Client sends writes by HTTP, or over a stream (a long-lived binary connection) if the service accepts one.
// overHTTPAndStream runs a test both ways, and passes it the function service, which starts a fake service of that
// kind.

func TestWritesAreRepeatedUnderOneKeyUntilTheyAreAnswered(t *testing.T) {
	overHTTPAndStream(t, testWriteRetries)
}

func testWriteRetries(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	var keys []string
	f := newFakeService()
	var mu sync.Mutex
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		switch len(keys) {
		case 1:
			hangUp(w, r)
		case 2:
			writeProblem(w, 503, "not-applied")
		case 3:
			writeProblem(w, 504, "unknown")
		case 4:
			http.Error(w, "proxy error", http.StatusBadGateway)
		default:
			return false
		}
		return true
	}
	takeKeys := func() (list []string) {
		mu.Lock()
		defer mu.Unlock()
		list, keys = keys, nil
		return list
	}
	c := connect(t, service(t, f.ServeHTTP))
	w, err := c.Put(t.Context(), "k", "v")
	got := takeKeys()
	if err != nil || w.Key.Key != "k" || len(got) != 5 {
		t.Fatalf("Put() = %+v, %v after %d attempts; want success after 5", w, err, len(got))
	}
	if got[0] == "" || len(slices.Compact(got)) != 1 {
		t.Errorf("idempotency keys = %q, want the same one in every attempt", got)
	}
	if w.Revision != 2 {
		t.Errorf("the put was applied %d times, want once", w.Revision-1)
	}
	_, err = c.Put(t.Context(), "k", "w", client.WithoutKey())
	if got := takeKeys(); !errors.Is(err, client.ErrUnknown) || len(got) != 1 || got[0] != "" ||
		client.KeyOf(err) != "" {
		t.Errorf("without an idempotency key: %v, keys sent %q; want ErrUnknown after one attempt", err, got)
	}
}

func TestAWriteThatIsNotAnsweredIsUnknownUnlessEveryAttemptWasRefused(t *testing.T) {
	t.Parallel()
	overHTTPAndStream(t, testUnansweredWrite)
}

func testUnansweredWrite(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	for _, x := range []struct {
		about string
		first http.HandlerFunc // answers the first attempt, unless it is nil
		then  http.HandlerFunc // answers all other attempts
		want  error
	}{
		{"always refused", nil, problemHandler(503, "not-applied"), client.ErrUnavailable},
		{"once lost, then refused", hangUp, problemHandler(503, "not-applied"), client.ErrUnknown},
		{"once unknown, then too large", problemHandler(504, "unknown"), problemHandler(413, "too-large"),
			client.ErrUnknown},
		{"once unknown, then expired", problemHandler(504, "unknown"), problemHandler(409, "session_expired"),
			client.ErrUnknown},
		{"once unknown, then fenced", problemHandler(504, "unknown"), problemHandler(412, "fenced"),
			client.ErrConflict},
		{"expired at once", nil, problemHandler(409, "session_expired"), client.ErrExpired},
		{"a full disk", nil, problemHandler(507, "disk-full"), client.ErrUnavailable},
		{"too many keys", nil, problemHandler(507, "too-many-keys"), client.ErrUnavailable},
		{"once unknown, then too many keys", problemHandler(504, "unknown"), problemHandler(507, "too-many-keys"),
			client.ErrUnknown},
		{"too much work", nil, problemHandler(413, "too-much-work"), client.ErrBadRequest},
		{"once lost, then a full disk", hangUp, problemHandler(507, "disk-full"), client.ErrUnknown},
	} {
		var requests atomic.Int32
		c := connect(t, service(t, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 1 && x.first != nil {
				x.first(w, r)
				return
			}
			x.then(w, r)
		}))
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		_, err := c.Increment(ctx, "k", 1)
		cancel()
		if !errors.Is(err, x.want) || !strings.HasPrefix(client.KeyOf(err), paxos.CallKeyPrefix) {
			t.Errorf("%s: error %v with the idempotency key %q, want %v", x.about, err, client.KeyOf(err), x.want)
		}
		for _, other := range []error{client.ErrUnavailable, client.ErrUnknown, client.ErrConflict, client.ErrExpired, client.ErrBadRequest} {
			if other != x.want && errors.Is(err, other) {
				t.Errorf("%s: the error also matches %q: %v", x.about, other, err)
			}
		}
	}
}

func problemHandler(status int, name string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, status, name) }
}

func TestStoreRefusalsMapToErrors(t *testing.T) { overHTTPAndStream(t, testStoreRefusals) }

func testStoreRefusals(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	for _, x := range []struct {
		status int
		kind   string
		want   error
	}{
		{404, "no-such-key", client.ErrNotFound}, {404, "no-lease", client.ErrNotFound}, {410, "compacted", client.ErrCompacted},
		{400, "future-revision", client.ErrBadRequest}, {412, "condition-failed", client.ErrConflict}, {412, "fenced", client.ErrConflict},
		{409, "not-held", client.ErrConflict}, {409, "late", client.ErrExpired}, {422, "key-reused", client.ErrConflict},
		{422, "not-a-number", client.ErrConflict}, {422, "bad-ttl", client.ErrBadRequest}, {413, "value-too-large", client.ErrBadRequest},
	} {
		c := connect(t, service(t, problemHandler(x.status, x.kind)))
		_, err := c.Put(t.Context(), "k", "v")
		var p *client.Problem
		if !errors.Is(err, x.want) || !errors.As(err, &p) || p.Kind() != x.kind || p.Hint != "a hint" {
			t.Errorf("%d %s: %v", x.status, x.kind, err)
		}
	}
}

func TestReadsAreRetriedAndAProxyErrorIsNotAMissingKey(t *testing.T) {
	f := newFakeService()
	f.put("k", "v")
	var requests atomic.Int32
	f.intercept = func(w http.ResponseWriter, r *http.Request) bool {
		switch requests.Add(1) {
		case 1:
			writeProblem(w, 503, "no-quorum")
		case 2:
			writeProblem(w, 504, "not-applied-yet")
		case 3:
			http.NotFound(w, r)
		default:
			return false
		}
		return true
	}
	c := connect(t, startService(t, f.ServeHTTP))
	if got, err := c.Get(t.Context(), "k"); err != nil || got.Text() != "v" {
		t.Errorf("Get() = %+v, %v; want the value after three failures", got, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := connect(t, startService(t, problemHandler(503, "no-quorum"))).Get(ctx, "k"); !errors.Is(err,
		client.ErrUnavailable) {
		t.Error(err)
	}
}

func TestConsistencyIsSentAndTheHighestTokenIsKept(t *testing.T) {
	var requests []string
	slot := "0"
	c := connect(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
		requests = append(requests,
			r.URL.Query().Get("consistency")+" "+r.URL.Query().Get("max_age")+" "+r.Header.Get(client.HeaderToken))
		fmt.Fprintf(w, `{"key":"k","applied_watermark":%q,"session_token":"at-%s"}`, slot, slot)
	}))
	for _, x := range []struct {
		slot        string // of the session token in the answer
		consistency client.Consistency
		want        string // the request's consistency, max_age and session token
	}{
		{"7", client.Linearizable, "  "},
		{"5", client.Session, "session  at-7"},
		{"9", client.Stale, "stale  "},
		{"1", client.Bounded(500 * time.Millisecond), "bounded 500ms "},
		{"1", client.Session, "session  at-9"},
		{"1", client.SessionAfter("x"), "session  x"},
	} {
		slot = x.slot
		if _, err := c.Get(t.Context(), "k", x.consistency); err != nil {
			t.Fatal(err)
		}
		if got := requests[len(requests)-1]; got != x.want {
			t.Errorf("%v: sent %q, want %q", x.consistency, got, x.want)
		}
	}
	if c.SessionToken() != "at-9" {
		t.Errorf("SessionToken() = %q, want at-9", c.SessionToken())
	}
	if _, err := client.ParseConsistency("bounded", 0); err == nil {
		t.Error("bounded was accepted without a maximum age")
	}
	if l, err := client.ParseConsistency("", 0); err != nil || l != client.Linearizable {
		t.Error(l, err)
	}
}

// Each key of the table is the expected request: method, path, query, body and conditional headers.
func TestStoreCallsSendTheRightRequests(t *testing.T) {
	var got string
	c := connect(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		query := r.URL.Query()
		query.Del("timeout")
		got = strings.TrimSpace(fmt.Sprintf("%s %s?%s %s", r.Method, r.URL.EscapedPath(), query.Encode(), bytes.TrimSpace(body)))
		for _, name := range []string{"If-Match", "If-None-Match", "If-Fence"} {
			for _, v := range r.Header[name] {
				got += " " + name + ":" + v
			}
		}
		fmt.Fprint(w, `{"lease":"0000000000000007"}`)
	}))
	ctx := t.Context()
	for want, call := range map[string]func() error{
		"GET /kv/a/b%20%C3%BC%3F?revision=7 ": func() error { _, err := c.Get(ctx, "a/b ü?", client.AtRevision(uint64(7))); return err },
		"GET /kv/%2F%2Fa%2F..?":               func() error { _, err := c.Get(ctx, "//a/.."); return err },
		"GET /kv/a/%2E%2E/b?":                 func() error { _, err := c.Get(ctx, "a/../b"); return err },
		"GET /kv/?count_only=&prefix=":        func() error { _, err := c.Count(ctx, client.Prefix("")); return err },
		"GET /kv/a?end=c&keys_only=&limit=5": func() error {
			_, err := c.Page(ctx, client.From("a", "c"), "", client.KeysOnly(), client.Limit(5))
			return err
		},
		"PUT /kv/k?keep_lease=&prev= v If-Match:\"9\"": func() error {
			_, err := c.Put(ctx, "k", "v", client.KeepLease(), client.WithPrev(), client.IfRevision(uint64(9)))
			return err
		},
		"PUT /kv/k?lease=00000000000000ab If-None-Match:*": func() error { _, err := c.Create(ctx, "k", "", client.WithLease(0xab)); return err },
		"DELETE /kv/k/?prefix= If-Fence:a%2Fb:3": func() error {
			_, err := c.DeletePrefix(ctx, "k/", client.Fenced("a/b", uint64(3)))
			return err
		},
		`POST /kv/k? {"swap":{"new":"b","old":"a"}}`:          func() error { _, err := c.Swap(ctx, "k", "a", "b"); return err },
		`POST /kv/k? {"swap":{"new_base64":"/w==","old":""}}`: func() error { _, err := c.Swap(ctx, "k", "", "\xff"); return err },
		`POST /kv/k? {"append":{"a":"<b>"}}`:                  func() error { _, err := c.Append(ctx, "k", map[string]string{"a": "<b>"}); return err },
		`POST /kv/k? {"increment":"-5"}`:                      func() error { _, err := c.Increment(ctx, "k", -5); return err },
		`POST /compact? {"revision":"12"}`:                    func() error { _, err := c.Compact(ctx, 12); return err },
		`POST /lease? {"ttl_ms":30000}`:                       func() error { _, err := c.Grant(ctx, 30*time.Second); return err },
		`POST /lease/0000000000000007/keepalive?`:             func() error { _, err := c.KeepAlive(ctx, 7); return err },
		`DELETE /lock/a%2Fb?token=4`:                          func() error { _, err := c.ReleaseLock(ctx, "a/b", 4); return err },
		`POST /txn? {"if":[{"key":"k","is":"!=","version":"0"}],"then":[{"put":{"key":"k","value":"v"}}],"else":[{"increment":{"key":"n","by":"2"}}]}`: func() error {
			_, err := c.Txn(ctx, client.Txn{If: []client.Condition{client.Exists("k")}, Then: []client.Operation{client.ThenPut("k", "v")}, Else: []client.Operation{client.ThenIncrement("n", 2)}})
			return err
		},
	} {
		if err := call(); err != nil || got != strings.TrimSpace(want) {
			t.Errorf("sent %s, %v\nwant %s", got, err, want)
		}
	}
	if _, err := c.Put(ctx, "", "v"); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("an empty key: %v", err)
	}
}

func TestARangeIsReadOverAllPagesAtOneRevision(t *testing.T) {
	f := newFakeService()
	for i := range 25 {
		f.put(fmt.Sprintf("a/%02d", i), "v")
	}
	c := connect(t, startService(t, f.ServeHTTP))
	var keys []string
	for kv, err := range c.GetPrefix(t.Context(), "a/", client.PageSize(10)) {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, kv.Key)
	}
	if len(keys) != 25 || !slices.IsSorted(keys) {
		t.Errorf("keys = %q, want all 25 in order", keys)
	}
	requests := f.requestLog()
	if len(requests) != 3 || strings.Contains(requests[0], "session") ||
		!strings.Contains(requests[1], "consistency=session") || !strings.Contains(requests[2], "page=a%2F19") {
		t.Errorf("requests = %q, want three pages, the later ones with the session consistency", requests)
	}
	var last error
	for _, last = range connect(t, startService(t, problemHandler(410, "compacted"))).GetPrefix(t.Context(), "a/") {
	}
	if !errors.Is(last, client.ErrCompacted) {
		t.Error(last)
	}
}

func TestNumbersInResponsesAreParsed(t *testing.T) {
	var w client.Written
	if err := json.Unmarshal([]byte(`{"key":{"key":"k","value_base64":"/w=="},"deleted":"3"}`), &w); err != nil || w.Key.Text() != "\xff" || w.Deleted != 3 {
		t.Errorf("decoded %+v, %v; want the byte 0xff and 3 deleted keys", w, err)
	}
	if _, err := w.Key.Int(); err == nil {
		t.Error("Int accepted a value that is not a number")
	}
}
