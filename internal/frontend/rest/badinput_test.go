//go:build full

package rest

import (
	"bytes"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// badBodies are JSON bodies that every message endpoint refuses. A message endpoint is the route POST /KIND, at which a
// node accepts one kind of Paxos message.
func badBodies(m paxos.Message) map[string]string {
	bad := map[string]string{
		"truncated": "{", "not JSON": "value=x",
		"a list": "[]", "null": "null", "a string": `"x"`, "a number": "1",
		"an unknown field": `{"nonsense":1}`,
		"two objects":      "{}{}", "trailing text": "{} x", "invalid UTF-8": "{\"from\":\"\xff\"}",
		"deep": strings.Repeat(`{"a":`, 20000), "an empty key": `{"":1}`,
		"another kind": `{"message":"directory"}`,
	}
	if m.Kind() != paxos.KindInit {
		bad["nothing"] = ""
		bad["blanks"] = "  \n"
	}
	for field, values := range wrongFields(m) {
		for _, v := range values {
			bad[fmt.Sprintf("%s is %s", field, v)] = fmt.Sprintf(`{%q:%s}`, field, v)
		}
	}
	return bad
}

func TestBadJSONIsRefusedAtEveryMessageEndpoint(t *testing.T) {
	w := newTestCluster(t)
	before, tried := runtime.NumGoroutine(), 0
	for _, n := range w.all() {
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			for name, body := range badBodies(messageOf(kind)) {
				r, b := n.call(t, http.MethodPost, "/"+kind.String(), []byte(body))
				wantProblem(t, fmt.Sprintf("POST /%v with %s", kind, name), r, b, http.StatusBadRequest, `"hint"`)
				tried++
			}
		}
		n.wantHealthy(t)
	}
	testutil.Until(t, "as many goroutines as before", func() bool { return runtime.NumGoroutine() < before+10 })
	t.Logf("%d bad bodies", tried)
}

func TestBadBinaryFormsAreRefusedAtEveryMessageEndpoint(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			good := paxos.AppendEnvelope(nil, paxos.Envelope{To: n.id, Message: messageOf(kind)})
			other := paxos.KindSurvey
			if kind == other {
				other = paxos.KindPrepare
			}
			for name, body := range map[string][]byte{
				"nothing": nil, "garbage": []byte("garbage"), "JSON": []byte("{}"), "a cut message": good[:len(good)-1],
				"a message and more": append(bytes.Clone(good), 0),
				"another version":    append([]byte{99}, good[1:]...),
				"another kind":       paxos.AppendEnvelope(nil, paxos.Envelope{To: n.id, Message: messageOf(other)}),
			} {
				r, b := n.call(t, http.MethodPost, "/"+kind.String(), body, "Content-Type", httpio.BinaryForm)
				wantProblem(t, fmt.Sprintf("POST /%v with %s", kind, name), r, b, http.StatusBadRequest)
			}
		}
		n.wantHealthy(t)
	}
}

func TestMisaddressedMessagesAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		for _, kind := range acceptedKinds[roleOf(n.id)] {
			for _, c := range []struct {
				header   string
				status   int
				wantText []string
			}{
				{`"to":"acceptor9"`, http.StatusMisdirectedRequest,
					[]string{"wrong-node", "this is " + string(n.id) + ", not acceptor9"}},
				{`"cluster":"000102030405060708090a0b0c0d0e0f"`, http.StatusConflict,
					[]string{"wrong-cluster", "000102030405060708090a0b0c0d0e0f"}},
				{`"config":{"number":"1","acceptors":"0000000000000001"}`, http.StatusConflict,
					[]string{"wrong-configuration", "--acceptors"}},
			} {
				switch {
				case kind == paxos.KindPropose: // needs a command before anything else
					c.header += `,"commands":[{"session":"0000000000000001","sequence":"1","body":"AQE="}]`
				case kind == paxos.KindConfigured:
					c.header += `,"configuration":` + forgedConfiguration
				case kind == paxos.KindAccept:
					c.header += `,"ballot":{"number":"0"},"proposals":[{"slot":"1"}]`
				}
				switch kind {
				case paxos.KindInit, paxos.KindInitialised, paxos.KindForm, paxos.KindFormed, paxos.KindEnroll,
					paxos.KindBegin:
					if c.wantText[0] == "wrong-cluster" {
						continue // these messages create the cluster
					}
				}
				r, b := n.call(t, http.MethodPost, "/"+kind.String(), []byte("{"+c.header+"}"))
				wantProblem(t, fmt.Sprintf("POST /%v with %s", kind, c.header), r, b, c.status, c.wantText...)
			}
		}
	}
}

