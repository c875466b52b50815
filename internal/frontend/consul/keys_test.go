package consul

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"golang.org/x/crypto/bcrypt"

	"paxos/internal/frontend/edge"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// A testNode is a client service with Consul's API and an in-memory store, and n.kv is Consul's own client.
// n.expect(status, text, method, path, body) sends a request, and checks its status and that the answer contains the
// text. n.submit and n.write change the store directly, as another API would. Flags are kept in kv.Lasting annotations.

func TestAnswersMatchConsulsFormat(t *testing.T) {
	n := newNode(t)
	n.put("config/db/host", "localhost")
	n.put("config/empty", "")
	n.put("page", "<script>")
	for _, c := range []struct {
		path        string
		status      int
		index, body string
	}{
		{"config/db/host", 200, "2",
			`[{"LockIndex":0,"Key":"config/db/host","Flags":0,"Value":"bG9jYWxob3N0",` +
				`"CreateIndex":2,"ModifyIndex":2}]`},
		{"config/empty?stale&dc=dc1&token=b&pretty", 200, "3",
			`[{"LockIndex":0,"Key":"config/empty","Flags":0,"Value":null,"CreateIndex":3,"ModifyIndex":3}]`},
		{"page?raw&consistent", 200, "4", "<script>"},
		{"config", 404, "4", ""},
		{"none?recurse", 404, "4", ""},
		{"none?keys", 404, "4", ""},
		{"?keys", 200, "4", `["config/db/host","config/empty","page"]`},
		{"?keys&separator=/", 200, "4", `["config/","page"]`},
		{"config/?keys&seperator=/", 200, "4", `["config/db/","config/empty"]`},
	} {
		response, body := n.call("GET", "/v1/kv/"+c.path, "")
		h := response.Header
		if response.StatusCode != c.status || body != c.body || h.Get("X-Consul-Index") != c.index ||
			h.Get("X-Consul-KnownLeader") != "true" ||
			(h.Get("X-Consul-LastContact") != "0") != strings.Contains(c.path, "stale") ||
			h.Get("X-Content-Type-Options") != "nosniff" || strings.Contains(h.Get("Content-Type"), "html") {
			t.Errorf("%s: got %d %v %s", c.path, response.StatusCode, h, body)
		}
	}
	n.expect(200, `"127.0.0.1:3001"`, "GET", "/v1/status/leader", "")
	n.expect(200, `["127.0.0.1:3001"]`, "GET", "/v1/status/peers", "")
	n.CurrentStatus.Store(&edge.Status{}) // no leader and no proposers
	n.expect(200, `""`, "GET", "/v1/status/leader", "")
	n.expect(200, `[]`, "GET", "/v1/status/peers", "")
}

func TestCheckAndSet(t *testing.T) {
	n := newNode(t)
	n.wantFalse(n.kv.CAS(&api.KVPair{Key: "k", ModifyIndex: 1}, nil))
	n.wantTrue(n.kv.CAS(&api.KVPair{Key: "k", Value: []byte("v"), Flags: 1<<64 - 1}, nil))
	n.wantFalse(n.kv.CAS(&api.KVPair{Key: "k"}, nil))
	first := n.get("k")
	n.wantTrue(n.kv.CAS(first, nil))
	if again := n.get("k"); again.ModifyIndex != first.ModifyIndex || again.Flags != 1<<64-1 {
		t.Errorf("after writing the same value: got %+v, was %+v", again, first)
	}
	n.put("k", "v")
	plain := n.get("k")
	if plain.ModifyIndex <= first.ModifyIndex || plain.Flags != 0 || n.countAnnotations(kv.Lasting) > 0 {
		t.Errorf("after a put without flags: got %+v, was %+v", plain, first)
	}
	n.wantFalse(n.kv.CAS(first, nil))
	n.wantFalse(n.kv.DeleteCAS(first, nil))
	n.wantTrue(n.kv.DeleteCAS(n.get("k"), nil))
	n.wantTrue(n.kv.DeleteCAS(first, nil))
	if left := n.get("k"); left != nil {
		t.Errorf("key after the delete = %+v, want none", left)
	}
}

func TestCountersLoseNoIncrement(t *testing.T) {
	n := newNode(t)
	n.put("count", "0")
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for left := 25; left > 0; {
				pair, _, err := n.kv.Get("count", nil)
				done := false
				if err == nil {
					count, _ := strconv.Atoi(string(pair.Value))
					pair.Value = []byte(strconv.Itoa(count + 1))
					done, _, err = n.kv.CAS(pair, nil)
				}
				if err != nil {
					t.Error(err)
					return
				} else if done {
					left--
				}
			}
		})
	}
	callers.Wait()
	if got := string(n.get("count").Value); got != "200" {
		t.Errorf("count = %s, want 200", got)
	}
}

