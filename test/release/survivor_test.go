//go:build full

package release

import (
	"net/http"
	"path/filepath"
	"testing"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestLoneSurvivorOfAStoredClusterExportsItsData starts one learner or one machine on the data directory that an
// earlier release wrote (in testdata). The cluster's other disks are lost. Without a quorum the cluster version cannot
// rise. A backup, stale reads and recover must still yield the data: savedKeys, which are in the snapshots, and where a
// journal is left, journalKeys too.
func TestLoneSurvivorOfAStoredClusterExportsItsData(t *testing.T) {
	forEachStoredCluster(t, storedClusters(), func(t *testing.T, c storedCluster) {
		survivor, frontEnd := paxos.NodeID("learner1"), []paxos.NodeID{"client1", "proposer1"}
		if c.layout == "machines" {
			survivor, frontEnd = "m1", []paxos.NodeID{"m1"}
		}
		m, backup := c.load(t, todaysPrograms(t), survivor), filepath.Join(t.TempDir(), "survivor.backup")
		m.addFlags("--raise-after=0")
		m.startProcesses(survivor)
		m.awaitCtl(todaysPrograms(t), "backup", "--stale", backup)
		c.checkServes(restore(t, backup), savedKeys)

		m.startProcesses(frontEnd...)
		service := m.IDs(paxos.ClientRole)[0]
		c.checkContents(t, m.Store(service), client.Stale, savedKeys)
		if status := m.putAsRoot(service, "/kv/refused?timeout=200ms"); status != http.StatusServiceUnavailable {
			t.Errorf("a put without a quorum gets status %d", status)
		}

		if c.layout == "machines" { // its acceptor's journal has the writes after the snapshot
			m.awaitCtl(todaysPrograms(t), "recover", "--accept-loss", "--without", "m2,m3", "--onto", "m1")
			c.checkServes(m, savedKeys, journalKeys)
		} else {
			m.startProcesses(m.IDs(paxos.AcceptorRole)...)
			m.awaitCtl(todaysPrograms(t), "recover", "--accept-loss", "--without", "learner2")
			c.checkServes(m, savedKeys)
		}
	})
}

// putAsRoot sends one put, and returns its status.
func (m *mixedCluster) putAsRoot(service paxos.NodeID, path string) int {
	m.t.Helper()
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodPut, m.At(service, path), nil)
	testutil.Must(m.t, err)
	request.SetBasicAuth("root", rootPassword)
	response, err := m.HTTP.Do(request)
	testutil.Must(m.t, err)
	testutil.Must(m.t, response.Body.Close())
	return response.StatusCode
}
