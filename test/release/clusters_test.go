//go:build full

package release

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// storedCluster is a fixture: the data directories of a whole cluster that a release wrote, in testdata/clusters. Each
// cluster version also has a backup and an archive of its cluster of single nodes. The tests open them with today's
// programs, those of the working tree.
type storedCluster struct {
	version paxos.Number
	layout  string // "nodes" or "machines"
}

func (c storedCluster) String() string { return fmt.Sprintf("version%d/%s", c.version, c.layout) }

// path returns the path of a file or directory of the cluster's version.
func (c storedCluster) path(name string) string {
	return filepath.Join("testdata", "clusters", fmt.Sprint("version", c.version), name)
}

// storedClusters lists the fixtures of all versions, up to paxos.Reads, the newest that today's programs read.
func storedClusters() (list []storedCluster) {
	for version := paxos.FirstVersion; version <= paxos.Reads; version++ {
		if list = append(list, storedCluster{version, "nodes"}); version >= paxos.MachinesVersion {
			list = append(list, storedCluster{version, "machines"})
		}
	}
	return list
}

// forEachStoredCluster runs a test in parallel for each stored cluster, or without PAXOS_LONG for a random one.
func forEachStoredCluster(t *testing.T, clusters []storedCluster, test func(*testing.T, storedCluster)) {
	t.Parallel()
	for _, c := range testutil.Sample(t, 1, clusters) {
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			test(t, c)
		})
	}
}

// load returns a stopped cluster in which these processes, or else all, have copies of their stored directories.
func (c storedCluster) load(t *testing.T, p Programs, processes ...paxos.NodeID) *mixedCluster {
	t.Helper()
	m := newStoppedCluster(t, p, layouts[c.layout])
	m.actAsRoot()
	if len(processes) == 0 {
		processes = m.processesWithDisks()
	}
	for _, id := range processes {
		testutil.Must(t, os.CopyFS(m.DataDir(id), os.DirFS(filepath.Join(c.path(c.layout), string(id)))))
	}
	return m
}

// processesWithDisks returns the processes that have a data directory.
func (m *mixedCluster) processesWithDisks() []paxos.NodeID {
	return slices.DeleteFunc(m.processes(), func(id paxos.NodeID) bool {
		return slices.Contains(m.IDs(paxos.ClientRole), id) || slices.Contains(m.IDs(paxos.ProposerRole), id)
	})
}

// keySet maps keys to their values.
type keySet map[string]string

// The keys of a stored cluster. Its snapshots have savedKeys. Its journals and its backup also have journalKeys, and
// its archive also has archivedKeys. The keys below filler/ only make the learners save snapshots.
var (
	savedKeys = keySet{"colour": "green", "olá": "mundo", "binary": "\x00\xff\n", "empty": "",
		"large": strings.Repeat("large ", 300), leasedKey: "up"}
	journalKeys  = keySet{"in the journal": "1"}
	archivedKeys = keySet{"in the archive": "2"}
)

// The lease of a stored cluster, and its key.
const (
	storedLease kv.LeaseID = 0xa1
	leasedKey              = "nodes/a"
)