func TestKeysAreSharedWithTheOtherAPIs(t *testing.T) {
	n := newNode(t)
	n.submit(kv.Acquire{Name: "own", TTL: 60_000})
	names := []string{"a//b/../ç ?", "elections/x", "locks/x", "locks0", "values/x"}
	for _, name := range names {
		n.write(kv.Op{Put: &kv.Put{Key: kv.FlatKey(name), Value: "theirs"}})
		if pair := n.get(name); pair == nil || pair.Key != name || string(pair.Value) != "theirs" {
			t.Errorf("Get(%s) = %+v, want the value that the other API wrote", name, pair)
		}
		_, err := n.kv.Put(&api.KVPair{Key: name, Value: []byte("ours"), Flags: 7}, nil)
		n.must(err)
		if got := onlyKey(n.write(rangeOp(keySpan(name))).Responses[0]); got.Value != "ours" {
			t.Errorf("%s is stored as %+v, want the value that Consul's API wrote", name, got)
		}
	}
	id := n.createSession(api.SessionEntry{})
	if got, _, err := n.kv.Keys("", "", nil); err != nil || !slices.Equal(got, names) {
		t.Errorf("Keys = %q, %v; want %q", got, err, names)
	}
	n.expect(200, "true", "DELETE", "/v1/kv/locks?recurse=false", "")
	n.expect(200, `"Key":"locks/x","Flags":7`, "GET", "/v1/kv/locks/?recurse", "")
	n.expect(200, "true", "DELETE", "/v1/kv/?recurse", "")
	n.expect(200, "[]", "GET", "/v1/kv/?keys", "")
	n.expect(200, id, "GET", "/v1/session/list", "")
	own := n.submit(kv.Txn{Then: []kv.Op{rangeOp(kv.Locks.Span("own"))}}).Responses[0].Count
	if own != 1 || n.countAnnotations(kv.Lasting) != 0 {
		t.Errorf("%d of the store's own locks and %d annotations are left, want 1 and 0",
			own, n.countAnnotations(kv.Lasting))
	}
}

func TestAPutKeepsTheLeaseOfAnotherAPI(t *testing.T) {
	n := newNode(t)
	lease := n.submit(kv.Grant{TTL: 60_000}).Lease.ID
	n.write(kv.Op{Put: &kv.Put{Key: "k", Lease: lease}})
	n.expect(200, "true", "PUT", "/v1/kv/k?flags=3", "v")
	n.submit(kv.Revoke{ID: lease})
	n.expect(404, "", "GET", "/v1/kv/k", "")
	n.write(kv.Op{Put: &kv.Put{Key: "k"}})
	n.expect(200, `"Flags":0`, "GET", "/v1/kv/k", "")
}

func TestBlockingReadsWakeOnChanges(t *testing.T) {
	n := newNode(t)
	var pair *api.KVPair
	var pairs api.KVPairs
	get := func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
		pair, meta, err = n.kv.Get("a/k", o)
		return meta, err
	}
	list := func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
		pairs, meta, err = n.kv.List("a/", o)
		return meta, err
	}
	wait := n.startBlockingRead(get, 1)
	n.put("a/other", "v")
	n.put("a/k", "1")
	index := wait()
	if pair == nil || pair.ModifyIndex != index {
		t.Fatalf("after the key was made: %+v at %d", pair, index)
	}
	n.put("b", "1")
	n.put("b", "2")
	n.submit(kv.Compact{Revision: n.Store.Revision()})
	wait = n.startBlockingRead(get, index)
	n.put("a/k", "2")
	if index = wait(); string(pair.Value) != "2" {
		t.Fatalf("with a compacted index: %+v", pair)
	}
	wait = n.startBlockingRead(list, index)
	n.put("b", "3")
	n.expect(200, "true", "DELETE", "/v1/kv/a/k", "")
	if after := wait(); after <= index || len(pairs) != 1 {
		t.Fatalf("after a delete: %d keys at %d", len(pairs), after)
	}
	for _, old := range []uint64{index, 2} { // the delete is in the history; the history is compacted
		n.expect(200, "a/other", "GET", fmt.Sprint("/v1/kv/a/?recurse&index=", old), "")
		n.expect(404, "", "GET", fmt.Sprint("/v1/kv/a/k?index=", old), "")
	}
}

