package consul

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
)

// A Consul session can be bound to health checks, and ends when one of them fails. n.register("a") registers an
// instance with the TTL check "service:a". n.expect(status, text, method, path, body) sends a request, and checks its
// status and a part of the answer.

var asRoot = store.Caller{Identity: kv.Identity{User: kv.Root}}

// runCatalog runs the catalog as another client service would, until the test ends. It watches a copy of the catalog,
// runs the probes, and ends the sessions whose checks have failed.
func (n *testNode) runCatalog() {
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { catalog.New(n.Catalog.Options).Run(ctx) })
	n.t.Cleanup(func() { cancel(); running.Wait() })
}

// lockWith creates a session from a request body, and acquires a key with it.
func (n *testNode) lockWith(key, body string, header ...string) (id string) {
	n.t.Helper()
	_, createBody := n.call("PUT", "/v1/session/create", body, header...)
	if _, err := fmt.Sscanf(createBody, `{"ID":%q}`, &id); err != nil {
		n.t.Fatal(createBody)
	}
	n.expect(200, "true", "PUT", "/v1/kv/"+key+"?acquire="+id, "", header...)
	return id
}

// expireChecks ends the lease of every check result, as if its TTL had passed.
func (n *testNode) expireChecks() {
	found, err := n.Store.DoWithRetries(n.t.Context(), asRoot,
		kv.Flat{Txn: kv.Txn{Then: []kv.Op{rangeOp(catalog.Span(""))}}})
	n.must(err)
	for _, k := range found.Responses[0].KVs {
		if k.Lease != 0 {
			_, err := n.Store.DoWithRetries(n.t.Context(), asRoot, kv.Revoke{ID: k.Lease})
			n.must(err)
		}
	}
}

const (
	externalChecks = `{"Node":"ext","Address":"10.0.0.9","Service":{"Service":"db"},"Checks":[` +
		`{"CheckID":"host","Status":%q},{"CheckID":"sql","ServiceID":"db","Status":%q}]}`
	onServiceCheck = `{"Checks":["serfHealth","service:a"],"LockDelay":0}`
)

func TestSessionEndsWithTheWriteThatFailsItsCheck(t *testing.T) {
	const onHost, onSQL = `{"Node":"ext","NodeChecks":["host"]}`, `{"Node":"EXT","ServiceChecks":[{"ID":"sql"}]}`
	for _, c := range []struct{ session, path, body string }{
		{onServiceCheck, "agent/check/fail/service:a", ""},
		{onServiceCheck, "agent/check/update/service:a", `{"Status":"critical"}`},
		{onServiceCheck, "agent/check/deregister/service:a", ""},
		{onServiceCheck, "agent/service/deregister/a", ""},
		{onServiceCheck, "agent/service/register?replace-existing-checks=true", `{"Name":"web","ID":"a"}`},
		{onHost, "catalog/register", fmt.Sprintf(externalChecks, "critical", "passing")},
		{onHost, "catalog/deregister", `{"Node":"ext","CheckID":"host"}`},
		{onHost, "catalog/deregister", `{"Node":"ext"}`},
		{onSQL, "catalog/register", fmt.Sprintf(externalChecks, "passing", "critical")},
		{onSQL, "catalog/deregister", `{"Node":"ext","ServiceID":"db"}`},
	} {
		n := newNode(t)
		n.register("a")
		n.register("a/b")
		n.expect(200, "", "PUT", "/v1/catalog/register", fmt.Sprintf(externalChecks, "passing", "passing"))
		id, other := n.lockWith("k", c.session), n.lockWith("other", `{"Checks":["service:a/b","service:a/b"]}`)

		n.register("a", "new-tag")
		n.expect(200, "", "PUT", "/v1/agent/check/warn/service:a", "")
		n.expect(200, "", "PUT", "/v1/agent/service/maintenance/a?enable=true", "")
		n.expect(200, "", "PUT", "/v1/catalog/register", fmt.Sprintf(externalChecks, "warning", "warning"))
		n.expect(200, id, "PUT", "/v1/session/renew/"+id, "")

		n.expect(200, "", "PUT", "/v1/"+c.path, c.body)
		n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "")
		if n.get("k").Session != "" || n.get("other").Session != other {
			t.Errorf("%v: got %+v and %+v, want only the first lock released", c, n.get("k"), n.get("other"))
		}
	}
}

func TestSessionWithAMissingOrCriticalCheckIsRefused(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.expect(500, "Missing check 'service:a'", "PUT", "/v1/session/create", `{"Node":"x","Checks":["service:a"]}`)
	n.expect(200, "", "PUT", "/v1/agent/check/fail/service:a", "")
	for _, form := range []string{`{"checks":[%q]}`, `{"NodeChecks":[%q]}`, `{"ServiceChecks":[{"ID":%q}]}`} {
		n.expect(500, "Missing check 'b' registration", "PUT", "/v1/session/create", fmt.Sprintf(form, "b"))
		n.expect(500, "'service:a' is in critical state", "PUT", "/v1/session/create", fmt.Sprintf(form, "service:a"))
	}
	n.expect(200, "[]", "GET", "/v1/session/list", "")
}

