package consul

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"paxos/internal/frontend/edge/edgetest"
	"paxos/internal/kv"
	"paxos/internal/store"
)

// A testNode is a client service with Consul's API, and n.kv is Consul's own client. n.expect(status, text, method,
// path, body) sends a request, and checks its status and a part of the answer. n.submit and n.write change the store
// directly, as another API would. The lock delay blocks a lock for a while after its session has expired.

func TestSessionIsCreatedReadRenewedAndDestroyed(t *testing.T) {
	n := newNode(t)
	sessions := n.client.Session()
	id := n.createSession(api.SessionEntry{Name: "job", TTL: "30s", Node: "here", Checks: []string{"serfHealth"}})
	n.createSession(api.SessionEntry{})
	got, _, err := sessions.Renew(id, nil)
	if err != nil || got.ID != id || got.Name != "job" || got.TTL != "30s" || got.LockDelay != 15*time.Second ||
		got.Behavior != "release" || got.CreateIndex == 0 {
		t.Fatalf("Renew = %+v, %v; want the session as created, with the defaults", got, err)
	}
	all, _, err := sessions.List(nil)
	n.must(err)
	here, _, err := sessions.Node("here", nil)
	if err != nil || len(all) != 2 || len(here) != 1 {
		t.Fatalf("%d sessions, %d of the node, error %v; want 2 and 1", len(all), len(here), err)
	}
	wait := n.startBlockingRead(func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
		got, meta, err = sessions.Info(id, o)
		return meta, err
	}, got.CreateIndex)
	for range 2 {
		n.expect(200, "true", "PUT", "/v1/session/destroy/"+id, "")
	}
	if wait(); got != nil {
		t.Errorf("session after its destruction = %+v, want none", got)
	}
	n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "")
}

func TestLockDelayAcceptsConsulsFormats(t *testing.T) {
	s := newNode(t).server
	for body, want := range map[string]time.Duration{
		`{"lockdelay":"2s"}`:       2 * time.Second,
		`{"LockDelay":3}`:          3 * time.Second,
		`{"LockDelay":4000000000}`: 4 * time.Second,
		`{"LockDelay":0}`:          0,
		`{"LockDelay":null}`:       15 * time.Second,
		`{"LockDelay":"1h"}`:       time.Minute,
	} {
		if o, _, err := s.parseSession([]byte(body)); err != nil || time.Duration(o.LockDelay) != want {
			t.Errorf("%s: got %v, %v; want %v", body, time.Duration(o.LockDelay), err, want)
		}
	}
}

// A session's ID contains the id of its lease. The test grants such a lease directly, as another API would, and creates
// no session. The ID must then be useless for renewing, locking with or revoking that lease.
func TestSessionIDCannotAccessAForeignLease(t *testing.T) {
	n := newNode(t)
	id := newSessionID()
	n.submit(kv.Grant{ID: leaseOf(id), TTL: 60_000})
	n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "")
	n.expect(500, "invalid session", "PUT", "/v1/kv/k?acquire="+id, "")
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+id, "")
	if renewals := n.submit(kv.KeepAlive{ID: leaseOf(id)}).Lease.Renewal; renewals != 1 {
		t.Errorf("the lease has %d renewals, want only the test's own", renewals)
	}
}

func TestALockHasOneHolder(t *testing.T) {
	n := newNode(t)
	a := &api.KVPair{Key: "k", Value: []byte("a"), Session: n.createSession(api.SessionEntry{Behavior: "delete"})}
	b := &api.KVPair{Key: "k", Value: []byte("b"), Session: n.createSession(api.SessionEntry{})}
	checkKey := func(value, session string, lockIndex uint64) {
		t.Helper()
		if p := n.get("k"); p == nil || string(p.Value) != value || p.Session != session || p.LockIndex != lockIndex {
			t.Fatalf("got %+v; want %s, %q, %d", p, value, session, lockIndex)
		}
	}
	n.wantFalse(n.kv.Release(a, nil))
	n.wantTrue(n.kv.Acquire(a, nil))
	n.wantTrue(n.kv.Acquire(a, nil))
	n.wantFalse(n.kv.Acquire(b, nil))
	n.wantFalse(n.kv.Release(b, nil))
	n.put("k", "plain")
	checkKey("plain", a.Session, 1)
	n.wantTrue(n.kv.Release(a, nil))
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+a.Session, "")
	checkKey("a", "", 1)
	n.wantTrue(n.kv.Acquire(b, nil))
	checkKey("b", b.Session, 2)
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+b.Session, "")
	checkKey("b", "", 2)
	for _, remove := range []func(){
		func() {},
		func() { n.expect(200, "true", "DELETE", "/v1/kv/k", "") },
		func() { n.expect(200, "true", "DELETE", "/v1/kv/?recurse", "") },
		func() { n.write(deleteOp(keySpan("k"))) },
		func() { n.write(deleteOp(keySpan("k"))); n.put("k", "v") },
	} { // none of these starts a lock delay
		remove()
		n.wantTrue(n.kv.Acquire(&api.KVPair{Key: "k", Session: n.createSession(api.SessionEntry{})}, nil))
	}
}

func TestSessionsAreListedByNode(t *testing.T) {
	n := newNode(t)
	own := n.createSession(api.SessionEntry{Node: "client1"})
	n.createSession(api.SessionEntry{})
	if list, _, err := n.client.Session().Node("client1", nil); err != nil || len(list) != 1 || list[0].ID != own {
		t.Errorf("got %v, %v; want only the session %s", list, err, own)
	}
}

