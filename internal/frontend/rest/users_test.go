//go:build full

package rest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// requestStep is a request of one user, with the expected status, and text that the answer must and must not contain.
type requestStep struct {
	login, line, body  string
	status             int
	contains, excludes string
}

// text returns the raw request. The request line may end in " If-Match: TAG" or " Key: IDEMPOTENCY-KEY", which become
// headers.
func (s requestStep) text() string {
	headers := []string{"Content-Type: application/json"}
	if s.login != "" {
		headers = append(headers, "Authorization: "+s.login)
	}
	if line, condition, has := strings.Cut(s.line, " If-Match: "); has {
		s.line, headers = line, append(headers, "If-Match: "+condition)
	}
	if line, key, has := strings.Cut(s.line, " Key: "); has {
		s.line, headers = line, append(headers, "Idempotency-Key: "+key)
	}
	return requestText(s.line, s.body, append(headers, "Connection: close")...)
}

// runSteps sends the steps' requests to one address, in order, and checks the answers.
func runSteps(t *testing.T, address string, steps ...requestStep) {
	t.Helper()
	for _, s := range steps {
		r := sendRaw(t, address, s.text())
		if s.status == http.StatusUnauthorized && strings.Contains(r.body, "the login has just expired") {
			r = sendRaw(t, address, s.text()) // the client service had not learned of the change yet
		}
		if r.status != s.status || !strings.Contains(r.body, s.contains) ||
			s.excludes != "" && strings.Contains(r.body+r.head, s.excludes) {
			t.Errorf("%s as %q: %d\n%s\n%s\nwant %d, with %q and without %q",
				s.line, s.login, r.status, r.head, r.body, s.status, s.contains, s.excludes)
		}
	}
}

func TestUserLifecycle(t *testing.T) {
	w := newTestCluster(t, "--request-timeout=10s")
	for version := paxos.FirstVersion + 1; version <= paxos.Reads; version++ {
		w.raiseVersionTo(t, version)
	}
	root, reader, writer := client.Basic("root", "secret"), client.Basic("reader", "read"),
		client.Basic("writer", "write")
	key, address := "mine", w.client.address
	runSteps(t, address,
		requestStep{"", "POST /auth/enable", "", 409, "root-needed", ""},
		requestStep{"", "PUT /auth/users/root", `{"password":"secret"}`, 200, "", ""},
		requestStep{"", "PUT /auth/users/root/roles/root", "", 200, "", ""},
		requestStep{"", "PUT /auth/users/reader", `{"password":"read"}`, 200, "", ""},
		requestStep{"", "PUT /auth/users/writer", `{"password":"write"}`, 200, "", ""},
		requestStep{"", "PUT /kv/a/1", "x", 200, "", ""},
		requestStep{root, "POST /auth/login", "", 200, `{"enabled":false}`, ""},
		requestStep{"", "POST /auth/enable", "", 200, "", ""},
		requestStep{"", "GET /kv/a/1", "", 401, "unauthenticated", ""},
		requestStep{"", "POST /auth/login", "", 401, "unauthenticated", ""},
		requestStep{root, "GET /kv/a/1", "", 200, "x", ""},
		requestStep{client.Basic("root", "wrong"), "GET /kv/a/1", "", 401, "wrong", ""},
		requestStep{reader, "GET /kv/a/1", "", 403, "permission-denied", ""},
		requestStep{reader, "GET /auth/users", "", 403, "permission-denied", ""},
		requestStep{reader, "GET /auth/users/reader", "", 200, `{"name":"reader","roles":[]}`, ""},
		requestStep{reader, "PUT /auth/users/reader/roles/root", "", 403, "permission-denied", ""},
		// The password is not hashed for a caller who lacks the right.
		requestStep{reader, "PUT /auth/users/eve", `{"password":"x"}`, 403, "permission-denied", `"outcome"`},
		requestStep{root, "PUT /auth/roles/r", "", 200, "", ""},
		requestStep{root, "PUT /auth/roles/w", "", 200, "", ""},
		requestStep{root, "PUT /auth/roles/r/permissions", `{"key":"a/","prefix":true,"access":"read"}`, 200, "", ""},
		requestStep{root, "PUT /auth/roles/w/permissions", `{"key":"a/","prefix":true,"access":"write"}`, 200, "", ""},
		requestStep{root, "PUT /auth/users/reader/roles/r", "", 200, "", ""},
		requestStep{root, "PUT /auth/users/writer/roles/w", "", 200, "", ""},
		requestStep{reader, "GET /kv/a/1", "", 200, "x", ""},
		requestStep{writer, "PUT /kv/a/1 Key: " + key, "y", 200, `"revision"`, `"version"`},
		requestStep{writer, "PUT /kv/a/1 If-Match: \"1\"", "z", 403, "permission-denied", `"current"`},
		requestStep{writer, "GET /outcome/" + key, "", 200, "applied", ""},
		requestStep{reader, "GET /outcome/" + key, "", 200, "not-seen", ""}, // each user has their own keys
	)
	runSteps(t, address, requestStep{loginForToken(t, w.client, reader), "GET /kv/a/1", "", 200, "y", ""},
		requestStep{"Bearer paxos_none", "GET /kv/a/1", "", 401, "unauthenticated", ""})
	runSteps(t, address,
		requestStep{root, "POST /lease", `{"ttl":"1h","lease":"00000000000000aa"}`, 200, "", ""},
		requestStep{root, "PUT /kv/b1?lease=00000000000000aa", "x", 200, "", ""},
		requestStep{reader, "GET /lease/00000000000000aa", "", 200, `"keys_hidden":true`, `b1"`},
		requestStep{root, "DELETE /auth/roles/r/permissions?key=a/&prefix", "", 200, "", ""},
		requestStep{reader, "GET /kv/a/1", "", 403, "permission-denied", ""},
		requestStep{root, "DELETE /auth/users/root", "", 409, "root-needed", ""},
		requestStep{root, "PUT /auth/users/reader/password", `{"password":"other"}`, 200, "", ""},
		requestStep{reader, "GET /auth", "", 401, "unauthenticated", ""},
		requestStep{client.Basic("reader", "other"), "GET /auth", "", 200, `"user":"reader"`, ""},
		requestStep{reader, "POST /auth/disable", "", 401, "unauthenticated", ""},
		requestStep{root, "POST /auth/disable", "", 200, "", ""},
		requestStep{"", "GET /kv/a/1", "", 200, "y", ""},
		requestStep{"", "DELETE /auth/roles/r", "", 200, "", ""},
		requestStep{"", "DELETE /auth/roles/w", "", 200, "", ""},
		requestStep{"", "DELETE /auth/users/reader", "", 200, "", ""},
		requestStep{"", "DELETE /auth/users/writer", "", 200, "", ""},
		requestStep{"", "DELETE /auth/users/root", "", 200, "", ""},
	)
}

// loginForToken logs in, and returns the header Authorization with the token.
func loginForToken(t *testing.T, n *testNode, authorization string) string {
	t.Helper()
	r, b := n.call(t, http.MethodPost, "/auth/login?ttl=1m", nil, "Authorization", authorization)
	var login client.Login
	if err := json.Unmarshal(b, &login); err != nil || r.StatusCode != http.StatusOK || !login.Enabled {
		t.Fatalf("a login: %d %s", r.StatusCode, b)
	}
	return "Bearer " + login.Token
}
