//go:build full

package release

import (
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// This file writes the fixtures in testdata/clusters: data directories that later releases must be able to open. It
// runs only with the flag -store.
//
// storeClusters writes the fixtures of one cluster version. The nodes run the program of that version's release, and
// backup and archive are the programs that write the backup and the archive.
func storeClusters(t *testing.T, version paxos.Number, nodes, backup, archive Programs) {
	testutil.Must(t, os.RemoveAll(storedCluster{version: version}.path("")))
	for _, c := range storedClusters() {
		if c.version != version {
			continue
		}
		m := c.fill(t, nodes)
		if c.layout == "nodes" {
			testutil.Must(t, os.MkdirAll(c.path(""), 0o755))
			m.awaitCtl(backup, "backup", c.path("paxos.backup"))
		}
		testutil.Must(t, m.Kill()) // a graceful stop would put journalKeys into a snapshot
		for _, id := range m.processesWithDisks() {
			copyWithoutHost(t, m.DataDir(id), filepath.Join(c.path(c.layout), string(id)))
		}
		if c.layout == "nodes" {
			c.storeArchive(t, archive)
		}
	}
}

// fill returns a new cluster with the contents that checkContents expects. Machines keep their values on disk if the
// version supports that.
func (c storedCluster) fill(t *testing.T, p Programs) *mixedCluster {
	m := newStoppedCluster(t, p, layouts[c.layout])
	m.addFlags("--segment-bytes=16384", "--snapshot-slots=40")
	if c.layout == "machines" && c.version >= paxos.PacksVersion {
		m.addFlags("--values=disk")
	}
	m.Boot(time.Minute)
	if c.version > paxos.FirstVersion {
		m.AwaitVersion(c.version)
	}
	m.startAndAwaitReady()
	m.sendRequests([]string{fmt.Sprintf(`POST /lease - {"ttl":"8760h","lease":"%v"}`, storedLease)})
	m.put(savedKeys)
	if c.version > paxos.FirstVersion {
		m.enableUsers()
		m.sendRequests([]string{`PUT /auth/roles/readers - `, `PUT /auth/users/ann - {"no_password":true}`,
			`PUT /auth/users/ann/roles/readers - `})
	}
	for _, id := range m.IDs(paxos.LearnerRole) {
		m.await(id, string(id)+" has saved a snapshot", func(paxos.NodeID) string {
			m.put(keySet{"filler/1": "1"})
			if len(m.filesOf(id, "*.snapshot"))+len(m.filesOf(id, "*.root")) == 0 {
				return "it has none"
			}
			return ""
		})
	}
	m.put(journalKeys)
	return m
}

func (m *mixedCluster) put(keys keySet) {
	m.t.Helper()
	for key, value := range keys {
		path := "/kv/" + url.PathEscape(key)
		if key == leasedKey {
			path += fmt.Sprint("?lease=", storedLease)
		}
		m.sendRequests([]string{"PUT " + path + " - " + value})
	}
}

// storeArchive runs the stored cluster at its own version, and saves an archive of it with one more write.
func (c storedCluster) storeArchive(t *testing.T, p Programs) {
	m, dir := c.load(t, p), c.path("archive")
	m.addFlags("--raise-after=0")
	m.startProcesses()
	testutil.Must(t, os.Mkdir(dir, 0o755))
	follower := m.command(p, "backup", "--follow", "--every", "1s", "--to", dir)
	testutil.Must(t, follower.Start())
	m.awaitCtl(p, "backup", "verify", dir)
	m.put(archivedKeys)
	m.await("paxosctl", "the archive has the write", func(paxos.NodeID) string {
		if out, err := m.ctl(p, "backup", "changes", dir, "in the archive"); !strings.Contains(out, "put") {
			return fmt.Sprint(out, err)
		}
		return ""
	})
	testutil.Must(t, follower.Process.Signal(syscall.SIGTERM))
	_ = follower.Wait() // its exit code says that it was interrupted
	m.stop()
}

// copyWithoutHost copies a data directory, except for the files that name this host's processes and ports.
func copyWithoutHost(t *testing.T, from, to string) {
	testutil.Must(t, os.CopyFS(to, os.DirFS(from)))
	testutil.Must(t, filepath.WalkDir(to, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && (entry.Name() == "LOCK" || entry.Name() == "peers.json" || entry.Name() == "spare.tmp") {
			return os.Remove(path)
		}
		return err
	}))
}
