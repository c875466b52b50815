package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// The Go API that front ends use returns the same results, whether the state is in this process or at a remote learner.
func TestLeaseReadIsTheSameAtClientServiceAndLearner(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	s := w.client.server.parts.Store
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	lease, err := s.Lease(ctx, store.Call{}, kv.Grant{TTL: 60000})
	testutil.Must(t, err)
	type leaseReader interface {
		Lease(context.Context, store.Read, kv.LeaseID) (store.Lease, error)
	}
	for name, reads := range map[string]leaseReader{"at the learner": w.learner.server.parts.Reader,
		"from the client service": s.Reads} {
		read := store.Read{Timeout: 10 * time.Second}
		if l, err := reads.Lease(ctx, read, lease.ID); err != nil || l.TTL != 60000 || l.Remaining == 0 {
			t.Errorf("%s: Lease gave %+v, %v", name, l, err)
		}
		_, err = reads.Lease(ctx, read, 99)
		var e *serve.Error
		if !errors.As(err, &e) || e.Code != store.NoLease {
			t.Errorf("%s: a lease that is not there gave %v", name, err)
		}
	}
}

// The long queue does not fit into the answer to a query, so its request is forwarded.
func TestLeasesAndQueuesAreTheSameAtClientServiceAndLearner(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, id := range []string{"c", "a", "b"} { // the order of arrival differs from that of the keys
		for path, value := range map[string]string{"/lock/l": id, "/election/l": id + id,
			"/lock/long": strings.Repeat(id, 40<<10)} {
			body := fmt.Sprintf(`{"ttl":"1h","lease":"%016s","value":%q}`, id, value)
			r, b := w.client.call(t, http.MethodPost, path+"?queue", []byte(body), "Prefer", "respond-async")
			if r.StatusCode >= http.StatusMultipleChoices {
				t.Fatalf("POST %s: %s", path, b)
			}
		}
	}
	varying := regexp.MustCompile(`"(remaining_ms|age_ms|applied_watermark|session_token)":"?\w+"?`)
	read := func(n *testNode, path string) string {
		r, b := n.call(t, http.MethodGet, path, nil)
		return fmt.Sprint(r.Status, r.Header["Paxos-Revision"], r.Header["Paxos-Learner"], r.Header["Content-Type"],
			r.Header["Cache-Control"], varying.ReplaceAllString(string(b), "$1"))
	}
	for _, path := range []string{"/lease", "/lease/000000000000000a", "/lease/000000000000000a?consistency=stale",
		"/lease/00000000000000ff", "/lock/l", "/election/l", "/lock/free", "/lock/long"} {
		if got, want := read(w.client, path), read(w.learner, path); got != want {
			t.Errorf("GET %s = %.500s, but at the learner %.500s", path, got, want)
		}
	}
}
