//go:build full

package cluster

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

func sendValue(h *testcluster.Host, value string) error {
	return h.Do(paxos.ClientRole, "POST /send", `{"value":"`+value+`"}`).Err()
}

// POST /send appends a value to a list, and GET /read returns that list. The read must have the new value, even if one
// learner is cut off from the acceptors.
func TestReadHasTheValueThatWasJustSent(t *testing.T) {
	runWithDriver(t, tenNodes(), func(_ *testing.T, c *driver) {
		at := c.host("client1")
		for _, learner := range c.cluster.With(paxos.LearnerRole) {
			for _, h := range c.cluster.Except(learner, at) {
				c.cluster.Cut(h, learner)
			}
			c.must(sendValue(at, learner.Name))
			got := at.Do(paxos.ClientRole, "GET /read", "")
			c.must(got.Want(http.StatusOK, `"value":"`+learner.Name+`"`))
			c.must(got.Want(http.StatusOK, `"consistency":"linearizable"`))
			c.cluster.Heal()
			c.cluster.Sleep(testcluster.SettleTime)
		}
	})
}

func TestReadWithoutAQuorum(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		at, first, second := c.host("client1"), c.host("learner1"), c.host("learner2")
		c.must(sendValue(at, "teste123"))
		c.putNumbered(0, 1)
		c.cluster.Sleep(testcluster.SettleTime)
		c.stop(c.IDs(paxos.AcceptorRole)...)
		wantStale := func(h *testcluster.Host) {
			t.Helper()
			begun := time.Now()
			got := h.Do(h.Role, "GET /read", "")
			c.must(got.Want(http.StatusOK, "teste123"))
			if took := time.Since(begun); took > 2*time.Second || !strings.Contains(got.Body, `"stale","learner"`) {
				t.Errorf("%s answers after %v: %v", h, took, got)
			}
		}
		wantStale(at)
		wantStale(first)
		c.awaitCtl("read --all", exit.OK, "stale: no quorum has confirmed")
		c.awaitCtl("read --consistency linearizable", exit.Unavailable, "no quorum")

		for _, h := range []*testcluster.Host{first, second} {
			wantStale(at)
			h.Stop()
			h.Start()
			c.cluster.Sleep(testcluster.SettleTime)
			c.must(h.Do(h.Role, "GET /read", "").Want(http.StatusServiceUnavailable, "has not caught up"))
			c.must(h.Do(h.Role, "GET /get-values", "").Want(http.StatusOK, `"not_caught_up":true`))
		}
		c.awaitCtl("read", exit.Unavailable, "has not caught up")
		dir := t.TempDir()
		for _, rescue := range []string{"read --consistency stale", "get --consistency stale " + numberedKey(0),
			"export --consistency stale " + filepath.Join(dir, "keys.jsonl"), "backup --stale " + dir + "/backup"} {
			c.awaitCtl(rescue, exit.OK, "has not caught up since its start")
		}
	})
}
