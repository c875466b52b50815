//go:build full

package release

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/failpoint"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// stepTimeout allows for a start with a large store, on a busy host.
const stepTimeout = 10 * time.Minute

// testPut describes a put. Its value has about size bytes, and is derived from the key and the number.
type testPut struct {
	key          string
	number, size int
}

func (p testPut) value() string {
	return strings.Repeat(fmt.Sprintf("%20s%12d", p.key, p.number), p.size/32)
}

// moveValuesToDiskUntil restarts learner1 with --values disk, and waits until it has killed itself at a failpoint: a
// named step in the code.
func (m *mixedCluster) moveValuesToDiskUntil(step string) {
	m.t.Helper()
	usual, withFailpoint := m.Options, m.Options
	withFailpoint.Program = append([]string{"env", failpoint.Variable + "=" + step + "=kill"}, usual.Program...)
	withFailpoint.Args = append(slices.Clone(usual.Args), "--values=disk")
	m.SetOptions(withFailpoint)
	testutil.Must(m.t, m.Kill("learner1"), m.Start("learner1"))
	m.Await(stepTimeout, "learner1 reaches "+step, func() bool { return m.State("learner1").Status == local.Stopped })
	m.t.Logf("killed at %s, with %d packs", step, len(m.filesOf("learner1", "*.pack")))
	m.SetOptions(usual)
}

func (m *mixedCluster) filesOf(id paxos.NodeID, pattern string) []string {
	names, err := filepath.Glob(filepath.Join(m.DataDir(id), pattern))
	testutil.Must(m.t, err)
	return names
}

// TestStoredPacksAreReadWhole opens the data directories that each release wrote with its values on disk, in packs.
// Today's programs must answer every query as that release did. With -store, the test first writes the directories of
// paxos.Reads, the newest version.
func TestStoredPacksAreReadWhole(t *testing.T) {
	t.Parallel()
	const dir = "testdata/packs"
	if *storeFlag {
		o := smallestCluster
		o.Args = append(slices.Clone(o.Args), "--values=disk")
		saveTodaysDirectories(t, o, dir)
	}
	for version := paxos.PacksVersion; version <= paxos.Reads; version++ {
		newStoppedCluster(t, todaysPrograms(t),
			smallestCluster).checkStoredDirectories(filepath.Join(dir, fmt.Sprint("version", version)), "*.root")
	}
}
