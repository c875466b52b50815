//go:build full

package release

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// startOutdatedCluster returns a cluster of the last release, on directories of testdata, whose cluster version is
// below paxos.OldestVersion, the lowest that today's tree works with. --raise-after 0 keeps the version from rising.
func startOutdatedCluster(t *testing.T, layout string) *mixedCluster {
	t.Helper()
	m := storedCluster{paxos.OldestVersion - 1, layout}.load(t, lastRelease(t))
	m.addFlags("--raise-after=0")
	m.Boot(2 * time.Minute)
	m.CheckServes(m.IDs(paxos.ClientRole)[0], "held")
	return m
}

// raiseVersion repeats paxosctl version --raise while it fails. Just after a machine has restarted, a learner does
// not know yet which version that machine supports.
func (m *mixedCluster) raiseVersion() {
	m.t.Helper()
	m.await("paxosctl", "the version is raised", func(paxos.NodeID) string {
		if _, err := m.ctl(todaysPrograms(m.t), "version", "--raise"); err != nil {
			return err.Error()
		}
		return ""
	})
	out, err := m.ctl(todaysPrograms(m.t), "version")
	if want := fmt.Sprintf("cluster version %d\n", Last().Version); err != nil || !strings.Contains(out, want) {
		m.t.Errorf("after the raise, paxosctl version says %q, %v", out, err)
	}
	m.AwaitVersion(Last().Version)
}

// TestNodeRefusesAClusterWithTooLowAVersion upgrades one process of each kind in a cluster of the last release whose
// version is below paxos.OldestVersion. The process must exit, name the command that raises the version, and leave its
// directory unchanged so that it can be rolled back.
func TestNodeRefusesAClusterWithTooLowAVersion(t *testing.T) {
	t.Parallel()
	for _, layout := range testutil.Size([]string{"machines"}, []string{"machines", "nodes"}) {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			m := startOutdatedCluster(t, layout)
			processes, ignored := []paxos.NodeID{"acceptor1", "learner1", "client1", "proposer1"}, []string{}
			if layout == "machines" { // a machine writes its lock file before it checks the version
				processes, ignored = []paxos.NodeID{"m1"}, []string{"LOCK"}
			}
			for _, process := range processes {
				m.awaitSafeToStop(process)
				m.stop(process)
				output := m.startExpectingRefusal(process, todaysPrograms(t), ignored...)
				if !strings.Contains(output, "paxosctl version --raise") {
					t.Errorf("today's %s prints %q, want it to name paxosctl version --raise", process, output)
				}
				if layout == "machines" {
					if out, err := m.ctl(todaysPrograms(t), "version", "--raise"); err == nil {
						t.Errorf("a raise without %s succeeds: %s", process, out)
					}
				}
				m.restartWith(process, lastRelease(t))
			}
			m.raiseVersion()
			for _, process := range processes {
				m.restartWith(process, todaysPrograms(t))
			}
			m.CheckServes(m.IDs(paxos.ClientRole)[0], "raised")
			m.awaitEqualSnapshots()
			m.CheckAlive()
		})
	}
}

// TestNodeKeepsRunningBesideALearnerThatReportsAnOldVersion starts today's nodes (newcomers) beside the only running
// learner (survivor) of a cluster whose version was raised. That learner is of the last release, and reports the
// version of its snapshot, which is from before the raise. Today's nodes cannot know the real version: their only
// directory is a learner's from before the raise. They must not exit.
func TestNodeKeepsRunningBesideALearnerThatReportsAnOldVersion(t *testing.T) {
	t.Parallel()
	for _, layout := range testutil.Size([]string{"machines"}, []string{"machines", "nodes"}) {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			m, outdated := startOutdatedCluster(t, layout), t.TempDir()
			survivor, newcomers := paxos.NodeID("m1"), []paxos.NodeID{"m2"}
			if layout == "nodes" {
				survivor, newcomers = "learner1", []paxos.NodeID{"learner2", "client1", "proposer1"}
			}
			dir := m.DataDir(m.IDs(paxos.LearnerRole)[1])
			m.stop(newcomers[0])
			testutil.Must(t, os.CopyFS(outdated, os.DirFS(dir)))
			m.startProcesses(newcomers[0])
			m.raiseVersion()
			testutil.Must(t, m.Kill(), os.RemoveAll(m.DataDir(newcomers[0])), os.CopyFS(dir, os.DirFS(outdated)))

			m.startProcesses(survivor)
			learner := m.IDs(paxos.LearnerRole)[0]
			m.await(learner, "the survivor reports the old version", func(paxos.NodeID) string {
				return jsonMismatch(m.query(string(learner)+" /health"),
					fmt.Sprintf(`{"cluster_version":{"version":"%d"}}`, paxos.OldestVersion-1))
			})
			m.setPrograms(todaysPrograms(t), newcomers...)
			m.startProcesses(newcomers...)
			m.awaitGossip(local.NodesOf(newcomers...), learner)
			isNewcomer := func(id paxos.NodeID) bool { return slices.Contains(newcomers, id) }
			m.startProcesses(slices.DeleteFunc(m.processes(), isNewcomer)...)
			got, err := m.Store().Get(harness.Context(t), "served")
			if err != nil || got.Text() != "held" {
				t.Errorf("Get with a quorum = %v, %v; want the value from before the raise", got, err)
			}
			m.AwaitVersion(Last().Version)
			m.CheckAlive()
		})
	}
}

// awaitGossip waits until these nodes have heard of a peer.
func (m *mixedCluster) awaitGossip(nodes []paxos.NodeID, peer paxos.NodeID) {
	m.t.Helper()
	for _, id := range nodes {
		m.await(id, fmt.Sprint(id, " has heard of ", peer), func(paxos.NodeID) string {
			if text, err := m.Read(id, "/gossip/nodes"); !strings.Contains(string(text), string(peer)) {
				return fmt.Sprintf("%s, %v", text, err)
			}
			return ""
		})
	}
}

// startExpectingRefusal starts a process with programs that must exit without changing any file in its directory,
// except files with the ignored names. It returns what the process printed.
func (m *mixedCluster) startExpectingRefusal(process paxos.NodeID, p Programs, ignored ...string) string {
	m.t.Helper()
	nodes := local.NodesOf(process)
	before := digests(m.t, m.DataDir(process), ignored)
	testutil.Must(m.t, os.Truncate(m.LogFile(nodes[0]), 0))
	m.setPrograms(p, process)
	testutil.Must(m.t, m.Start(nodes...))
	hasEnded := func() bool { return m.State(nodes[0]).Status == local.Stopped }
	m.Await(testutil.Patience, string(process)+" exits", hasEnded)
	if diff := cmp.Diff(before, digests(m.t, m.DataDir(process), ignored)); diff != "" {
		m.t.Errorf("%s changed its directory (-before +after):\n%s", process, diff)
	}
	output, err := os.ReadFile(m.LogFile(nodes[0]))
	testutil.Must(m.t, err)
	return string(output)
}

// digests returns the digest of each file below dir, which may be missing.
func digests(t *testing.T, dir string, ignored []string) map[string]string {
	t.Helper()
	found := map[string]string{}
	testutil.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if path == dir && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() || slices.Contains(ignored, entry.Name()) {
			return err
		}
		content, err := os.ReadFile(path)
		found[strings.TrimPrefix(path, dir)] = fmt.Sprintf("%x", sha256.Sum256(content))
		return err
	}))
	return found
}
