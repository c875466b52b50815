//go:build release

package release

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestNodesOfTheLastReleaseWorkBesideTodays runs, in each role, nodes of the last release beside nodes of today's tree.
// Clients of both releases write through both client services while the leader is killed. Then each node restarts as
// the other program, on the same data.
func TestNodesOfTheLastReleaseWorkBesideTodays(t *testing.T) {
	t.Parallel()
	old, today := lastRelease(t), todaysPrograms(t)
	m := startCluster(t, old, local.Options{})
	clients := m.NodesWithRole(paxos.ClientRole)
	for round, pair := range [][2]Programs{{old, today}, {today, old}} {
		m.stop()
		m.setPrograms(pair[1], m.processes()...)
		m.setPrograms(pair[0], "proposer1", "acceptor1", "learner1", "client1")
		m.startAndAwaitReady()
		m.runUsersThroughFailover(round, old, today, clients)
		m.awaitEqualSnapshots()
	}
	for _, p := range []Programs{old, today} {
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

// runUsersThroughFailover runs the user program of both releases at each client service, all at once, and kills the
// leader meanwhile.
func (m *mixedCluster) runUsersThroughFailover(round int, old, today Programs, clients []local.Node) {
	m.t.Helper()
	type result struct {
		name string
		out  []byte
		err  error
	}
	results := make(chan result, 4)
	for i, p := range []Programs{old, today} {
		for j := range clients {
			name := fmt.Sprintf("round%d-%d-%d", round, i, j)
			c := exec.CommandContext(m.t.Context(), p.User, name, clients[j].Address)
			go func() {
				out, err := c.CombinedOutput()
				results <- result{name, bytes.TrimSpace(out), err}
			}()
		}
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	leader, err := m.WaitLeader(ctx)
	testutil.Must(m.t, err)
	testutil.Must(m.t, m.Kill(leader))
	for range cap(results) {
		if e := <-results; e.err != nil {
			m.t.Errorf("%s: %v: %s", e.name, e.err, e.out)
		}
	}
	testutil.Must(m.t, m.Start(leader))
}
