package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// The Client sends writes by HTTP, or over a stream (a long-lived binary connection) if the service accepts one.
// overHTTPAndStream runs a test both ways, and passes it the function service, which starts a fake service of that
// kind. A "key" in this file is an idempotency key.

// startService starts a fake client service that refuses streams, and returns its address.
func startService(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			writeProblem(w, 400, "bad-request") // like a release without streams
			return
		}
		handler(w, r)
	})
}

func startServer(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.URL
}

func connect(t *testing.T, addresses ...string) *client.Client {
	t.Helper()
	c, err := client.New(addresses)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	c.StreamAtOnce()
	return c
}

// writeProblem answers with a problem of the given status and kind.
func writeProblem(w http.ResponseWriter, status int, kind string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(client.Problem{Type: "urn:paxos:" + kind, Status: status, Detail: "because " + kind, Hint: "a hint"})
}

// hangUp breaks the connection after the request was read.
func hangUp(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	conn, _, err := http.NewResponseController(w).Hijack()
	if err == nil {
		_ = conn.Close()
	}
}

const sentJSON = `{"slot":"7","position":2,"session":"0123456789abcdef","sequence":"3",` +
	`"key":"k","status":"applied","outcome":"/outcome/k","client":"client1"}`

func TestSendPassesItsOptionsAndReturnsThePosition(t *testing.T) {
	var body, query string
	c := connect(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		body, query = strings.TrimSpace(string(b)), r.Method+" "+r.URL.RequestURI()
		fmt.Fprint(w, sentJSON)
	}))
	got, err := c.Send(t.Context(), "<ação>", client.Key("k"))
	if err != nil || got.Slot != 7 || got.Position != 2 || got.Sequence != 3 || got.Client != "client1" {
		t.Fatalf("Send() = %+v, %v; want the fields of sentJSON", got, err)
	}
	if body != `{"value":"<ação>","key":"k"}` || query != "POST /send" {
		t.Errorf("unexpected request %s with the body %s", query, body)
	}
	if _, err := c.Send(t.Context(), "", client.NoWait()); err != nil {
		t.Fatal(err)
	}
	if body != `{"value":""}` || query != "POST /send?wait=none" {
		t.Errorf("unexpected request %s with the body %s", query, body)
	}
}

func TestRefusalsMapToErrors(t *testing.T) {
	for _, x := range []struct {
		status      int
		kind        string
		write, read error
	}{
		{400, "bad-request", client.ErrBadRequest, client.ErrBadRequest},
		{404, "not-found", client.ErrBadRequest, client.ErrBadRequest},
		{405, "wrong-method", client.ErrBadRequest, client.ErrBadRequest},
		{409, "burnt", client.ErrConflict, client.ErrConflict},
		{409, "session_expired", client.ErrExpired, client.ErrExpired},
		{413, "too-large", client.ErrBadRequest, client.ErrBadRequest},
		{422, "key-reused", client.ErrConflict, client.ErrConflict},
		{500, "internal", client.ErrUnknown, client.ErrUnavailable},
		{503, "not-applied", client.ErrUnavailable, client.ErrUnavailable},
		{504, "unknown", client.ErrUnknown, client.ErrUnavailable},
	} {
		c := connect(t, startService(t,
			func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, x.status, x.kind) }))
		_, err := c.Send(t.Context(), "v")
		var p *client.Problem
		if !errors.Is(err, x.write) || !errors.As(err, &p) || p.Hint != "a hint" || p.Status != x.status {
			t.Errorf("send, %d %s: %v", x.status, x.kind, err)
		}
		if _, err := c.Read(t.Context(), client.Cursor{}, 0); !errors.Is(err, x.read) {
			t.Errorf("read, %d %s: %v", x.status, x.kind, err)
		}
	}
}

func TestProxyRefusalDoesNotProveNotApplied(t *testing.T) {
	c := connect(t, startService(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "try later", http.StatusServiceUnavailable)
	}))
	if _, err := c.Send(t.Context(), "v"); !errors.Is(err, client.ErrUnknown) {
		t.Errorf("a 503 that is not from a service: %v", err)
	}
	garbled := connect(t, startService(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }))
	if _, err := garbled.Send(t.Context(), "v"); !errors.Is(err, client.ErrUnknown) {
		t.Errorf("a garbled answer: %v", err)
	}
}

func TestUnreachableAddressIsSkipped(t *testing.T) {
	overHTTPAndStream(t, testUnreachableAddress)
}

func testUnreachableAddress(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	requests := 0
	c := connect(t, ports.Closed(t),
		service(t, func(w http.ResponseWriter, _ *http.Request) { requests++; fmt.Fprint(w, sentJSON) }))
	for range 2 {
		if _, err := c.Send(t.Context(), "v"); err != nil {
			t.Fatal(err)
		}
	}
	if requests != 2 {
		t.Errorf("the reachable service got %d requests, want 2", requests)
	}
	_, err := connect(t, ports.Closed(t), ports.Closed(t)).Send(t.Context(), "v")
	if !errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknown) {
		t.Errorf("all addresses closed: %v", err)
	}
}

func TestALostAnswerIsUnknownWithoutAKeyAndRepeatedWithOne(t *testing.T) {
	overHTTPAndStream(t, testLostAnswer)
}

func testLostAnswer(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	var requests atomic.Int32
	good := service(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if b, _ := io.ReadAll(r.Body); !strings.Contains(string(b), `"key":"k"`) {
			t.Errorf("the request lacks the idempotency key: %s", b)
		}
		fmt.Fprint(w, sentJSON)
	})
	c := connect(t, service(t, hangUp), good)
	if _, err := c.Send(t.Context(), "v"); !errors.Is(err, client.ErrUnknown) || requests.Load() != 0 {
		t.Errorf("without a key: %v, and the second service got %d requests", err, requests.Load())
	}
	if got, err := c.Send(t.Context(), "v", client.Key("k")); err != nil || got.Slot != 7 || requests.Load() != 1 {
		t.Errorf("with a key: %+v, %v, and the second service got %d requests", got, err, requests.Load())
	}
}