func TestBlockingReadsEndAtTimeoutOrShutdown(t *testing.T) {
	n := newNode(t)
	n.put("a/k", "v")
	n.put("b", "v")
	for path, index := range map[string]string{
		"a/k?index=2":                           "2",
		"a/?recurse&index=2":                    "2",
		"a/?keys&index=2":                       "2",
		"none?index=3":                          "3",
		"a/k?index=999":                         "2",
		"a/?recurse&index=18446744073709551615": "3",
	} {
		begun := time.Now()
		response, _ := n.call("GET", "/v1/kv/"+path+"&wait=50ms", "")
		if got := response.Header.Get("X-Consul-Index"); got != index || time.Since(begun) < 50*time.Millisecond {
			t.Errorf("%s: index %s after %v, want %s after at least 50ms", path, got, time.Since(begun), index)
		}
	}
	wait := n.startBlockingRead(func(o *api.QueryOptions) (*api.QueryMeta, error) {
		_, meta, err := n.kv.Get("a/k", o)
		return meta, err
	}, 2)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	n.server.Shutdown(ctx)
	if index := wait(); index != 2 || n.Store.Watching() != 0 {
		t.Errorf("after Shutdown: index %d and %d watchers, want 2 and 0", index, n.Store.Watching())
	}
}

func TestBadInputIsRefusedAndChangesNothing(t *testing.T) {
	n := newNode(t)
	for _, c := range []struct {
		status                   int
		text, method, path, body string
	}{
		{400, "Missing key name", "GET", "kv/", ""},
		{400, "Missing key name", "PUT", "kv/?recurse", ""},
		{400, "Missing key name", "DELETE", "kv", ""},
		{400, "Invalid index", "GET", "kv/k?index=-1", ""},
		{400, "Invalid wait time", "GET", "kv/k?wait=5", ""},
		{400, "consistent or stale", "GET", "kv/k?stale&consistent", ""},
		{400, "Conflicting flags", "PUT", "kv/k?cas=0&acquire=x", ""},
		{400, "Conflicting flags", "DELETE", "kv/k?cas=0&recurse", ""},
		{400, "Invalid cas", "PUT", "kv/k?cas=", ""},
		{400, "Invalid flags", "PUT", "kv/k?flags=x", ""},
		{400, "Invalid query", "PUT", "kv/k?cas=1;flags=2", ""},
		{400, "Missing session", "PUT", "kv/k?acquire=", ""},
		{500, "invalid session", "PUT", "kv/k?acquire=x", ""},
		{500, "invalid session", "PUT", "kv/k?acquire=" + newSessionID(), ""},
		{413, "524288", "PUT", "kv/k", strings.Repeat("v", maxValueBytes+1)},
		{413, "4080", "PUT", "kv/" + strings.Repeat("k", 4081), ""},
		{405, "GET, PUT, DELETE", "POST", "kv/k", "v"},
		{404, "but not this one", "GET", "event/list", ""},
		{400, "Failed to parse", "PUT", "txn", "{}"},
		{400, "Failed to parse", "PUT", "txn", `[{"KV":{"Verb":"set","Key":"k","Value":"no base64"}}]`},
		{400, "not a KV operation", "PUT", "txn", `[{"Node":{"Verb":"get"}}]`},
		{400, "not a KV operation", "PUT", "txn", `[null]`},
		{400, "operation 1: unknown KV verb", "PUT", "txn", `[{"KV":{"Verb":"set","Key":"k"}},{"KV":{"Verb":"x"}}]`},
		{413, "too many operations", "PUT", "txn", "[" + strings.Repeat("{},", 128) + "{}]"},
		{413, "Value too large", "PUT", "txn",
			`[{"KV":{"Verb":"set","Key":"k","Value":"` + strings.Repeat("AAAA", maxValueBytes/3+1) + `"}}]`},
		{400, "Invalid Session TTL", "PUT", "session/create", `{"TTL":"1ms"}`},
		{400, "Invalid Session TTL", "PUT", "session/create", `{"TTL":"25h"}`},
		{400, "Invalid Behavior", "PUT", "session/create", `{"Behavior":"keep"}`},
		{400, "LockDelay", "PUT", "session/create", `{"LockDelay":"-1s"}`},
		{400, "Request decode failed", "PUT", "session/create", `[`},
		{400, "Missing session", "PUT", "session/renew/", ""},
		{404, "not found", "PUT", "session/renew/" + newSessionID(), ""},
		{400, "Invalid session", "PUT", "session/renew/x", ""},
		{400, "Invalid session", "PUT", "session/destroy/x", ""},
		{400, "Invalid session", "GET", "session/info/x", ""},
	} {
		n.expect(c.status, c.text, c.method, "/v1/"+c.path, c.body)
	}
	if revision := n.write().Revision; revision != 1 {
		t.Errorf("revision = %d, want 1: the refused requests must write nothing", revision)
	}
	n.expect(200, "true", "PUT", "/v1/kv/values/"+strings.Repeat("k", 4073)+"?flags=1",
		strings.Repeat("v", maxValueBytes))
}

