//go:build release

package release

import (
	"path/filepath"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// TestStoredDirectoriesKeepTheirKeysThroughTheRaise starts a whole cluster with the default --raise-after on the
// directories that hold every kind of command.
func TestStoredDirectoriesKeepTheirKeysThroughTheRaise(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob("testdata/*/version*/answers.txt")
	if testutil.Must(t, err); len(dirs) == 0 {
		t.Fatal("no directory is stored")
	}
	for _, answers := range dirs {
		dir := filepath.Dir(answers)
		t.Run(dir, func(t *testing.T) {
			t.Parallel()
			m := newStoppedCluster(t, todaysPrograms(t), smallestCluster)
			m.copyDirectories(dir)
			m.actAsRoot()
			m.startProcesses()
			m.awaitService()
			m.compareAnswers(dir, "applied_watermark", "session_token", "next") // a leader adds slots
			_, err := m.Store().Put(harness.Context(t), "expires", "1", client.WithTTL(time.Hour))
			testutil.Must(t, err)
		})
	}
}
