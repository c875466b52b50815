//go:build release

package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// nextVersion is the cluster version of the release that follows the last one. paxos.Reads is the newest version that
// today's tree, the working tree, can read.
var nextVersion = max(paxos.Reads, Last().Version+1)

// nextRelease returns today's programs, built to read nextVersion even while today's tree has no new format.
func nextRelease(t *testing.T) Programs {
	if paxos.Reads == nextVersion {
		return todaysPrograms(t)
	}
	return buildOnce(t, "next", func(t testing.TB, dir string) Programs {
		testutil.DependOnProduct(t)
		source := filepath.Join(testutil.Root(t), "paxos", "version.go")
		text, err := os.ReadFile(source)
		testutil.Must(t, err)
		before, after, found := strings.Cut(string(text), fmt.Sprint("\tReads Number = ", paxos.Reads))
		if !found {
			t.Fatalf("%s does not define Reads", source)
		}
		changed, overlay := filepath.Join(t.TempDir(), "version.go"), filepath.Join(t.TempDir(), "overlay.json")
		replace, err := json.Marshal(map[string]any{"Replace": map[string]string{source: changed}})
		testutil.Must(t, err, os.WriteFile(overlay, replace, 0o600),
			os.WriteFile(changed, fmt.Append(nil, before, "\tReads Number = ", nextVersion, after), 0o600))
		ctl, err := testutil.Builder{Flags: []string{"-overlay", overlay}}.Build("paxos/cmd/paxosctl", dir)
		testutil.Must(t, err)
		return Programs{Ctl: ctl}
	})
}

// TestTheLastReleaseLeavesARaisedClusterAlone upgrades a cluster to a release with a higher cluster version. The
// version is not raised while one node runs the last release, nor with --raise-after 0, so a node can be rolled back.
// After the raise, the last release's nodes must refuse to start, name the release that is needed, and change nothing
// on their disks.
func TestTheLastReleaseLeavesARaisedClusterAlone(t *testing.T) {
	t.Parallel()
	old, next := lastRelease(t), nextRelease(t)
	m := startCluster(t, old, local.Options{Args: []string{"--snapshot-slots=20"}})
	store, learner := m.Store(), m.NodesWithRole(paxos.LearnerRole)[0].Address
	put := func(value string) {
		t.Helper()
		for range 50 {
			_, err := store.Put(t.Context(), "key", value)
			testutil.Must(t, err)
		}
	}
	put("before")
	m.addFlags("--raise-after=0")
	for _, id := range m.processes() {
		m.restartWith(id, next)
	}
	m.await("learner1", "all nodes read the next version, and it is not raised", func(paxos.NodeID) string {
		return jsonMismatch(m.query("learner1 /health"),
			fmt.Sprintf(`{"cluster_version":{"version":"%d","missing":[],"raised_in_seconds":null}}`, Last().Version))
	})
	put("held")
	m.restartWith("learner2", old)
	m.await("learner1", "learner2 blocks the raise", func(paxos.NodeID) string {
		return jsonMismatch(m.query("learner1 /health"), `{"cluster_version":{"missing":["learner2"]}}`)
	})
	if _, err := client.NodeClientOf(store).RaiseVersion(t.Context(), learner); !errors.Is(err, client.ErrConflict) ||
		!strings.Contains(err.Error(), "[learner2]") ||
		!strings.Contains(err.Error(), "upgrade them first") {
		t.Fatalf("RaiseVersion = %v, want a conflict that names learner2", err)
	}
	m.restartWith("learner2", next)
	m.await("learner1", "the version is raised", func(paxos.NodeID) string {
		if v, err := client.NodeClientOf(store).RaiseVersion(t.Context(), learner); err != nil ||
			v.Version != nextVersion {
			return fmt.Sprint(v, err)
		}
		return ""
	})
	put("after")
	m.checkLastReleaseRefuses(nextVersion)
	m.setPrograms(next, m.processes()...)
	m.startAndAwaitReady()
	if got, err := store.Get(t.Context(), "key"); err != nil || got.Text() != "after" {
		t.Errorf("Get after the last upgrade = %+v, %v; want \"after\"", got, err)
	}
	m.awaitEqualSnapshots()
}

// TestAClusterOfTodayGoesBackToTheLastRelease rolls a cluster that today's nodes created back to the last release. If
// today's version is higher, the cluster starts with that version, and the last release must refuse its directories.
func TestAClusterOfTodayGoesBackToTheLastRelease(t *testing.T) {
	t.Parallel()
	for name, o := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := startCluster(t, todaysPrograms(t), withFrequentSnapshots(o))
			if paxos.Reads > Last().Version {
				m.checkLastReleaseRefuses(paxos.Reads)
			} else {
				m.rollUnderLoad(lastRelease(t))
			}
		})
	}
}

// checkLastReleaseRefuses stops a cluster of a higher version, and starts the last release on each of its directories.
func (m *mixedCluster) checkLastReleaseRefuses(version paxos.Number) {
	m.t.Helper()
	needed := fmt.Sprintf("release %d or a later one", version)
	withDisks := append(m.IDs(paxos.AcceptorRole), m.IDs(paxos.LearnerRole)...)
	for _, id := range withDisks {
		m.Await(testutil.Patience, string(id)+" has stored the version", func() bool {
			identity, err := os.ReadFile(filepath.Join(m.DataDir(id), "identity"))
			return err == nil && strings.Contains(string(identity), needed)
		})
	}
	m.stop()
	for _, id := range withDisks {
		output := m.startExpectingRefusal(local.ProcessOf(id), lastRelease(m.t), "LOCK") // LOCK names its last owner
		if !strings.Contains(output, needed) || strings.Contains(output, "emptied") {
			m.t.Errorf("the last release's %s prints %q, want %q and no advice to empty it", id, output, needed)
		}
	}
}
