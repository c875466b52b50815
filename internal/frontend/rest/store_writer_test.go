package rest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/logging"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// newTestWriter makes a Server over a store in memory.
func newTestWriter(t testing.TB) *storeWriter {
	t.Helper()
	s, _ := storetest.New(t)
	log, err := logging.New(io.Discard, "error", "json", "client1")
	testutil.Must(t, err)
	base := &httpio.Endpoint{Node: s.Node, Log: log, PartTimeout: httpio.PartTimeout}
	return newStoreWriter(&storeio.Endpoint{Endpoint: base, Node: s.Shared, Logins: s.Logins}, s)
}

type testResponse struct {
	status int
	header http.Header
	body   string
}

// doRequest sends an HTTP request. headers alternates between names and values.
func (s *storeWriter) doRequest(method, path, body string, headers ...string) testResponse {
	engine := httpio.NewEngine()
	for route, h := range map[string]httpio.Handler{
		"POST /kv": s.postMany, "POST /kv/*key": s.postKV, "PUT /kv/*key": s.putKV, "DELETE /kv/*key": s.deleteKV,
		"POST /send": s.postSend, "POST /txn": s.postTxn,
	} {
		method, path, _ := strings.Cut(route, " ")
		engine.Handle(method, path, httpio.Handle(h))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "" // count as the same caller as fillWindow
		engine.ServeHTTP(w, r)
	}))
	defer server.Close()
	r, err := http.NewRequest(method, server.URL+path, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := server.Client().Do(r)
	if err != nil {
		return testResponse{body: err.Error()}
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		return testResponse{body: err.Error()}
	}
	return testResponse{response.StatusCode, response.Header, string(b)}
}

// blockLoop blocks the loop until release is called.
func (s *storeWriter) blockLoop(t testing.TB) (release func()) {
	t.Helper()
	held, free := make(chan struct{}), make(chan struct{})
	go func() { _ = s.Loop.Inspect(t.Context(), func() { close(held); <-free }) }()
	<-held
	return sync.OnceFunc(func() { close(free) })
}

// fillWindow fills the store's window of commands in flight, so that only remaining more small commands are admitted.
// The loop must be blocked, so that none of them finishes.
func (s *storeWriter) fillWindow(t testing.TB, remaining int) {
	t.Helper()
	request, err := s.store.Check(store.Call{}, kv.Append("x"))
	testutil.Must(t, err)
	for s.store.Window().Status().Held == 0 { // the first commands bypass the window
		s.store.Start(t.Context(), &store.Pending{Request: request}, store.Call{Timeout: time.Minute}, func() {})
	}
	status := s.store.Window().Status()
	(&budget.Hold{Account: s.store.Window()}).Force(status.Size - int64(1+remaining)*status.Held)
}

func TestWriteIsRefusedWithinItsTimeoutWhenWindowIsFull(t *testing.T) {
	s := newTestWriter(t)
	release := s.blockLoop(t)
	defer release()
	s.fillWindow(t, 0)
	for request, body := range map[string]string{"PUT /kv/a": "1", "POST /send": `{"value":"x"}`,
		"POST /txn": `{"then":[{"put":{"key":"a","value":"1"}}]}`, "DELETE /kv/a": ""} {
		begun := time.Now()
		method, path, _ := strings.Cut(request, " ")
		got := s.doRequest(method, path+"?timeout=20ms", body)
		if got.status != http.StatusServiceUnavailable || got.header.Get("Retry-After") != "1" ||
			time.Since(begun) > time.Second || !strings.Contains(got.body, `"urn:paxos:not-applied"`) ||
			!strings.Contains(got.body, "too many commands are waiting") {
			t.Errorf("%s after %v = %+v, want a prompt 503", request, time.Since(begun), got)
		}
	}
}

// In a list, only the commands that do not fit into the window are refused.
func TestCommandsOfAListAreRefusedOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestWriter(t)
		release := s.blockLoop(t)
		defer release()
		s.fillWindow(t, 2)
		time.AfterFunc(600*time.Millisecond, release) // by then the last command has given up waiting for room
		recorder := httptest.NewRecorder()
		c := gin.CreateTestContextOnly(recorder, httpio.NewEngine())
		c.Request = httptest.NewRequest(http.MethodPost, "/kv", nil)
		list := []byte(`{"commands":[{"value":"a"},{"value":"b"},{"value":"c"}]}`)
		testutil.Must(t, s.postList(c, list, store.Call{Timeout: time.Second}))
		if body := recorder.Body.String(); recorder.Code != http.StatusOK || strings.Count(body, `"sent"`) != 2 ||
			!strings.Contains(body, `,{"problem":{"type":"urn:paxos:not-applied"`) {
			t.Errorf("answer = %d %s, want two commands applied and the third refused", recorder.Code, body)
		}
	})
}

// curl -d sends a POST unless it has -X PUT.
func TestPostOfAPlainValueSuggestsPut(t *testing.T) {
	s := newTestWriter(t)
	for _, value := range []string{"new", "5", `"text"`, "", `{"color":"red"}`} {
		got := s.doRequest(http.MethodPost, "/kv/greeting", value, "Content-Type", "application/x-www-form-urlencoded")
		if got.status != http.StatusBadRequest ||
			!strings.Contains(got.body, "to set the key to the body, use PUT (curl -X PUT)") {
			t.Errorf("POST of %q = %+v, want 400 with a hint to use PUT", value, got)
		}
	}
}
