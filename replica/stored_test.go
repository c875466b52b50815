package replica_test

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

var write = flag.Bool("write", false, "write testdata/version4 anew; only until that version is released")

// The directory has a snapshot with an idempotency key, and a log beyond it.
func TestStoredDirectoryOpens(t *testing.T) {
	t.Parallel()
	const stored = "testdata/version4"
	c := replicatest.NewCluster(t, 1, newCounts, "--snapshot-slots=16", "--segment-bytes=65536")
	once := func() string {
		result, err := c.Replicas[0].ProposeOnce(within(t, patience), "first", []byte("a"))
		testutil.Must(t, err)
		return string(result)
	}
	if *write {
		once()
		for range 39 {
			propose(t, c.Replicas[0], "a")
		}
		c.Stop(0)
		testutil.Must(t, os.RemoveAll(stored), os.CopyFS(stored, os.DirFS(c.Configs[0].Dir)))
		for _, pattern := range []string{"LOCK", "*/LOCK", "*/spare.tmp", "*/peers.json"} { // of this host
			names, _ := filepath.Glob(filepath.Join(stored, pattern))
			for _, name := range names {
				testutil.Must(t, os.Remove(name))
			}
		}
	}
	c.LoseDisk(0)
	testutil.Must(t, os.CopyFS(c.Configs[0].Dir, os.DirFS(stored)))
	c.Start(0)
	if again, next := once(), propose(t, c.Replicas[0], "a"); again != "1" || next != "41" {
		t.Errorf("the key returns %s, and the next count is %s", again, next)
	}
}
