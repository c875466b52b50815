//go:build release

package cluster

// A hint is a message of paxosctl, a log or an HTTP response that tells an operator what to do. Each test causes a
// fault, waits for the hint that names its remedy, and follows that advice. runHintScenario first writes hintKeys keys,
// and at the end checks that the cluster serves and still has them.

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"paxos/internal/base/exit"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// restartWithDisk restarts a host with another disk, and returns the disk that it had.
func (c *driver) restartWithDisk(id paxos.NodeID, disk *memfs.Disk) (own *memfs.Disk) {
	c.kill(id)
	own = c.host(id).CopyDisk()
	c.host(id).ReplaceDisk(disk)
	c.start(id)
	return own
}

// foreignDisk returns the disk that a node has in another cluster.
func (c *driver) foreignDisk(o testcluster.Options, id paxos.NodeID) *memfs.Disk {
	other := c.cluster.NewCluster(o)
	for _, h := range other.Hosts {
		h.Stop()
	}
	return other.Host(string(id)).Disk
}

func TestHintsOnADiskThatWasRolledBack(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		old := c.host("acceptor2").CopyDisk()
		c.putNumbered(0, hintKeys)
		c.restartWithDisk("acceptor2", old)
		c.awaitCtlHint("explain", "start it with a new data directory, and keep the old one")
		c.awaitHTTPHint("acceptor2", "GET /readyz",
			"and keep the old one until the other nodes have admitted the new one")
		c.restartWiped("acceptor2")
	})
}

func TestHintsOnDisksThatAreMissing(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		c.kill("acceptor1", "acceptor2")
		one, two := c.restartWithDisk("acceptor1", memfs.New()), c.restartWithDisk("acceptor2", memfs.New())
		c.awaitCtlHint("explain", ", not an older copy of it")
		c.restartWithDisk("acceptor1", one)
		c.restartWithDisk("acceptor2", two)
	})
}

func TestHintOnTheDiskOfAnotherCluster(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		own := c.restartWithDisk("acceptor2", c.foreignDisk(nodesWithoutTLS(), "acceptor2"))
		c.awaitHTTPHint("acceptor2", "GET /readyz", "check --join, or start it with its own disk")
		c.restartWithDisk("acceptor2", own)
	})
}

func TestHintOnAFirstAcceptorThatIsLostDuringInit(t *testing.T) {
	runHintScenario(t, testcluster.Options{Stopped: true}, func(c *driver) {
		c.start()
		c.cluster.Sleep(3 * time.Second) // until gossip has found all nodes
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl("init --timeout 3s", exit.Unknown, "")
		c.restartWiped("acceptor1")
		c.host("acceptor3").SetDiskSize(0)
		c.awaitCtlHint("init --timeout 3s", "start all acceptors with new data directories, keep the old ones")
		c.restartWiped(c.IDs(paxos.AcceptorRole)...)
		c.awaitCtl("init", exit.OK, "")
		c.putHintKeys()
	})
}

func TestHintsOnALearnerWithADamagedIdentity(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		c.stop("m2")
		identity := path.Join(c.host("m2").Dir(paxos.LearnerRole), "identity")
		c.flipBitInFiles(c.host("m2"), func(name string, content []byte) int {
			if name != identity {
				return -1
			}
			return bytes.Index(content, []byte("m2"))
		})
		c.start("m2")
		c.awaitCtlHint("explain", "remove the cause, and restart")
		c.awaitHTTPHint("m2-acceptor", "GET /machine/readyz", "remove the cause, and restart the machine")
		c.awaitLogHint("m2", "start the learner with a new data directory, and keep the old one")
		c.loseDisks("m2-learner")
	})
}

