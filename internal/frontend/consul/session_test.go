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
	"paxos/internal/store/flat"
)

func TestSessionIsCreatedReadRenewedAndDestroyed(t *testing.T) {
	n := newNode(t)
	sessions := n.client.Session()
	id := n.session(api.SessionEntry{Name: "job", TTL: "30s", Node: "here", Checks: []string{"serfHealth"}})
	n.session(api.SessionEntry{})
	got, _, err := sessions.Renew(id, nil)
	if err != nil || got.ID != id || got.Name != "job" || got.TTL != "30s" || got.LockDelay != 15*time.Second ||
		got.Behavior != "release" || got.CreateIndex == 0 {
		t.Fatalf("renewed %+v, %v", got, err)
	}
	all, _, err := sessions.List(nil)
	n.ok(err)
	here, _, err := sessions.Node("here", nil)
	if err != nil || len(all) != 2 || len(here) != 1 {
		t.Fatalf("%d sessions, %d of the node, %v", len(all), len(here), err)
	}
	wait := n.block(func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
		got, meta, err = sessions.Info(id, o)
		return meta, err
	}, got.CreateIndex)
	for range 2 {
		n.expect(200, "true", "PUT", "/v1/session/destroy/"+id, "")
	}
	if wait(); got != nil {
		t.Errorf("%+v is left", got)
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
			t.Errorf("%s: got %v, %v", body, time.Duration(o.LockDelay), err)
		}
	}
}

func TestASessionIDReachesNoOtherLease(t *testing.T) {
	n := newNode(t)
	id := newSessionID()
	n.do(kv.Grant{ID: leaseOf(id), TTL: 60_000})
	n.expect(404, "not found", "PUT", "/v1/session/renew/"+id, "")
	n.expect(500, "invalid session", "PUT", "/v1/kv/k?acquire="+id, "")
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+id, "")
	if renewals := n.do(kv.KeepAlive{ID: leaseOf(id)}).Lease.Renewal; renewals != 1 {
		t.Errorf("the lease has %d renewals", renewals)
	}
}

func TestALockHasOneHolder(t *testing.T) {
	n := newNode(t)
	a := &api.KVPair{Key: "k", Value: []byte("a"), Session: n.session(api.SessionEntry{Behavior: "delete"})}
	b := &api.KVPair{Key: "k", Value: []byte("b"), Session: n.session(api.SessionEntry{})}
	is := func(value, session string, lockIndex uint64) {
		t.Helper()
		if p := n.get("k"); p == nil || string(p.Value) != value || p.Session != session || p.LockIndex != lockIndex {
			t.Fatalf("got %+v; want %s, %q, %d", p, value, session, lockIndex)
		}
	}
	n.no(n.kv.Release(a, nil))
	n.yes(n.kv.Acquire(a, nil))
	n.yes(n.kv.Acquire(a, nil))
	n.no(n.kv.Acquire(b, nil))
	n.no(n.kv.Release(b, nil))
	n.put("k", "plain")
	is("plain", a.Session, 1)
	n.yes(n.kv.Release(a, nil))
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+a.Session, "")
	is("a", "", 1)
	n.yes(n.kv.Acquire(b, nil))
	is("b", b.Session, 2)
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+b.Session, "")
	is("b", "", 2)
	for _, remove := range []func(){
		func() {},
		func() { n.expect(200, "true", "DELETE", "/v1/kv/k", "") },
		func() { n.expect(200, "true", "DELETE", "/v1/kv/?recurse", "") },
		func() { n.write(deleteOf(keySpan("k"))) },
		func() { n.write(deleteOf(keySpan("k"))); n.put("k", "v") },
	} { // none of these starts a lock delay
		remove()
		n.yes(n.kv.Acquire(&api.KVPair{Key: "k", Session: n.session(api.SessionEntry{})}, nil))
	}
}

func TestSessionsAreListedByNode(t *testing.T) {
	n := newNode(t)
	own := n.session(api.SessionEntry{Node: "client1"})
	n.session(api.SessionEntry{})
	if list, _, err := n.client.Session().Node("client1", nil); err != nil || len(list) != 1 || list[0].ID != own {
		t.Errorf("got %v, %v; want only the session %s", list, err, own)
	}
}

func TestLockDelayOutlastsTheDeletionOfItsTree(t *testing.T) {
	n := newNode(t)
	long := api.SessionEntry{LockDelay: time.Minute}
	expired, alive, next := n.session(long), n.session(long), n.session(long)
	holders := map[string]string{"t/a": expired, "t/b": expired, "t/c": alive, "t/d": expired, "t/e": alive}
	for key, holder := range holders {
		n.yes(n.kv.Acquire(&api.KVPair{Key: key, Session: holder}, nil))
	}
	n.do(kv.Revoke{ID: leaseOf(expired)})
	n.expect(200, "true", "DELETE", "/v1/kv/t/?recurse", "")
	for key, holder := range holders {
		n.expect(200, fmt.Sprint(holder == alive), "PUT", "/v1/kv/"+key+"?acquire="+next, "")
	}
}

