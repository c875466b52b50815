//go:build full

package release

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// turns is the order in which docs/operate/upgrade.md replaces nodes.
var turns = []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3", "learner1", "learner2", "client1", "client2",
	"proposer1", "proposer2", "proposer3"}

// TestAnUpgradeAndTheWayBackFailNoWrite: a cluster that a release made is upgraded
// node by node while users of both releases write through both client services, and then
// taken back. PAXOS_LONG=1 goes to and fro more often, from every release.
func TestAnUpgradeAndTheWayBackFailNoWrite(t *testing.T) {
	forReleases(t, Tested(), upgradeAndGoBack)
}

func upgradeAndGoBack(t *testing.T, old, now Programs) {
	m := start(t, old, now, local.Options{Args: []string{"--snapshot-slots=500", "--segment-bytes=1048576"}}, turns...)
	ways := testutil.Size(2, 11)
	var services []string
	for _, n := range m.Of(paxos.ClientRole) {
		services = append(services, n.Address)
	}
	began, load := time.Now(), Use(t, old, now, 10*time.Millisecond, services)
	for way := range ways {
		for i, id := range turns {
			m.await(id, string(id)+" can be missed", m.spare)
			if strings.HasPrefix(string(id), "learner") {
				m.await(id, string(id)+" has written a snapshot", m.saved)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			testutil.Must(t, m.Stop(ctx, id))
			cancel()
			if upgraded := turns[:i+1]; way%2 == 0 {
				m.switchTo(turns[i+1:]...)
			} else {
				m.switchTo(upgraded...)
			}
			testutil.Must(t, m.Start(id))
			m.await(id, string(id)+" is ready", m.ready)
		}
		t.Logf("%v: all nodes are of the %s",
			time.Since(began).Round(100*time.Millisecond), []string{"tree", "release"}[way%2])
	}
	load.End()
	// Whoever held the lock wrote what nobody else had read meanwhile.
	sum, err := m.Read("client1", "/kv/locked%2Fsum")
	testutil.Must(t, err)
	if writes, err := m.Read("client2", "/kv/locked%2Fwrites"); err != nil || string(sum) != string(writes) {
		t.Errorf("%s writes were made under a lock, and their sum is %s: %v", writes, sum, err)
	}
	m.alike()
}

// await asks until there is nothing left to say against it.
func (m *mixed) await(id paxos.NodeID, what string, why func(paxos.NodeID) string) {
	m.t.Helper()
	var last string
	done := func() bool { last = why(id); return last == "" }
	if err := harness.Until(m.t.Context(), time.Minute, what, done); err != nil {
		m.t.Fatalf("%v: %s; %s: %+v", err, last, id, m.State(id))
	}
}

// ready is what Kubernetes asks a pod.
func (m *mixed) ready(id paxos.NodeID) string {
	if _, err := m.Read(id, "/readyz"); err != nil {
		return err.Error()
	}
	return ""
}

// spare says why a node cannot be stopped, as scripts/lib/turns.sh does: the leader must
// hear all other acceptors, and the other learner be ready.
func (m *mixed) spare(id paxos.NodeID) string {
	switch n, _ := m.Node(id); n.Role {
	case paxos.AcceptorRole:
		for _, p := range m.Of(paxos.ProposerRole) {
			var l client.Leader
			if m.Get(p.ID, "/leader", &l) && l.Leading {
				for _, seen := range l.Acceptors {
					if seen.Node != id && !seen.Answering {
						return fmt.Sprintf("%s does not hear %s", p.ID, seen.Node)
					}
				}
				return ""
			}
		}
		return "nobody leads"
	case paxos.LearnerRole:
		for _, other := range m.Of(paxos.LearnerRole) {
			if other.ID != id {
				return m.ready(other.ID)
			}
		}
	}
	return ""
}

var savedPattern = regexp.MustCompile(`(?m)^paxos_snapshots_saved_total\{[^}]*\} ([0-9]+)$`)

// saved says whether a learner has written no snapshot since its start.
func (m *mixed) saved(id paxos.NodeID) string {
	text, err := m.Read(id, "/metrics")
	if err != nil {
		return err.Error()
	}
	if n := savedPattern.FindSubmatch(text); n == nil || string(n[1]) == "0" {
		return "it has written none"
	}
	return ""
}
