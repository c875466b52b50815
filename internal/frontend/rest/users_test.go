//go:build full

package rest

import (
	"bufio"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// step is a request of one user, and its expected answer. The answer must not contain lacks.
type step struct {
	login, line, body string
	status            int
	says, lacks       string
}

func (s step) text() string {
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

// take sends the steps' requests to one address, in order, and checks the answers.
func take(t *testing.T, address string, steps ...step) {
	t.Helper()
	for _, s := range steps {
		r := ask(t, address, s.text())
		if s.status == http.StatusUnauthorized && strings.Contains(r.body, "the login has just expired") {
			r = ask(t, address, s.text()) // the service had not heard of the change yet
		}
		if r.status != s.status || !strings.Contains(r.body, s.says) ||
			s.lacks != "" && strings.Contains(r.body+r.head, s.lacks) {
			t.Errorf("%s as %q: %d\n%s\n%s\nwant %d, with %q and without %q",
				s.line, s.login, r.status, r.head, r.body, s.status, s.says, s.lacks)
		}
	}
}

func TestUserLifecycle(t *testing.T) {
	w := newTestCluster(t, "--request-timeout=10s")
	w.raise(t)
	root, reader, writer := client.Basic("root", "secret"), client.Basic("reader", "read"),
		client.Basic("writer", "write")
	key, address := "mine", w.client.address
	take(t, address,
		step{"", "POST /auth/enable", "", 409, "root-needed", ""},
		step{"", "PUT /auth/users/root", `{"password":"secret"}`, 200, "", ""},
		step{"", "PUT /auth/users/root/roles/root", "", 200, "", ""},
		step{"", "PUT /auth/users/reader", `{"password":"read"}`, 200, "", ""},
		step{"", "PUT /auth/users/writer", `{"password":"write"}`, 200, "", ""},
		step{"", "PUT /kv/a/1", "x", 200, "", ""},
		step{root, "POST /auth/login", "", 200, `{"enabled":false}`, ""},
		step{"", "POST /auth/enable", "", 200, "", ""},
		step{"", "GET /kv/a/1", "", 401, "unauthenticated", ""},
		step{"", "PUT /kv/a/1", "y", 401, "unauthenticated", ""},
		step{"", "POST /auth/login", "", 401, "unauthenticated", ""},
		step{root, "GET /kv/a/1", "", 200, "x", ""},
		step{client.Basic("root", "wrong"), "GET /kv/a/1", "", 401, "wrong", ""},
		step{reader, "GET /kv/a/1", "", 403, "permission-denied", ""},
		step{reader, "GET /auth/users", "", 403, "permission-denied", ""},
		step{reader, "GET /auth/users/reader", "", 200, `{"name":"reader","roles":[]}`, ""},
		step{reader, "PUT /auth/users/reader/roles/root", "", 403, "permission-denied", ""},
		// The password is not hashed for a caller who lacks the right.
		step{reader, "PUT /auth/users/eve", `{"password":"x"}`, 403, "permission-denied", `"outcome"`},
		step{root, "PUT /auth/roles/r", "", 200, "", ""},
		step{root, "PUT /auth/roles/w", "", 200, "", ""},
		step{root, "PUT /auth/roles/r/permissions", `{"key":"a/","prefix":true,"access":"read"}`, 200, "", ""},
		step{root, "PUT /auth/roles/w/permissions", `{"key":"a/","prefix":true,"access":"write"}`, 200, "", ""},
		step{root, "PUT /auth/users/reader/roles/r", "", 200, "", ""},
		step{root, "PUT /auth/users/writer/roles/w", "", 200, "", ""},
		step{reader, "GET /kv/a/1", "", 200, "x", ""},
		step{reader, "PUT /kv/a/1", "y", 403, "permission-denied", ""},
		step{writer, "PUT /kv/a/1 Key: " + key, "y", 200, `"revision"`, `"version"`},
		step{writer, "PUT /kv/b", "y", 403, "permission-denied", ""},
		step{writer, "GET /kv/a/1", "", 403, "permission-denied", "y\n"},
		step{writer, "PUT /kv/a/1 If-Match: \"1\"", "z", 403, "permission-denied", `"current"`},
		step{writer, "GET /watch?prefix=a/", "", 403, "permission-denied", ""},
		step{writer, "GET /outcome/" + key, "", 200, "applied", ""},
		step{reader, "GET /outcome/" + key, "", 403, "somebody else", ""},
	)
	take(t, address, step{bearer(t, w.client, reader), "GET /kv/a/1", "", 200, "y", ""},
		step{"Bearer paxos_none", "GET /kv/a/1", "", 401, "unauthenticated", ""})
	watchEnds(t, address, reader, step{root, "DELETE /auth/roles/r/permissions?key=a/&prefix", "", 200, "", ""})
	take(t, address,
		step{root, "DELETE /auth/users/root", "", 409, "root-needed", ""},
		step{root, "PUT /auth/users/reader/password", `{"password":"other"}`, 200, "", ""},
		step{reader, "GET /auth", "", 401, "unauthenticated", ""},
		step{client.Basic("reader", "other"), "GET /auth", "", 200, `"user":"reader"`, ""},
		step{reader, "POST /auth/disable", "", 401, "unauthenticated", ""},
		step{root, "POST /auth/disable", "", 200, "", ""},
		step{"", "GET /kv/a/1", "", 200, "y", ""},
		step{"", "DELETE /auth/roles/r", "", 200, "", ""}, step{"", "DELETE /auth/roles/w", "", 200, "", ""},
		step{"", "DELETE /auth/users/reader", "", 200, "", ""},
		step{"", "DELETE /auth/users/writer", "", 200, "", ""},
		step{"", "DELETE /auth/users/root", "", 200, "", ""},
	)
}

// bearer logs in, and returns the header Authorization with the token.
func bearer(t *testing.T, n *testNode, authorization string) string {
	t.Helper()
	r, b := n.call(t, http.MethodPost, "/auth/login?ttl=1m", nil, "Authorization", authorization)
	var login client.Login
	if err := json.Unmarshal(b, &login); err != nil || r.StatusCode != http.StatusOK || !login.Enabled {
		t.Fatalf("a login: %d %s", r.StatusCode, b)
	}
	return "Bearer " + login.Token
}

// watchEnds checks that an open watch ends when the user's right is revoked.
func watchEnds(t *testing.T, address, login string, revoke step) {
	t.Helper()
	r, err := http.NewRequest(http.MethodGet, "http://"+address+"/watch?prefix=a/", nil)
	testutil.Must(t, err)
	r.Header.Set("Authorization", login)
	watch, err := web.Do(r)
	testutil.Must(t, err)
	defer func() { _ = watch.Body.Close() }()
	if watch.StatusCode != http.StatusOK {
		t.Fatalf("a watch: %s", watch.Status)
	}
	take(t, address, revoke)
	lines := bufio.NewScanner(watch.Body)
	for lines.Scan() { // until it ends; the client's own time to live would be an error
	}
	if err := lines.Err(); err != nil {
		t.Errorf("the watch goes on without the right: %v", err)
	}
}
