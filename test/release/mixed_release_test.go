//go:build release

package release

import (
	"context"
	"strings"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestNodesOfTheLastReleaseWorkBesideTodays: of each role there are both. Users of both
// write through both while the leader is killed; nothing is lost and nothing done twice.
// Then each node is started again as the other program, on the same data. Earlier releases
// are held to the same.
func TestNodesOfTheLastReleaseWorkBesideTodays(t *testing.T) {
	forReleases(t, Tested(), workSideBySide)
}

func workSideBySide(t *testing.T, old, now Programs) {
	m := start(t, old, now, local.Options{}, "proposer1", "acceptor1", "learner1", "client1")
	clients := m.Of(paxos.ClientRole)
	for round, ids := range [][]paxos.NodeID{nil, {"proposer2", "proposer3", "acceptor2", "acceptor3", "learner2", "client2"}} {
		if round > 0 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			testutil.Must(t, m.Stop(ctx))
			cancel()
			m.switchTo(ids...)
			m.begin()
		}
		m.work(round, old, now, clients)
		m.alike()
	}
	for _, p := range []Programs{old, now} {
		for _, c := range clients {
			if got := Run(t, "", p.Ctl, "get", "--prefix", "", "--count", "--endpoints",
				c.Address); strings.TrimSpace(got) == "0" {
				t.Errorf("%s finds nothing at %s", p.Ctl, c.ID)
			}
			Run(t, "", p.Ctl, "put", "last", "1", "--endpoints", c.Address)
			if got := Run(t, "", p.Ctl, "get", "last", "--endpoints", c.Address); got != "1" {
				t.Errorf("%s reads %q at %s", p.Ctl, got, c.ID)
			}
		}
	}
}
