//go:build full

package release

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// rootPassword is root's password in all clusters of this package, also the stored ones.
const rootPassword = "secret"

// layouts are the two ways to install a cluster.
var layouts = map[string]local.Options{"nodes": {}, "machines": {Machines: 3}}

// TestUpgradeAndRollbackFailNoWrite upgrades a cluster of the last release process by process, and rolls it back.
// Meanwhile users of both releases write, read, watch, lock and log in. Without PAXOS_LONG it tests only machines.
func TestUpgradeAndRollbackFailNoWrite(t *testing.T) {
	t.Parallel()
	for _, layout := range testutil.Size([]string{"machines"}, []string{"machines", "nodes"}) {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			old, today := lastRelease(t), todaysPrograms(t)
			m := startCluster(t, old, withFrequentSnapshots(layouts[layout]))
			m.addFlags("--raise-after=0")
			m.rollUnderLoad(testutil.Size([]Programs{today, old}, []Programs{today, old, today, old, today})...)
		})
	}
}

func withFrequentSnapshots(o local.Options) local.Options {
	o.Args = []string{testutil.Size("--snapshot-slots=200", "--snapshot-slots=500"), "--segment-bytes=1048576"}
	return o
}

// rollUnderLoad replaces all processes, one at a time, with each of the programs in turn. No client's request may fail.
func (m *mixedCluster) rollUnderLoad(programs ...Programs) {
	m.t.Helper()
	m.enableUsers()
	pause := testutil.Size(50*time.Millisecond, 10*time.Millisecond)
	load := StartLoad(m.t, lastRelease(m.t), todaysPrograms(m.t), pause, m.services(), "ROOT_PASSWORD="+rootPassword)
	for _, p := range programs {
		for _, process := range m.processes() {
			for _, id := range local.NodesOf(process) {
				if strings.Contains(string(id), "learner") {
					m.await(id, string(id)+" has written a snapshot", m.whyNoSnapshot)
				}
			}
			m.restartWith(process, p)
		}
	}
	load.End()
	// The holder of the lock reads and rewrites the sum, so two holders at once would lose an addition.
	store := m.Store()
	sum, err := store.Get(m.t.Context(), "locked/sum")
	testutil.Must(m.t, err)
	if writes, err := store.Get(m.t.Context(), "locked/writes"); err != nil || sum.Text() != writes.Text() {
		m.t.Errorf("%s writes were made under a lock, and their sum is %s: %v", writes.Text(), sum.Text(), err)
	}
	m.awaitEqualSnapshots()
}

// enableUsers adds root, and enables authentication.
func (m *mixedCluster) enableUsers() {
	m.t.Helper()
	m.sendRequests([]string{`PUT /auth/users/root - {"password":"` + rootPassword + `"}`,
		`PUT /auth/users/root/roles/root - `, `POST /auth/enable - `})
	m.actAsRoot()
}

// actAsRoot makes Store return clients that log in as root.
func (m *mixedCluster) actAsRoot() {
	m.Connect(http.DefaultTransport, func() []client.Option {
		return []client.Option{client.WithUser("root", rootPassword)}
	})
}

var savedPattern = regexp.MustCompile(`(?m)^paxos_snapshots_saved_total\{[^}]*\} ([0-9]+)$`)

// whyNoSnapshot returns "" once a learner has written a snapshot since its start, and a reason until then.
func (m *mixedCluster) whyNoSnapshot(id paxos.NodeID) string {
	text, err := m.Read(id, "/metrics")
	if err != nil {
		return err.Error()
	}
	if n := savedPattern.FindSubmatch(text); n == nil || string(n[1]) == "0" {
		return "it has written none"
	}
	return ""
}