func TestHintsOnAMissingFile(t *testing.T) {
	o := testcluster.Options{Machines: 1, Flags: []string{"--values=disk", "--snapshot-bytes=4096"}}
	runHintScenario(t, o, func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.putNumbered(hintKeys, 100)
		c.stop("m1")
		files := slices.Concat(c.files("m1", ".pack"), c.files("m1", ".twin"))
		for _, name := range files {
			c.must(c.host("m1").Disk.Rename(name, name+".elsewhere"))
		}
		c.start("m1")
		c.awaitCtlHint("explain", "If there is none, put the file back and restart it")
		c.awaitHTTPHint("m1-learner", "GET /kv/k", "If no other learner has one, put the file back and restart it")
		for _, name := range files {
			c.must(c.host("m1").Disk.Rename(name+".elsewhere", name))
		}
		c.restart("")
	})
}

func TestHintsOnALostValue(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3, "--values=disk", "--snapshot-bytes=4096"), func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // until the values have moved to disk
		c.putNumbered(0, 60)
		backup := c.backUp("")
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 0)
		}
		c.awaitHTTPHint("m1-client", "GET /kv/"+numberedKey(0), "if none has the value, overwrite or delete the key")
		c.awaitCtlHint("explain", "If none has a copy, use paxosctl restore --exact --prefix key0000")
		c.mustCtl("restore --exact --prefix " + numberedKey(0) + " " + backup)
		c.mustCtl("compact --keep 1")
		c.backUp("")
	})
}

func TestHintsLeadToRecoveryAfterQuorumLoss(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		c.kill("acceptor2", "acceptor3")
		c.restartWithDisk("acceptor1", memfs.New())
		c.restartWithDisk("acceptor3", c.host("acceptor2").Disk)
		c.awaitCtlHint("explain", "1. save what the running learners have")
		c.awaitCtlHint("explain", "2. delete nothing")
		c.awaitCtlHint("recover", "start it; if its data directory is lost, give it a new one")
		c.restartWiped("acceptor2")
		c.awaitCtlHint("recover", "start it with a new data directory, and keep the old one")
		c.restartWiped("acceptor3")
		c.runRecovery("")
	})
}

// Gossip keeps clusters apart, unless only one directory of a machine is foreign.
func TestHintsOnOneDirectoryOfAnotherCluster(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		m3, foreign := c.host("m3"), c.foreignDisk(machinesWithoutTLS(3), "m3")
		c.kill("m3")
		m3.ReplaceDisk(foreign, paxos.LearnerRole)
		c.start("m3")
		c.awaitLogHint("m3", "To join the acceptors' cluster, start this learner with a new data directory")
		c.loseDisks("m3-learner")
		c.awaitServing()

		c.kill("m3")
		m3.ReplaceDisk(foreign, paxos.AcceptorRole)
		c.start("m3")
		c.awaitHTTPHint("m3-acceptor", "GET /readyz", "but the learners and proposers belong to cluster")
		c.loseDisks("m2-acceptor")
		c.awaitCtlHint("recover", "stop the nodes of the wrong cluster")
		c.stop("m3")
		c.runRecovery("--without m3 --onto m1,m2")
		c.restartWiped("m3")
		c.awaitCtl("member add m3", exit.OK, "")
	})
}

func TestHintOnAMachineThatARecoveryLeftBehind(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		c.kill("m2", "m3")
		c.runRecovery("--without m2,m3 --onto m1")
		c.start("m2", "m3")
		c.awaitCtlHint("explain", "with a new data directory, and keep the old one, which may have writes")
		c.restartWiped("m2", "m3")
		c.awaitCtl("member add m2 m3", exit.OK, "")
	})
}