// After a session expires, nobody may take its locks for the lock delay. A recursive delete of the prefix t/ must not
// end that delay. So afterwards, another session can lock only the keys whose holder was still alive.
func TestLockDelayOutlastsTheDeletionOfItsTree(t *testing.T) {
	n := newNode(t)
	long := api.SessionEntry{LockDelay: time.Minute}
	expired, alive, next := n.createSession(long), n.createSession(long), n.createSession(long)
	holders := map[string]string{"t/a": expired, "t/b": expired, "t/c": alive, "t/d": expired, "t/e": alive}
	for key, holder := range holders {
		n.wantTrue(n.kv.Acquire(&api.KVPair{Key: key, Session: holder}, nil))
	}
	n.submit(kv.Revoke{ID: leaseOf(expired)})
	n.expect(200, "true", "DELETE", "/v1/kv/t/?recurse", "")
	for key, holder := range holders {
		n.expect(200, fmt.Sprint(holder == alive), "PUT", "/v1/kv/"+key+"?acquire="+next, "")
	}
}

// A write reads its key, and then writes on condition that nothing has changed. Each case makes another request
// change something between those two steps.
func TestWriteDetectsChangesAfterItsRead(t *testing.T) {
	n := newNode(t)
	a, b := n.createSession(api.SessionEntry{}), n.createSession(api.SessionEntry{})
	c := n.createSession(api.SessionEntry{})
	parts := *n.Parts // a second client service, because the first would queue the write behind the read
	parts.Store = store.New(n.Store.Shared, n.Store.Querier, n.Store.Reads)
	other := &testNode{t: t, address: edgetest.Serve(t, New(&parts))}
	putAfterNextRead := func(path, body string) {
		n.afterRead.Store(new(func() error {
			other.expect(200, "true", "PUT", path, body)
			return nil
		}))
	}
	putAfterNextRead("/v1/kv/k", "first")
	n.expect(200, "false", "PUT", "/v1/kv/k?cas=0", "second")
	path := fmt.Sprint("/v1/kv/k?cas=", n.get("k").ModifyIndex)
	putAfterNextRead("/v1/kv/k", "third")
	n.expect(200, "false", "PUT", path, "fourth")
	putAfterNextRead("/v1/kv/k?acquire="+a, "")
	n.expect(200, "false", "PUT", "/v1/kv/k?acquire="+b, "")
	putAfterNextRead("/v1/session/destroy/"+a, "")
	n.expect(200, "false", "PUT", "/v1/kv/k?release="+a, "")
	putAfterNextRead("/v1/kv/k?acquire="+b, "")
	n.expect(200, "true", "PUT", "/v1/kv/k?flags=9", "plain")
	if pair := n.get("k"); pair.Session != b || pair.Flags != 9 || pair.LockIndex != 2 {
		t.Errorf("got %+v, want holder b, flags 9 and lock index 2", pair)
	}
	_, createBody := n.call("PUT", "/v1/session/create", `{"LockDelay":0}`) // without a lock delay
	n.expect(200, "true", "PUT", "/v1/kv/k?release="+b, "")
	putAfterNextRead("/v1/kv/k?acquire="+strings.Split(createBody, `"`)[3], "")
	n.expect(200, "true", "PUT", "/v1/kv/k?flags=2", "plain")
	if pair := n.get("k"); pair.Session == "" || pair.LockIndex != 3 {
		t.Errorf("got %+v, want a holder and lock index 3", pair)
	}
	putAfterNextRead("/v1/session/destroy/"+c, "")
	n.expect(500, "invalid session", "PUT", "/v1/kv/other?acquire="+c, "")
	putAfterNextRead("/v1/kv/tree/new", "")
	n.expect(200, "tree/new", "PUT", "/v1/txn",
		`[{"KV":{"Verb":"get-tree","Key":"tree/"}},{"KV":{"Verb":"delete-tree","Key":"tree/"}}]`)
}

// contend lets callers compete for a lock or semaphore, and checks that the number of holders stays within the limit.
func contend(t *testing.T, limit int32, hold func(criticalSection func()) error) {
	var holders atomic.Int32
	var callers sync.WaitGroup
	for range 5 {
		callers.Go(func() {
			if err := hold(func() {
				if now := holders.Add(1); now > limit {
					t.Errorf("%d holders at once", now)
				}
				<-time.After(20 * time.Millisecond)
				holders.Add(-1)
			}); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
}

func TestConsulsLock(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	contend(t, 1, func(criticalSection func()) error {
		lock, err := n.client.LockKey("locks/leader")
		if err == nil {
			_, err = lock.Lock(nil)
		}
		if err != nil {
			return err
		}
		criticalSection()
		return lock.Unlock()
	})
	lock, err := n.client.LockKey("locks/leader")
	n.must(err)
	lost, err := lock.Lock(nil)
	n.must(err)
	pair := n.get("locks/leader")
	if pair.LockIndex != 6 {
		t.Errorf("got %+v, want lock index 6", pair)
	}
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+pair.Session, "")
	select {
	case <-lost:
	case <-time.After(testTimeout):
		t.Error("the holder is not told of its loss")
	}
	n.must(lock.Unlock())
	n.must(lock.Destroy())
}

func TestConsulsSemaphore(t *testing.T) {
	n := newNode(t)
	contend(t, 2, func(criticalSection func()) error {
		semaphore, err := n.client.SemaphorePrefix("pool", 2)
		if err == nil {
			_, err = semaphore.Acquire(nil)
		}
		if err != nil {
			return err
		}
		criticalSection()
		return semaphore.Release()
	})
	_, left := n.call("GET", "/v1/kv/pool?keys", "")
	if strings.Count(left, "pool") != 1 || n.countAnnotations(kv.Leased) > 0 {
		t.Errorf("keys %s and %d lock delays are left, want one key and none", left, n.countAnnotations(kv.Leased))
	}
}
