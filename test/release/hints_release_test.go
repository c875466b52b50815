//go:build release

package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// awaitCtl repeats a command of today's paxosctl until it prints a text, or succeeds if the text is empty.
func (m *mixed) awaitCtl(now Programs, text string, args ...string) {
	m.t.Helper()
	m.await("paxosctl", strings.Join(args, " "), func(paxos.NodeID) string {
		out, err := exec.Command(now.Ctl, append(args, "--data", m.Options.Dir)...).CombinedOutput()
		if !strings.Contains(string(out), text) || text == "" && err != nil {
			return "it prints " + string(out)
		}
		return ""
	})
}

func (m *mixed) loseDisks(ids ...paxos.NodeID) {
	testutil.Must(m.t, m.Kill(ids...))
	for _, id := range ids {
		testutil.Must(m.t, os.RemoveAll(m.DataDir(id)))
	}
}

func TestHintOfRecoverForLearnersOfTheLastRelease(t *testing.T) {
	forReleases(t, []Release{Last()}, func(t *testing.T, old, now Programs) {
		m, written := start(t, old, now, local.Options{}, "learner1", "learner2"), harness.Written{}
		m.PutNew(written, 20)
		acceptors, backup := m.IDs(paxos.AcceptorRole), filepath.Join(t.TempDir(), "backup")
		m.loseDisks(acceptors...)
		testutil.Must(t, m.Start(acceptors...))
		m.awaitCtl(now, testutil.Hint("start all nodes with this release, and add that backup"),
			"recover", "--accept-loss")
		m.awaitCtl(now, "", "backup", "--stale", backup)
		testutil.Must(t, m.Kill("learner1", "learner2"))
		m.switchTo()
		testutil.Must(t, m.Start("learner1", "learner2"))
		m.awaitCtl(now, "", "recover", "--accept-loss", backup)
		m.CheckWritten(written)
	})
}

func TestHintOfRestoreForNodesOfTheFirstRelease(t *testing.T) {
	forReleases(t, All[:1], func(t *testing.T, old, now Programs) {
		m, written := start(t, old, now, local.Options{}), harness.Written{}
		m.PutNew(written, 20)
		backup := filepath.Join(t.TempDir(), "backup")
		m.awaitCtl(now, "", "backup", backup)
		var all []paxos.NodeID
		for _, n := range m.Nodes() {
			all = append(all, n.ID)
		}
		m.loseDisks(all...)
		m.switchTo(all...)
		testutil.Must(t, m.Start(all...))
		m.awaitCtl(now, testutil.Hint("start all nodes with this release, and repeat the command"), "restore", backup)
		testutil.Must(t, m.Kill(all...))
		m.switchTo()
		testutil.Must(t, m.Start(all...))
		m.awaitCtl(now, "", "restore", backup)
		m.CheckWritten(written)
	})
}
