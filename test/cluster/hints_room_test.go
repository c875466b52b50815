//go:build release

package cluster

// A hint is a message of paxosctl, a log or an HTTP response that tells an operator what to do. Each test causes a
// fault, waits for the hint that names its remedy, and follows that advice. runHintScenario first writes hintKeys keys,
// and at the end checks that the cluster serves and still has them.
//
// FillDisk(size, free) fills a disk with other programs' files. putLargeValues(n) writes n values of 100 KB.

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/test/support/testcluster"
)

func oneOfEachWith(flags ...string) testcluster.Options {
	return testcluster.Options{Nodes: testcluster.OneOfEach(), Flags: flags}
}

func TestHintsOnOtherFilesAtAnAcceptor(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		c.host("acceptor1").FillDisk(100e6, 2e6)
		c.awaitCtlHint("explain", "remove other files, or give the acceptor a larger disk")
		c.awaitCtlHint("member remove acceptor2", "nothing was changed; make room on the disk of")
		c.host("acceptor1").RemoveOtherFiles()
		c.awaitCtl("member remove acceptor2", exit.OK, "")
		c.remove("acceptor2")
	})
}

func TestHintsOnTheLimitOfTheJournal(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--disk-limit-bytes=4000000", "--values=memory"), func(c *driver) {
		c.host("learner1").FillDisk(100e6, 0)
		c.asSpaceCluster().awaitPut("k", strings.Repeat("v", 100_000), http.StatusInsufficientStorage, "")
		c.awaitCtlHint("explain", "check that learners run and have room")
		c.host("learner1").RemoveOtherFiles()
	})
}

func TestHintsOnOtherFilesAtALearner(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3, "--values=memory", "--snapshot-bytes=2000000"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(20)
		m1 := c.host("m1")
		m1.FillDisk(60e6, 12e6)
		c.asSpaceCluster().putLargeValues(150)
		c.awaitCtlHint("explain", "remove other files, or give the learner a larger disk")
		c.awaitCtlHint("explain --can-stop m2", "make room on the disk of")
		m1.RemoveOtherFiles()
		c.awaitCtl("explain --can-stop m2", exit.OK, "")
	})
}

func TestHintOnOtherFilesAtAMachine(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(1, "--values=disk", "--snapshot-bytes=4194304"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(150)
		c.restart("") // the restart saves a snapshot
		c.host("m1").FillDisk(100e6, 0)
		c.awaitCtlHint("explain", "or delete keys to free its learner's room")
		c.asSpaceCluster().deleteLargeValues()
		c.ctl("compact --keep 1") // the store may have compacted by itself
	})
}

func TestHintOnAMachineThatStartsOnAFullDisk(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		c.stop("m2")
		c.host("m2").Wipe()
		c.host("m2").FillDisk(100e6, 0)
		c.start("m2")
		c.awaitCtlHint("explain", "returns by itself; if it does not, make room")
		c.host("m2").RemoveOtherFiles()
	})
}

func TestHintOnASmallVolume(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--values=memory"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(20)
		c.restart("", "learner1") // the restart saves a snapshot
		c.host("learner1").SetDiskSize(5.5e6)
		c.awaitCtlHint("explain", "a larger volume: it has")
		c.host("learner1").SetDiskSize(100e6)
	})
}

func TestHintsOnAFullState(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--values=memory", "--state-limit-bytes=1000000"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(10)
		c.awaitHTTPHint("client1", "PUT /kv/k", "delete keys (writes resume below 95 % of the limit")
		c.awaitCtlHint("explain", "delete keys and compact until it is below")
		c.asSpaceCluster().deleteLargeValues()
		c.mustCtl("compact --keep 1")
		c.asSpaceCluster().putLargeValues(10)
		c.awaitCtlHint("explain", ", or start one with --values disk")
		c.restart("--values=disk --stored-limit-bytes=500000", "learner1")
		c.awaitLogHint("learner1", "they exceed --stored-limit-bytes: raise it")
		c.host("learner1").FillDisk(100e6, 1.5e6)
		c.restart("--stored-limit-bytes=50000000", "learner1")
		c.awaitLogHint("learner1", "the disk has no room for them beside the snapshots")
		c.host("learner1").RemoveOtherFiles()
	})
}

func TestHintsOnValuesWithoutRoom(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--values=disk", "--snapshot-bytes=4194304"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(50)
		c.host("learner1").FillDisk(100e6, 1e5)
		c.asSpaceCluster().awaitPut("k", "v", http.StatusInsufficientStorage, "")
		c.awaitCtlHint("explain", "free; delete keys and compact, remove other files, or enlarge the disk")
		c.host("learner1").RemoveOtherFiles()
	})
}

func TestHintOnALearnerThatAwaitsRoom(t *testing.T) {
	o := machinesWithoutTLS(3, "--values=disk", "--stored-limit-bytes=1000000000", "--state-limit-bytes=3000000")
	runHintScenario(t, o, func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.host("m1").FillDisk(100e6, 0)
		c.asSpaceCluster().putLargeValues(40)
		c.awaitCtlHint("explain", "applies no more writes until it can save their values")
		c.host("m1").RemoveOtherFiles()
	})
}

func TestHintOnLearnersWithSlowDisks(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--values=disk", "--snapshot-bytes=8000"), func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		learner := c.host("learner1")
		learner.SetDiskDelay(time.Minute)
		c.awaitText("a write", "504", func() string {
			return fmt.Sprint(c.firstClientService().Put("large", strings.Repeat("x", 2000)).Status)
		})
		c.asSpaceCluster().awaitMetric("paxos_braked", func(v float64) bool { return v == 1 }) // writes wait
		c.awaitCtlHint("explain", "waits until its disk has saved the earlier values: if that lasts, write less")
		if _, out := c.ctl("explain"); strings.Contains(out, "check the network") {
			c.t.Errorf("explain blames the network:\n%s", out)
		}
		learner.SetDiskDelay(0)
	})
}

func TestHintsOnRoomForOtherMembers(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3, "--values=disk", "--stored-limit-bytes=1500000"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(10)
		c.asSpaceCluster().awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v > 0 })
		c.awaitCtlHint("member remove m3", "add a learner first, delete keys, or enlarge the disks")
		c.cluster.AddHost("m4", "").Flags = []string{"--stored-limit-bytes=500000"}
		c.start("m4")
		c.awaitCtlHint("member add m4", "give that learner more memory or a larger disk")
		c.restart("--stored-limit-bytes=1500000", "m4")
		c.awaitCtl("member add m4", exit.OK, "")
		c.awaitCtl("member remove m3", exit.OK, "")
		c.remove("m3")
	})
}

func TestHintsOnRoomForARecovery(t *testing.T) {
	runHintScenario(t, oneOfEachWith("--values=disk", "--snapshot-bytes=500000"), func(c *driver) {
		c.asSpaceCluster().putLargeValues(20)
		c.cluster.Sleep(5 * time.Second)
		restore := "restore --timeout 5s " + c.backUp("")
		c.restartWiped("acceptor1")
		learner := c.host("learner1")
		learner.SetDiskSize(learner.Disk.Used() + 1e6)
		c.awaitCtlHint("recover --accept-loss", "enlarge its disk, or run paxosctl backup --stale")
		learner.SetDiskSize(0)
		c.runRecovery("")
		c.wantNumbered(0, hintKeys)

		c.restartWiped()
		learner.SetDiskSize(1e6)
		c.awaitCtlHint(restore, "enlarge the disk, and repeat the command")
		learner.SetDiskSize(0)
		c.awaitCtl(restore, exit.OK, "")
	})
}
