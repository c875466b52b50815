//go:build release

package release

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestUpgradeKeepsTheVersionWhileTheStateWouldBeFull stores tiny keys that fit the limit as release 3 counts them, but
// not as paxos.LimitVersion does. The raise would stop all writes, so it must wait for a delete.
func TestUpgradeKeepsTheVersionWhileTheStateWouldBeFull(t *testing.T) {
	before := slices.DeleteFunc(slices.Clone(All), func(r Release) bool {
		return r.Version != int(paxos.LimitVersion-1)
	})
	forReleases(t, before, upgradeOutgrownState)
}

func upgradeOutgrownState(t *testing.T, old, now Programs) {
	o := local.Options{Proposers: 1, Acceptors: 1, Learners: 1, Clients: 1,
		Args: []string{"--state-limit-bytes=1500000", "--raise-after=1ms"}}
	m := start(t, old, now, o, "proposer1", "acceptor1", "learner1", "client1")
	hasVersion := func(version paxos.Number) func(paxos.NodeID) string {
		return func(paxos.NodeID) string {
			return lacks(m.answer("learner1 /health"), fmt.Sprintf(`{"cluster_version":{"version":"%d"}}`, version))
		}
	}
	m.await("learner1", "the cluster has the release's version", hasVersion(paxos.LimitVersion-1))
	for n := range 8 {
		puts := make([]string, 1000)
		for i := range puts {
			puts[i] = fmt.Sprintf(`{"put":{"key":"k/%d/%d","value":"1"}}`, n, i)
		}
		m.write([]string{`POST /txn - {"then":[` + strings.Join(puts, ",") + `]}`})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	testutil.Must(t, m.Stop(ctx))
	m.switchTo()
	m.begin()

	var version *client.ClusterVersion
	m.await("learner1", "all nodes read the next version", func(paxos.NodeID) string {
		var h client.Health
		if !m.Get("learner1", "/health", &h) {
			return "no answer"
		}
		if version = h.ClusterVersion; version == nil || version.Version == 0 || len(version.Missing) > 0 {
			return fmt.Sprintf("%+v", version)
		}
		return ""
	})
	if version.Version != paxos.LimitVersion-1 || version.RaisedIn != 0 {
		t.Fatalf("the raise is not held: %+v", version)
	}
	m.write([]string{"PUT /kv/more - 1"})
	log, err := os.ReadFile(m.LogFile("learner1"))
	if testutil.Must(t, err); !strings.Contains(string(log), "because the state would then be full") {
		t.Errorf("the learner does not say why it holds the raise:\n%s", log)
	}
	m.write([]string{"DELETE /kv/k/?prefix - "})
	m.await("learner1", "the version rises after the delete", func(id paxos.NodeID) string {
		m.write([]string{"PUT /kv/more - 2"}) // before paxos.LimitVersion, only writes sweep the history
		return hasVersion(paxos.Reads)(id)
	})
}