func TestAWriteSeesWhatChangedAfterItsRead(t *testing.T) {
	n := newNode(t)
	a, b, c := n.session(api.SessionEntry{}), n.session(api.SessionEntry{}), n.session(api.SessionEntry{})
	parts := *n.Parts // for a second client service: at the first, the write would wait for the blocked read
	parts.Store = flat.New(n.Store.Options)
	other := &node{t: t, address: edgetest.Serve(t, New(&parts))}
	meanwhile := func(path, body string) {
		n.afterRead.Store(new(func() error {
			other.expect(200, "true", "PUT", path, body)
			return nil
		}))
	}
	meanwhile("/v1/kv/k", "first")
	n.expect(200, "false", "PUT", "/v1/kv/k?cas=0", "second")
	path := fmt.Sprint("/v1/kv/k?cas=", n.get("k").ModifyIndex)
	meanwhile("/v1/kv/k", "third")
	n.expect(200, "false", "PUT", path, "fourth")
	meanwhile("/v1/kv/k?acquire="+a, "")
	n.expect(200, "false", "PUT", "/v1/kv/k?acquire="+b, "")
	meanwhile("/v1/session/destroy/"+a, "")
	n.expect(200, "false", "PUT", "/v1/kv/k?release="+a, "")
	meanwhile("/v1/kv/k?acquire="+b, "")
	n.expect(200, "true", "PUT", "/v1/kv/k?flags=9", "plain")
	if pair := n.get("k"); pair.Session != b || pair.Flags != 9 || pair.LockIndex != 2 {
		t.Errorf("got %+v", pair)
	}
	_, made := n.call("PUT", "/v1/session/create", `{"LockDelay":0}`) // it has no guard
	n.expect(200, "true", "PUT", "/v1/kv/k?release="+b, "")
	meanwhile("/v1/kv/k?acquire="+strings.Split(made, `"`)[3], "")
	n.expect(200, "true", "PUT", "/v1/kv/k?flags=2", "plain")
	if pair := n.get("k"); pair.Session == "" || pair.LockIndex != 3 {
		t.Errorf("got %+v", pair)
	}
	meanwhile("/v1/session/destroy/"+c, "")
	n.expect(500, "invalid session", "PUT", "/v1/kv/other?acquire="+c, "")
	meanwhile("/v1/kv/tree/new", "")
	n.expect(200, "tree/new", "PUT", "/v1/txn",
		`[{"KV":{"Verb":"get-tree","Key":"tree/"}},{"KV":{"Verb":"delete-tree","Key":"tree/"}}]`)
}

// contend lets callers compete for a lock or semaphore, and checks that the number of holders stays within the limit.
func contend(t *testing.T, most int32, hold func(inside func()) error) {
	var holders atomic.Int32
	var callers sync.WaitGroup
	for range 5 {
		callers.Go(func() {
			if err := hold(func() {
				if now := holders.Add(1); now > most {
					t.Errorf("%d hold at once", now)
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
	contend(t, 1, func(inside func()) error {
		lock, err := n.client.LockKey("locks/leader")
		if err == nil {
			_, err = lock.Lock(nil)
		}
		if err != nil {
			return err
		}
		inside()
		return lock.Unlock()
	})
	lock, err := n.client.LockKey("locks/leader")
	n.ok(err)
	lost, err := lock.Lock(nil)
	n.ok(err)
	pair := n.get("locks/leader")
	if pair.LockIndex != 6 {
		t.Errorf("got %+v", pair)
	}
	n.expect(200, "true", "PUT", "/v1/session/destroy/"+pair.Session, "")
	select {
	case <-lost:
	case <-time.After(patience):
		t.Error("the holder is not told of its loss")
	}
	n.ok(lock.Unlock())
	n.ok(lock.Destroy())
}

func TestConsulsSemaphore(t *testing.T) {
	n := newNode(t)
	contend(t, 2, func(inside func()) error {
		semaphore, err := n.client.SemaphorePrefix("pool", 2)
		if err == nil {
			_, err = semaphore.Acquire(nil)
		}
		if err != nil {
			return err
		}
		inside()
		return semaphore.Release()
	})
	_, left := n.call("GET", "/v1/kv/pool?keys", "")
	if strings.Count(left, "pool") != 1 || n.annotations(kv.Leased) > 0 {
		t.Errorf("%s and %d guards are left", left, n.annotations(kv.Leased))
	}
}