func TestRefusalAfterAnUnknownAttemptStaysUnknown(t *testing.T) {
	overHTTPAndStream(t, testRefusalAfterUnknown)
}

func testRefusalAfterUnknown(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	refusing := service(t, func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, 503, "not-applied") })
	burnt := service(t, func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, 409, "burnt") })
	_, err := connect(t, service(t, hangUp), refusing).Send(t.Context(), "v", client.Key("k"))
	if !errors.Is(err, client.ErrUnknown) {
		t.Errorf("answer lost, then refused: %v, want ErrUnknown", err)
	}
	_, err = connect(t, service(t, hangUp), ports.Closed(t)).Send(t.Context(), "v", client.Key("k"))
	if !errors.Is(err, client.ErrUnknown) {
		t.Errorf("answer lost, then unreachable: %v, want ErrUnknown", err)
	}
	_, err = connect(t, service(t, hangUp), burnt).Send(t.Context(), "v", client.Key("k"))
	if !errors.Is(err, client.ErrConflict) {
		t.Errorf("answer lost, then the key was burnt: %v, want ErrConflict", err)
	}
}

func TestServiceErrorIsRetriedElsewhereButClusterErrorIsNot(t *testing.T) {
	overHTTPAndStream(t, testServiceErrorFailover)
}

func testServiceErrorFailover(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	for kind, wantFailover := range map[string]bool{"stopping": true, "stuck": true, "not-applied": false} {
		requests := 0
		c := connect(t, service(t, func(w http.ResponseWriter, _ *http.Request) { writeProblem(w, 503, kind) }),
			service(t, func(w http.ResponseWriter, _ *http.Request) { requests++; fmt.Fprint(w, sentJSON) }))
		_, err := c.Send(t.Context(), "v")
		if (err == nil) != wantFailover || (requests == 1) != wantFailover {
			t.Errorf("%s: %v, and the second service got %d requests", kind, err, requests)
		}
	}
}

func TestDeadlineIsSentAndRespected(t *testing.T) { overHTTPAndStream(t, testDeadline) }

func testDeadline(t *testing.T, service func(*testing.T, http.HandlerFunc) string) {
	var timeout string
	quick := connect(t, service(t, func(w http.ResponseWriter, r *http.Request) {
		timeout = r.URL.Query().Get("timeout")
		fmt.Fprint(w, sentJSON)
	}))
	if _, err := quick.Send(t.Context(), "v"); err != nil || timeout != "" {
		t.Errorf("without a deadline, timeout %q was sent: %v", timeout, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := quick.Send(ctx, "v"); err != nil {
		t.Error(err)
	}
	end, _ := ctx.Deadline()
	if d, err := time.ParseDuration(timeout); err != nil || d < time.Until(end)-time.Second ||
		d > 4900*time.Millisecond {
		t.Errorf("with a deadline of 5 s, timeout %q was sent", timeout)
	}
	hanging := service(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	short, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := connect(t, hanging).Send(short, "v"); !errors.Is(err, client.ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a service that hangs: %v", err)
	}
	shared, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	defer cancel()
	good := service(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, sentJSON) })
	if _, err := connect(t, hanging, good).Send(shared, "v", client.Key("k")); err != nil {
		t.Errorf("a service that hangs must leave time for the next: %v", err)
	}
}

func TestInvalidTextOrAddressIsRefusedLocally(t *testing.T) {
	c := connect(t, ports.Closed(t))
	if _, err := c.Send(t.Context(), "\xff"); !errors.Is(err, client.ErrBadRequest) {
		t.Error(err)
	}
	for _, bad := range []string{"", "localhost", "localhost:", "ftp://x:1", "http://", "http://x:1/?a=b"} {
		if _, err := client.New([]string{bad}); err == nil {
			t.Errorf("invalid address %q was accepted", bad)
		}
	}
	if _, err := client.New(nil); err == nil {
		t.Error("New accepted an empty list of addresses")
	}
}

func TestOutcomeIsLookedUpByKeyAndBySequence(t *testing.T) {
	var requests []string
	c := connect(t, startService(t, func(w http.ResponseWriter, r *http.Request) {
		requests = append(requests, r.Method+" "+r.URL.EscapedPath())
		fmt.Fprint(w, `{"status":"burnt","slot":"9","position":0}`)
	}))
	calls := []func() (client.Outcome, error){
		func() (client.Outcome, error) { return c.Outcome(t.Context(), "a/b ü?") },
		func() (client.Outcome, error) { return c.Burn(t.Context(), "k") },
		func() (client.Outcome, error) { return c.OutcomeOf(t.Context(), 0xab, 3) },
		func() (client.Outcome, error) { return c.BurnOf(t.Context(), 0xab, 3) },
	}
	for i, call := range calls {
		if o, err := call(); err != nil || o.Status != "burnt" || o.Slot != paxos.Slot(9) {
			t.Errorf("call %d = %+v, %v; want burnt in slot 9", i, o, err)
		}
	}
	want := "GET /outcome/a%2Fb%20%C3%BC%3F, DELETE /outcome/k, GET /outcome/00000000000000ab/3, DELETE /outcome/00000000000000ab/3"
	if got := strings.Join(requests, ", "); got != want {
		t.Errorf("requests =\n%s, want\n%s", got, want)
	}
}

func init() { testutil.SetParallel(16) }
