//go:build full

package replica_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

var rewrite = flag.Bool("write", false, "write the newest version's directory anew; only until it is released")

// Each testdata directory was written at one cluster version, up to the newest (paxos.Reads). It has a snapshot with an
// idempotency key, and a log beyond it.
func TestStoredDirectoryOpens(t *testing.T) {
	t.Parallel()
	for version := paxos.Number(4); version <= paxos.Reads; version++ {
		stored := fmt.Sprint("testdata/version", version)
		t.Run(stored, func(t *testing.T) { openStored(t, stored, *rewrite && version == paxos.Reads) })
	}
}

func openStored(t *testing.T, stored string, writeFirst bool) {
	t.Parallel()
	c := replicatest.NewCluster(t, 1, newCounter, "--snapshot-slots=16", "--segment-bytes=65536")
	proposeFirstKey := func() string {
		result, err := c.Replicas[0].ProposeOnce(timeoutCtx(t, testTimeout), "first", []byte("a"))
		testutil.Must(t, err)
		return string(result)
	}
	if writeFirst {
		awaitNewestVersion(t, c.Configs[0].Dir)
		proposeFirstKey()
		for range 39 {
			propose(t, c.Replicas[0], "a")
		}
		c.Stop(0)
		saveTestdata(t, c.Configs[0].Dir, stored)
	}
	c.LoseDisk(0)
	testutil.Must(t, os.CopyFS(c.Configs[0].Dir, os.DirFS(stored)))
	c.Start(0)
	if again, next := proposeFirstKey(), propose(t, c.Replicas[0], "a"); again != "1" || next != "41" {
		t.Errorf("the key returns %s, and the next count is %s", again, next)
	}
}

func awaitNewestVersion(t *testing.T, dir string) {
	testutil.Until(t, "the version is raised", func() bool {
		identity, _, err := wal.ReadIdentity(wal.OS(), filepath.Join(dir, "acceptor"))
		return err == nil && identity.Version == paxos.Reads
	})
}

// saveTestdata copies a data directory to the testdata directory stored.
func saveTestdata(t *testing.T, dir, stored string) {
	testutil.Must(t, os.RemoveAll(stored), os.CopyFS(stored, os.DirFS(dir)))
	for _, pattern := range []string{"LOCK", "*/LOCK", "*/spare.tmp", "*/peers.json"} { // specific to this host
		names, _ := filepath.Glob(filepath.Join(stored, pattern))
		for _, name := range names {
			testutil.Must(t, os.Remove(name))
		}
	}
}

// The machine is ahead of the directory's partial snapshot, so the result of the second key is only in a receipt.
func TestStoredDirectoryOfADiskMachineOpens(t *testing.T) {
	t.Parallel()
	const stored = "testdata/disk5"
	machine := &diskCounter{}
	c := replicatest.NewDiskCluster(t, 1, func(string) (*diskCounter, error) { return machine, nil },
		"--segment-bytes=65536")
	if *rewrite && paxos.Reads == 5 {
		awaitNewestVersion(t, c.Configs[0].Dir)
		proposeOnce(t, c.Replicas[0], "first", "a")
		c.Stop(0)
		c.Start(0)
		proposeOnce(t, c.Replicas[0], "second", "a")
		c.Stop(0)
		saveTestdata(t, c.Configs[0].Dir, stored)
		snapshots, _ := filepath.Glob(stored + "/learner/*.snapshot")
		text, err := json.Marshal(machine.contents())
		testutil.Must(t, err, os.Remove(snapshots[1]), os.WriteFile(stored+"/machine.json", text, 0o600))
	}
	c.LoseDisk(0)
	machine = &diskCounter{}
	text, err := os.ReadFile(stored + "/machine.json")
	testutil.Must(t, err, json.Unmarshal(text, &machine.committed), os.CopyFS(c.Configs[0].Dir, os.DirFS(stored)))
	c.Start(0)
	for i, key := range []string{"first", "second", "new"} {
		if got := proposeOnce(t, c.Replicas[0], key, "a"); got != fmt.Sprint(i+1) {
			t.Errorf("the key %q returns %s", key, got)
		}
	}
}