func TestHintsOfRestore(t *testing.T) {
	runHintScenario(t, nodesWithoutTLS(), func(c *driver) {
		restore := "restore --timeout 5s " + c.backUp("")
		acceptors, learners := c.IDs(paxos.AcceptorRole), c.IDs(paxos.LearnerRole)
		c.awaitCtlHint(restore, "To restore the backup, start all nodes with new data directories")
		c.restartWiped(slices.Concat(acceptors, learners)...)
		c.awaitCtlHint(restore, "restart these nodes: they have no disk")
		c.restartWiped()
		c.kill(acceptors...)
		c.awaitCtlHint(restore, "start all nodes with their current data directories")
		c.start("acceptor1", "acceptor2")
		c.awaitCtlHint(restore, "start it with its current data directory")
		c.start()
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl(restore, exit.Unknown, "")
		c.host("acceptor3").SetDiskSize(0)
		c.restartWiped("learner1")
		c.kill("learner2")
		c.awaitCtlHint(restore, "start the silent nodes with their current data directories")
		c.start()
		c.awaitCtl(restore, exit.OK, "")
	})
}

func TestHintsOnTheLimitsOfARestore(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3), func(c *driver) {
		c.asSpaceCluster().putLargeValues(30)
		c.awaitCtlHint("backup --rate 1 --timeout 1s "+filepath.Join(c.t.TempDir(), "backup"),
			"raise --timeout or --rate")
		c.backUp("--rate 1 --timeout 1m")
		whole, err := saveEtcdSnapshot(c.t, c.firstClientService(), "")
		c.must(err)
		db, err := bbolt.Open(whole, 0o600, nil)
		c.must(err)
		file := whole + ".etcd" // without the appendix, it is like a snapshot of etcd
		c.must(db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("meta")).Delete([]byte("paxosAppendix")) }))
		c.must(db.View(func(tx *bbolt.Tx) error { return tx.CopyFile(file, 0o600) }))
		c.must(db.Close())
		c.firstClientService().Flags = []string{"--state-limit-bytes=1000000"}
		c.restartWiped()
		c.awaitCtlHint("restore "+file, "start the nodes with higher limits")
		c.restart("--state-limit-bytes=10000000")
		c.awaitCtl("restore "+file, exit.OK, "")
	})
}

// putBackOldCopies gives m1 and m2 disks that lack the keys from first on. Their history then diverges from m3's.
func (c *driver) putBackOldCopies(first int) {
	c.stop()
	copyOfM1, copyOfM2 := c.host("m1").CopyDisk(), c.host("m2").CopyDisk()
	c.start()
	c.awaitServing()
	c.putNumbered(first, first+40)
	c.stop()
	removeLivesFile(c.host("m3"))
	c.restartWithDisk("m1", copyOfM1)
	c.restartWithDisk("m2", copyOfM2)
	c.putNumbered(100, 101)
}

func TestHintsOnAnotherHistoryThatIsKept(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3, "--snapshot-slots=16"), func(c *driver) {
		c.putBackOldCopies(hintKeys)
		c.start("m3")
		c.awaitCtlHint("explain", "To go on with it, stop all nodes, keep their directories, start them with new ones")
		c.awaitLogHint("m3", "delete nothing, and see docs/operate/troubleshooting.md")
		c.stop()
		dir := c.exportDataDir(c.host("m3"))
		backup := filepath.Join(dir, "learner", "broken.backup")
		_, err := os.Stat(backup)
		c.must(err)
		c.restartWiped()
		c.awaitCtl("restore "+backup+" "+dir, exit.OK, "")
		c.wantNumbered(hintKeys, hintKeys+40)
	})
}

func TestHintsOnAnotherHistoryThatIsDropped(t *testing.T) {
	runHintScenario(t, machinesWithoutTLS(3, "--snapshot-slots=16"), func(c *driver) {
		c.putBackOldCopies(hintKeys)
		c.kill("m1", "m2")
		c.start("m3", "m2")
		c.awaitCtlHint("explain", "start and connect all acceptors, and delete nothing")
		c.start("m1")
		c.awaitCtlHint("explain", "To go on with the others' history instead")
		c.awaitCtlHint("explain", "which may have the only copy of some writes, and start it with a new one")
		c.restartWiped("m3")
		c.wantNumbered(100, 101)
	})
}
