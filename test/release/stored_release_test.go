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

// testdata has the data directories that each release wrote, with every kind of command, and that release's answers to
// some queries. This test starts a cluster of today's programs on them. The cluster raises its version by itself, and
// must then still give those answers.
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
