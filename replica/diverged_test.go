package replica_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// restoreOnNewDisks starts all hosts, which must be down, on new disks, and restores a backup with paxosctl.
func restoreOnNewDisks(t *testing.T, c *testcluster.Cluster, backup []byte) {
	t.Helper()
	for _, h := range c.Hosts {
		h.Wipe()
	}
	c.Start()
	c.Sleep(3 * time.Second) // for gossip
	file := filepath.Join(t.TempDir(), "backup")
	testutil.Must(t, os.WriteFile(file, backup, 0o600))
	if result := c.Paxosctl("restore", file); result.Code != 0 || strings.Contains(result.Out, "KEYS") {
		t.Fatal(result)
	}
}