func TestSessionEndsAfterItsCheckHasExpired(t *testing.T) {
	t.Parallel()
	for name, expire := range map[string]func(*testNode){
		"while a client service watches": func(n *testNode) {
			n.runCatalog()
			n.waitUntil("the copy is watched", func() bool { return n.Store.Watching() > 0 })
			n.expireChecks()
		},
		"and recovered unseen": func(n *testNode) {
			n.expireChecks()
			n.expect(200, "", "PUT", "/v1/agent/check/pass/service:a", "")
			n.runCatalog()
		},
		"and the catalog is empty": func(n *testNode) {
			n.write(deleteOp(catalog.Span("")), deleteOp(kv.Public.Span(kv.Prefix("catalog/ip-"))))
			n.runCatalog()
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.register("a")
			n.lockWith("k", `{"Checks":["service:a"],"Behavior":"delete"}`)
			expire(n)
			n.waitUntil("the key is deleted", func() bool { return n.get("k") == nil })
		})
	}
}

func TestSessionEndsWhenItsProbeFails(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	status.Store(200)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	n := newNode(t)
	n.Settings.Catalog.Networks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	n.must(n.client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "a",
		Check: &api.AgentServiceCheck{HTTP: server.URL, Interval: "1s", Status: "passing"}}))
	n.lockWith("k", onServiceCheck)
	status.Store(500)
	n.runCatalog()
	n.waitUntil("the lock is free", func() bool { return n.get("k").Session == "" })
}

func TestSessionEndedByACheckKeepsItsLockDelay(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.register("a")
	n.lockWith("k", `{"Checks":["service:a"],"LockDelay":"500ms"}`)
	next := &api.KVPair{Key: "k", Session: n.createSession(api.SessionEntry{})}
	n.expect(200, "", "PUT", "/v1/agent/check/fail/service:a", "")
	n.wantFalse(n.kv.Acquire(next, nil))
	begun := time.Now()
	n.runCatalog() // the client service that ended the session is gone
	n.waitUntil("the next session gets the lock", func() bool {
		got, _, err := n.kv.Acquire(next, nil)
		return got && err == nil
	})
	if took, left := time.Since(begun), n.countAnnotations(kv.Public); took < 500*time.Millisecond || left != 3 {
		t.Errorf("lock free after %v with %d annotations left; want 500ms, and two index keys and a session",
			took, left)
	}
}

func TestSessionOfAnotherUserEndsWithItsCheck(t *testing.T) {
	n := newNode(t)
	n.register("a")
	n.submit(kv.AddRole{Name: "services"})
	n.submit(kv.GrantPermission{Role: "services",
		Permission: kv.Permission{Span: kv.Prefix(catalog.Prefix), Access: kv.MayReadWrite}})
	authHeader := n.enableUsers()
	for _, user := range []string{"ann", "bob"} {
		_, err := n.Store.DoWithRetries(t.Context(), asRoot, kv.GrantRole{User: user, Role: "services"})
		n.must(err)
	}
	n.expect(400, "--catalog-user", "PUT", "/v1/session/create", onServiceCheck, authHeader("ann")...)
	n.Catalog.User = store.Credentials{Certificate: "bob"}
	n.expect(403, "Permission denied", "PUT", "/v1/session/create", onServiceCheck, authHeader("reader")...)
	id := n.lockWith("app/x", onServiceCheck, authHeader("ann")...)
	n.expect(200, id, "PUT", "/v1/session/renew/"+id, "", authHeader("ann")...)
	n.expect(200, "", "PUT", "/v1/agent/check/fail/service:a", "", authHeader("bob")...)
	n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "", authHeader("ann")...)

	// The catalog's user learns of a new session by its watch, and finds the session's check expired.
	n.expect(200, "", "PUT", "/v1/agent/check/pass/service:a", "", authHeader("bob")...)
	n.runCatalog()
	n.waitUntil("the copy is watched", func() bool { return n.Store.Watching() > 1 })
	id = n.lockWith("app/x", onServiceCheck, authHeader("ann")...)
	n.expireChecks()
	n.waitUntil("the lock is free", func() bool {
		_, entry := n.call("GET", "/v1/kv/app/x", "", authHeader("ann")...)
		return !strings.Contains(entry, id)
	})
}

func TestSessionOutlivesAServiceCheckWithTheIDOfItsNodeCheck(t *testing.T) {
	n := newNode(t)
	n.expect(200, "", "PUT", "/v1/catalog/register", fmt.Sprintf(externalChecks, "passing", "passing"))
	id := n.lockWith("app/x", `{"Node":"ext","NodeChecks":["host"]}`)
	for _, status := range []string{"passing", "critical"} {
		n.expect(200, "", "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.0.0.9","SkipNodeUpdate":true,`+
			`"Service":{"Service":"mine"},"Checks":[{"CheckID":"host","ServiceID":"mine","Status":"`+status+`"}]}`)
	}
	n.expect(200, "", "PUT", "/v1/session/renew/"+id, "")
}