// checkContents checks that a store has the lease and the users of a stored cluster, and exactly these keys.
func (c storedCluster) checkContents(t *testing.T, store *client.Client, read client.Consistency, keys ...keySet) {
	t.Helper()
	ctx, got, want := harness.Context(t), keySet{}, keySet{}
	for _, part := range keys {
		maps.Copy(want, part)
	}
	for key, err := range store.Range(ctx, client.Prefix(""), read) {
		if testutil.Must(t, err); !strings.HasPrefix(key.Key, "filler/") {
			got[key.Key] = key.Text()
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("keys (-want +got):\n%s", diff)
	}
	lease, err := store.Lease(ctx, storedLease, read)
	if err != nil || !slices.Equal(lease.Keys, []string{leasedKey}) || lease.Remaining < 8000*time.Hour.Milliseconds() {
		t.Errorf("the lease is %+v: %v", lease, err)
	}
	if c.version == paxos.FirstVersion { // it has no users
		return
	}
	if ann, err := store.User(ctx, "ann", read); err != nil || !slices.Equal(ann.Roles, []string{"readers"}) {
		t.Errorf("the user ann is %+v: %v", ann, err)
	}
}

// checkServes checks that a cluster serves at a version that today's nodes support, and has the stored cluster's
// contents.
func (c storedCluster) checkServes(m *mixedCluster, keys ...keySet) {
	m.t.Helper()
	service := m.awaitService()
	store := m.Store(service)
	c.checkContents(m.t, store, client.Linearizable, keys...)
	_, err := store.Put(harness.Context(m.t), "filler/expires", "1", client.WithTTL(time.Hour))
	testutil.Must(m.t, err)
	status := m.Call(http.MethodGet, service, "/kv/colour", "")
	if needsUsers := c.version > paxos.FirstVersion; needsUsers != (status == http.StatusUnauthorized) {
		m.t.Errorf("a read without a user gets status %d", status)
	}
}

// awaitService waits until the first learner has paxos.OldestVersion or a higher one, and the first client service is
// ready. It returns that service.
func (m *mixedCluster) awaitService() paxos.NodeID {
	m.t.Helper()
	learner, service := m.IDs(paxos.LearnerRole)[0], m.IDs(paxos.ClientRole)[0]
	m.await(learner, "the cluster has a version that serves", func(paxos.NodeID) string {
		var h client.Health
		if !m.Get(learner, "/health", &h) || h.ClusterVersion == nil || h.ClusterVersion.Version < paxos.OldestVersion {
			return fmt.Sprintf("%+v", h.ClusterVersion)
		}
		return m.whyNotReady(service)
	})
	return service
}

// ctl runs paxosctl as root on the cluster, and returns what it prints.
func (m *mixedCluster) ctl(p Programs, args ...string) (string, error) {
	out, err := m.command(p, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("paxosctl %q: %w\n%s", args, err, out)
	}
	return string(out), err
}

func (m *mixedCluster) command(p Programs, args ...string) *exec.Cmd {
	password := filepath.Join(m.t.TempDir(), "password")
	testutil.Must(m.t, os.WriteFile(password, []byte(rootPassword), 0o600))
	c := exec.CommandContext(harness.Context(m.t), p.Ctl, args...)
	c.Env = append(c.Environ(), "PAXOS_DATA="+m.Options.Dir, "PAXOS_USER=root", "PAXOS_PASSWORD_FILE="+password)
	return c
}

// awaitCtl repeats a command of paxosctl until it succeeds, as nodes that have just started may not know each other.
func (m *mixedCluster) awaitCtl(p Programs, args ...string) {
	m.t.Helper()
	m.await("paxosctl", "paxosctl succeeds", func(paxos.NodeID) string {
		if _, err := m.ctl(p, args...); err != nil {
			return err.Error()
		}
		return ""
	})
}

// startProcesses starts these processes, or else all, and waits until they answer.
func (m *mixedCluster) startProcesses(processes ...paxos.NodeID) {
	m.t.Helper()
	nodes := local.NodesOf(processes...)
	testutil.Must(m.t, m.Start(nodes...), m.WaitAnswering(harness.Context(m.t), nil, nodes...))
}

// TestStoredClusterRaisesItselfWithoutAMember upgrades by "stop all, replace, start", with --raise-after 0, while some
// members stay down. The cluster must still reach a version that serves. The other members join later, on their old
// directories.
func TestStoredClusterRaisesItselfWithoutAMember(t *testing.T) {
	forEachStoredCluster(t, storedClusters(), func(t *testing.T, c storedCluster) {
		m := c.load(t, todaysPrograms(t))
		m.addFlags("--raise-after=0")
		m.startProcesses(map[string][]paxos.NodeID{
			"nodes":    {"acceptor1", "acceptor2", "learner1", "proposer1", "client1"},
			"machines": {"m1", "m2"},
		}[c.layout]...)
		c.checkServes(m, savedKeys, journalKeys)
		m.startProcesses(m.processesWithDisks()...)
		for _, id := range slices.Concat(m.IDs(paxos.AcceptorRole), m.IDs(paxos.LearnerRole)) {
			m.await(id, string(id)+" is ready", m.whyNotReady)
		}
		m.awaitEqualSnapshots()
	})
}

// TestStoredBackupAndArchiveRestore restores the backup and the archive of each version. All archives were written
// by release 6 or a later one, from the log of a cluster of their version.
func TestStoredBackupAndArchiveRestore(t *testing.T) {
	clusters := slices.DeleteFunc(storedClusters(), func(c storedCluster) bool { return c.layout != "nodes" })
	forEachStoredCluster(t, clusters, func(t *testing.T, c storedCluster) {
		c.checkServes(restore(t, c.path("paxos.backup")), savedKeys, journalKeys)
		c.checkServes(restore(t, c.path("archive")), savedKeys, journalKeys, archivedKeys)
	})
}

// restore returns a new machine that has restored a backup or an archive. --raise-after must not matter to it.
func restore(t *testing.T, source string) *mixedCluster {
	t.Helper()
	m := newStoppedCluster(t, todaysPrograms(t), local.Options{Machines: 1, Args: []string{"--raise-after=0"}})
	m.actAsRoot()
	m.startProcesses()
	m.awaitCtl(todaysPrograms(t), "restore", source)
	return m
}
