//go:build full

package consul

import (
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// The session has a TTL of 1 s and a lock delay of 1 s. It must end no sooner than 2 s after its renewal, and its lock
// must be free no sooner than 3 s after it. behavior says whether its key is then released or deleted.
func TestASessionEndsAfterTwiceItsTTLAndItsLocksAfterTheDelay(t *testing.T) {
	for _, behavior := range []string{"release", "delete"} {
		t.Run(behavior, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			next := &api.KVPair{Key: "k", Session: n.createSession(api.SessionEntry{})}
			id := n.createSession(api.SessionEntry{TTL: "1s", LockDelay: time.Second, Behavior: behavior})
			n.wantTrue(n.kv.Acquire(&api.KVPair{Key: "k", Value: []byte("v"), Flags: 5, Session: id}, nil))
			n.expect(200, "true", "PUT", "/v1/kv/k?flags=5", "plain")
			pair := n.get("k")
			held := pair.ModifyIndex
			wait := n.startBlockingRead(func(o *api.QueryOptions) (meta *api.QueryMeta, err error) {
				pair, meta, err = n.kv.Get("k", o)
				return meta, err
			}, held)
			n.expect(200, id, "GET", "/v1/session/list?index=999&wait=300ms", "") // lets 300 ms pass
			renewed := time.Now().Truncate(time.Millisecond)
			n.expect(200, id, "PUT", "/v1/session/renew/"+id, "")
			if index := wait(); index <= held || time.Since(renewed) < 2*time.Second {
				t.Errorf("the read woke with index %d after %v, want a new index after at least 2s", index,
					time.Since(renewed))
			}
			if (pair == nil) != (behavior == "delete") ||
				pair != nil && (pair.Session != "" || pair.Flags != 5 || pair.ModifyIndex <= held) {
				t.Errorf("key after the session's end = %+v, want the effect of %s", pair, behavior)
			}
			n.waitUntil("the next session gets the lock", func() bool {
				got, _, err := n.kv.Acquire(next, nil)
				n.must(err)
				return got
			})
			if time.Since(renewed) < 3*time.Second {
				t.Errorf("the lock was free after %v, want at least 3s", time.Since(renewed))
			}
		})
	}
}
