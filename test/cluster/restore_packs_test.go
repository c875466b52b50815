//go:build full

package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// hasRootFile reports whether a host has a snapshot root, which means that its values are on disk.
func hasRootFile(h *testcluster.Host) bool {
	return slices.ContainsFunc(h.Disk.Files(), func(name string) bool { return path.Ext(name) == ".root" })
}

// copyDamaged copies a stopped host's learner directory, with each file renamed to *.aside. One value is damaged in all
// of them.
func copyDamaged(t *testing.T, h *testcluster.Host, value string) string {
	dir := t.TempDir()
	for _, name := range h.Disk.Files() {
		if path.Dir(name) != h.Dir(paxos.LearnerRole) {
			continue
		}
		to := dir
		if h.Role == "" {
			to = filepath.Join(dir, "learner")
		}
		b, err := h.Disk.Content(name)
		if path.Ext(name) != ".root" {
			b = []byte(strings.ReplaceAll(string(b), value, strings.ToUpper(value)))
		}
		testutil.Must(t, err, os.MkdirAll(to, 0o700),
			os.WriteFile(filepath.Join(to, path.Base(name)+".aside"), b, 0o400))
	}
	return dir
}

func TestRestoreOfAStateOnDisk(t *testing.T) {
	for _, machines := range []int{0, 3} {
		o := testcluster.Options{Machines: machines, Flags: []string{"--values=disk"}}
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
			h, learners := c.With(paxos.ClientRole)[0], c.With(paxos.LearnerRole)
			wantCtl := func(code int, text string, args ...string) {
				t.Helper()
				if r := c.Paxosctl(args...); r.Code != code || !strings.Contains(r.Err, text) {
					t.Fatalf("%v: %v", args, r)
				}
			}
			c.Sleep(5 * time.Second) // until the values have moved to disk
			testutil.Must(t, h.Put("a", "apple").Err(), h.Put("b", "berry").Err())
			backup := filepath.Join(t.TempDir(), "backup")
			wantCtl(exit.OK, "", "backup", backup)
			etcd, err := saveEtcdSnapshot(t, h, "")
			testutil.Must(t, err, h.Put("a", "changed").Err())
			wantCtl(exit.OK, "", "restore", backup, "--prefix", "a", "--overwrite")
			c.Sleep(time.Second) // until all learners have applied the writes
			learners[0].Stop()
			learners[1].Stop()
			one, two := copyDamaged(t, learners[0], "apple"), copyDamaged(t, learners[1], "berry")
			wantCtl(exit.Failure, "the directories of other learners", "restore", one)
			for _, args := range [][]string{{backup}, {etcd}, {one, two}} {
				h, _ := restoreOntoNewMachine(t, c, args...)
				h.Kill()
				h.Start()
				c.Await("a read", func() error { return h.Get("a").Want(200, "apple") })
				if err := h.Get("b").Want(200, "berry"); err != nil || !hasRootFile(h) {
					t.Errorf("%v: %v; the files are %v", args, err, h.Disk.Files())
				}
			}
		})
	}
}

func TestRestoreMovesValuesToDisk(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		testutil.Must(t, c.Hosts[0].Put("k", "v").Err())
		file, err := saveEtcdSnapshot(t, c.Hosts[0], "")
		testutil.Must(t, err)
		h, _ := restoreOntoNewMachine(t, c, file, "--values=disk")
		if err := h.Get("k").Want(200, "v"); err != nil || !hasRootFile(h) {
			t.Errorf("%v; the files are %v", err, h.Disk.Files())
		}
		for values, code := range map[string]int{"disk": exit.OK, "memory": exit.Conflict, "tape": exit.Usage} {
			if r := h.Paxosctl("restore", file, "--values", values); r.Code != code {
				t.Errorf("repeated with --values %s: %v", values, r)
			}
		}
	})
}

func TestInstallOfAStateOnDiskMayBeRepeated(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Stopped: true}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Host("learner1")
		h.Start()
		install := func(value string) error {
			importer := kv.NewImporter()
			testutil.Must(t, importer.Put(kv.KeyValue{Key: "k", Value: value, Create: 2, Mod: 2, Version: 1}))
			state, _ := importer.Finish(2)
			state = state.ForDisk().Successor(1)
			var body strings.Builder
			seeds := paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"}}
			_, err := snapshot.Write(&body,
				snapshot.Header{Cluster: paxos.ClusterID{8}, Config: seeds.Stamp(), Slot: state.Applied() - 1}, state)
			testutil.Must(t, err)
			return h.Do(paxos.LearnerRole, "PUT /snapshot", body.String()).Err()
		}
		for range 2 {
			c.Await("the state", func() error { return install("v") })
			testutil.Must(t, install("v"))
			if err := install("w"); err == nil || !strings.Contains(err.Error(), "another state") {
				t.Errorf("installing a different state = %v, want a refusal", err)
			}
			h.Kill()
			h.Start()
		}
	})
}

func TestRecoverOfAStateOnDisk(t *testing.T) {
	runWithDriver(t, tenNodes("--values=disk"), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.PutNew(written, 20)
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		if missing := c.CountMissing(written, c.runRecovery("").Revision); missing > 0 ||
			!hasRootFile(c.host("learner1")) {
			t.Errorf("%d keys are missing; the files are %v", missing, c.host("learner1").Disk.Files())
		}
		c.AwaitEqualStates()
	})
}

// A running backup keeps removed packs open, so their disk space stays in use.
func TestStalledBackupEndsWithinAMinute(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		for key := range 8 {
			testutil.Must(t, h.Put(fmt.Sprint(key), strings.Repeat("v", 1<<20)).Err())
		}
		state, err := client.NodeClientOf(c.Client()).Snapshot(t.Context(),
			h.Address(testcluster.Port(paxos.LearnerRole)), nodeclient.SnapshotOptions{})
		testutil.Must(t, err)
		defer state.Close()
		c.Sleep(time.Minute)
		if _, err := state.WriteTo(io.Discard); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("the backup ends with %v", err)
		}
	})
}

func TestRestoreOntoThreeLearnersLeavesNoTwins(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "backup")
	runSpaceCluster(t, testcluster.Options{Machines: 1}, func(c spaceCluster) {
		c.putLargeValues(3)
		if r := c.Paxosctl("backup", backup); r.Code != exit.OK {
			c.t.Fatal(r)
		}
	})
	testcluster.Run(t, testcluster.Options{Machines: 3, Stopped: true}, func(t *testing.T, c *testcluster.Cluster) {
		for _, h := range c.Hosts {
			h.Start()
		}
		c.Sleep(3 * time.Second) // until gossip has found all nodes
		if r := c.Paxosctl("restore", backup, "--values=disk"); r.Code != exit.OK {
			t.Fatal(r)
		}
		c.Sleep(10 * time.Second)
		for _, h := range c.Hosts {
			if files := strings.Join(h.Disk.Files(), " "); !hasRootFile(h) || strings.Contains(files, ".twin") {
				t.Errorf("%s has %s", h, files)
			}
		}
	})
}