func TestTruncatedOrEndlessBodyIsNotStored(t *testing.T) {
	n := newNode(t)
	for rest, want := range map[string]string{
		"Content-Length: 10\r\n\r\nhalf": " 400 ",
		"Transfer-Encoding: chunked\r\n\r\nffffff\r\n" + strings.Repeat("v", maxValueBytes+1): " 413 ",
	} {
		conn, err := net.DialTimeout("tcp", n.address, testTimeout)
		n.must(err)
		defer conn.Close()
		n.must(conn.SetDeadline(time.Now().Add(testTimeout)))
		_, err = io.WriteString(conn, "PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\n"+rest)
		n.must(err)
		n.must(conn.(*net.TCPConn).CloseWrite())
		if got, err := io.ReadAll(conn); !strings.Contains(string(got), want) {
			t.Errorf("got %q, %v; want%s", got, err, want)
		}
	}
	n.expect(404, "", "GET", "/v1/kv/k", "")
}

func TestClusterFailuresReturn500(t *testing.T) {
	for _, c := range []struct {
		err             *serve.Error
		text, forbidden string
	}{
		{serve.NotAppliedError(paxos.NotLeading, 0, 0), "No cluster leader", "unknown"},
		{serve.NotAppliedError(paxos.DiskFull, 0, 0), "full", "leader"},
		{&serve.Error{Code: serve.Unknown, Detail: "the outcome is unknown"}, "unknown", "nothing was changed"},
	} {
		response, text := errorAnswer(c.err), &strings.Builder{}
		if err := response.body(text); err != nil || response.status != http.StatusInternalServerError ||
			!strings.Contains(text.String(), c.text) || strings.Contains(text.String(), c.forbidden) {
			t.Errorf("%v: got %d %s", c.err, response.status, text)
		}
	}
}

func TestUserRightsAreEnforced(t *testing.T) {
	n := newNode(t)
	n.expect(200, "true", "PUT", "/v1/kv/secret", "v", "X-Consul-Token", "ignored")
	held := n.createSession(api.SessionEntry{})
	n.wantTrue(n.kv.Acquire(&api.KVPair{Key: "secret", Session: held}, nil))
	hash, err := bcrypt.GenerateFromPassword([]byte("password"), bcrypt.MinCost)
	n.must(err)
	for _, command := range []any{
		kv.AddUser{Name: kv.Root, Hash: string(hash)}, kv.GrantRole{User: kv.Root, Role: kv.Root},
		kv.AddUser{Name: "app", Hash: string(hash)}, kv.AddRole{Name: "app"}, kv.GrantRole{User: "app", Role: "app"},
		kv.GrantPermission{Role: "app", Permission: kv.Permission{Span: kv.Prefix("app/"), Access: kv.MayReadWrite}},
		kv.EnableUsers{TokenKey: strings.Repeat("k", 32)},
	} {
		n.submit(command)
	}
	n.expect(403, "X-Consul-Token", "GET", "/v1/kv/app/k", "")
	n.expect(403, "Permission denied", "PUT", "/v1/session/create", "", "X-Consul-Token", "wrong")
	n.expect(200, "3001", "GET", "/v1/status/leader", "")
	login, err := n.Store.Login(t.Context(), store.Caller{}, store.Credentials{Name: "app", Password: "password"})
	n.must(err)
	token := []string{"X-Consul-Token", login.Token}
	n.expect(200, "true", "PUT", "/v1/kv/app/k?flags=1", "v", token...)
	n.expect(200, "app/k", "GET", "/v1/kv/app/?recurse&index=999&wait=10ms&token="+login.Token, "")
	n.expect(200, "app/k", "GET", "/v1/kv/app/k", "", "Authorization", "Bearer "+login.Token)
	for _, refused := range []string{"GET kv/secret", "GET kv/?keys", "PUT kv/secret", "DELETE kv/?recurse",
		"PUT session/renew/" + held, "PUT session/destroy/" + held} {
		method, path, _ := strings.Cut(refused, " ")
		n.expect(403, "Permission denied", method, "/v1/"+path, "", token...)
	}
	n.expect(403, "Permission denied", "PUT", "/v1/txn", `[{"KV":{"Verb":"check-not-exists","Key":"secret"}}]`,
		token...)
	app := n.clientWith(api.Config{HttpAuth: &api.HttpBasicAuth{Username: "app", Password: "password"}})
	lock, err := app.LockKey("app/lock")
	n.must(err)
	_, err = lock.Lock(nil)
	n.must(err)
	n.must(lock.Unlock())
	n.expect(200, "true", "DELETE", "/v1/kv/app/?recurse", "", token...)
}