func TestEveryEndpointRefusesUnknownInput(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.all() {
		paths := map[string]bool{}
		for _, route := range n.routes {
			path := samplePath(route.Path)
			paths[path] = true
			if path == "/metrics" || route.Method == http.MethodHead {
				continue
			}
			r, b := n.call(t, route.Method, path+"?nonsense=1", nil)
			wantProblem(t, route.Method+" "+path+"?nonsense=1", r, b, http.StatusBadRequest,
				`unknown parameter \"nonsense\"`)
		}
		for path := range paths {
			r, b := n.call(t, http.MethodPatch, path, nil)
			wantProblem(t, "PATCH "+path, r, b, http.StatusMethodNotAllowed, "does not accept PATCH", "it takes ")
			if r.Header.Get("Allow") == "" {
				t.Errorf("PATCH %s: no Allow header", path)
			}
			if slices.ContainsFunc(n.routes, func(r routes.Route) bool { return r.Matches(r.Method, path+"/") }) {
				continue // with a slash it is another path
			}
			r, b = n.call(t, http.MethodGet, path+"/", nil)
			wantProblem(t, "GET "+path+"/", r, b, http.StatusNotFound, string(n.id)+" has no "+path+"/", "it has ",
				"/health")
		}
		for _, path := range []string{"/", "/nonsense", "/../etc/passwd", "/%00", "/" + strings.Repeat("x", 8000),
			"/HEALTH", "//health"} {
			r, b := n.call(t, http.MethodGet, path, nil)
			wantProblem(t, "GET "+path[:min(len(path), 20)], r, b, http.StatusNotFound)
		}
		n.wantHealthy(t)
	}
}

func TestBodiesOverTheLimitAreRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, c := range []struct {
		n        *testNode
		path     string
		size     int
		wantText string
	}{
		{w.acceptor, "/prepare", httpio.MessageBytes + 1, "the body is larger than 8388608 bytes"},
		{w.proposer, "/propose", httpio.MessageBytes + 1, "the body is larger than"},
		{w.learner, "/learn", httpio.MessageBytes + 1, "the body is larger than"},
		{w.client, "/notify", httpio.MessageBytes + 1, "the body is larger than"},
		{w.client, "/send", 6<<20 + httpio.SmallRequestBytes + 1, "the body is larger than"},
		{w.client, "/kv", 6<<20 + httpio.MessageBytes + 1, "the body is larger than"},
		{w.client, "/gossip", httpio.SmallRequestBytes + 1, "the body is larger than 65536 bytes"},
		{w.acceptor, "/gossip", httpio.SmallRequestBytes + 1, "the body is larger than 65536 bytes"},
	} {
		// The node refuses by the length. A body that is sent all the same could reset the connection.
		r, b := c.n.call(t, http.MethodPost, c.path, bytes.Repeat([]byte(" "), c.size), "Expect", "100-continue")
		wantProblem(t, c.path, r, b, http.StatusRequestEntityTooLarge, c.wantText)
	}
	r, b := w.client.call(t, http.MethodPost, "/send", []byte(`{"value":"`+strings.Repeat("x", 1<<20+1)+`"}`))
	wantProblem(t, "a value over the limit", r, b, http.StatusRequestEntityTooLarge, "1048577 bytes, at most 1048576")
	long, err := http.NewRequest(http.MethodGet, "http://"+w.client.address+"/health", nil)
	testutil.Must(t, err)
	long.Header.Set("X-Long", strings.Repeat("x", 2*httpio.SmallRequestBytes))
	// The server may close the connection before the whole header is sent.
	if r, err := httpClient.Do(long); err == nil {
		testutil.Must(t, r.Body.Close())
		if r.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("a header over the limit got status %d, want 431", r.StatusCode)
		}
	}
	for _, n := range w.all() {
		n.wantHealthy(t)
	}
}
