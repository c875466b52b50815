//go:build release

package cluster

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

// putBack restarts a host with another disk, and returns the disk that it had.
func (c *driver) putBack(id paxos.NodeID, disk *memfs.Disk) (own *memfs.Disk) {
	c.kill(id)
	own = c.host(id).CopyDisk()
	c.host(id).PutBack(disk)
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
	mend(t, plain(0), func(c *driver) {
		old := c.host("acceptor2").CopyDisk()
		c.putNumbered(0, hintKeys)
		c.putBack("acceptor2", old)
		c.ctlHint("explain", "start it with a new data directory, and keep the old one")
		c.httpHint("acceptor2", "GET /readyz", "and keep the old one until the other nodes have admitted the new one")
		c.renew("acceptor2")
	})
}

func TestHintsOnDisksThatAreMissing(t *testing.T) {
	mend(t, plain(0), func(c *driver) {
		c.kill("acceptor1", "acceptor2")
		one, two := c.putBack("acceptor1", memfs.New()), c.putBack("acceptor2", memfs.New())
		c.ctlHint("explain", ", not an older copy of it")
		c.putBack("acceptor1", one)
		c.putBack("acceptor2", two)
	})
}

func TestHintOnTheDiskOfAnotherCluster(t *testing.T) {
	mend(t, plain(0), func(c *driver) {
		own := c.putBack("acceptor2", c.foreignDisk(plain(0), "acceptor2"))
		c.httpHint("acceptor2", "GET /readyz", "check --join, or start it with its own disk")
		c.putBack("acceptor2", own)
	})
}

func TestHintOnAFirstAcceptorThatIsLostDuringInit(t *testing.T) {
	mend(t, testcluster.Options{Stopped: true}, func(c *driver) {
		c.start()
		c.cluster.Sleep(3 * time.Second) // for gossip
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl("init --timeout 3s", exit.Unknown, "")
		c.renew("acceptor1")
		c.host("acceptor3").SetDiskSize(0)
		c.ctlHint("init --timeout 3s", "start all acceptors with new data directories, keep the old ones")
		c.renew(c.IDs(paxos.AcceptorRole)...)
		c.awaitCtl("init", exit.OK, "")
		c.putHintKeys()
	})
}

func TestHintsOnALearnerWithADamagedIdentity(t *testing.T) {
	mend(t, plain(3), func(c *driver) {
		c.stop("m2")
		identity := path.Join(c.host("m2").Dir(paxos.LearnerRole), "identity")
		c.flipIn(c.host("m2"), func(name string, content []byte) int {
			if name != identity {
				return -1
			}
			return bytes.Index(content, []byte("m2"))
		})
		c.start("m2")
		c.ctlHint("explain", "remove the cause, and restart")
		c.httpHint("m2-acceptor", "GET /machine/readyz", "remove the cause, and restart the machine")
		c.logHint("m2", "start the learner with a new data directory, and keep the old one")
		c.lose("m2-learner")
	})
}

func TestHintsOnAMissingFile(t *testing.T) {
	o := testcluster.Options{Machines: 1, Flags: []string{"--values=disk", "--snapshot-bytes=4096"}}
	mend(t, o, func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // for the move to disk
		c.putNumbered(hintKeys, 100)
		c.stop("m1")
		files := slices.Concat(c.files("m1", ".pack"), c.files("m1", ".twin"))
		for _, name := range files {
			c.must(c.host("m1").Disk.Rename(name, name+".elsewhere"))
		}
		c.start("m1")
		c.ctlHint("explain", "If there is none, put the file back and restart it")
		c.httpHint("m1-learner", "GET /kv/k", "If no other learner has one, put the file back and restart it")
		for _, name := range files {
			c.must(c.host("m1").Disk.Rename(name+".elsewhere", name))
		}
		c.restart("")
	})
}

func TestHintsOnALostValue(t *testing.T) {
	mend(t, plain(3, "--values=disk", "--snapshot-bytes=4096"), func(c *driver) {
		c.cluster.Sleep(5 * time.Second) // for the move to disk
		c.putNumbered(0, 60)
		backup := c.backUp("")
		for _, h := range c.cluster.Hosts {
			c.damageValue(h, 0)
		}
		c.httpHint("m1-client", "GET /kv/"+numberedKey(0), "if none has the value, overwrite or delete the key")
		c.ctlHint("explain", "If none has a copy, use paxosctl restore --exact --prefix key0000")
		c.do("restore --exact --prefix " + numberedKey(0) + " " + backup)
		c.do("compact --keep 1")
		c.backUp("")
	})
}

func TestHintsOnTheWayBack(t *testing.T) {
	mend(t, plain(0), func(c *driver) {
		c.kill("acceptor2", "acceptor3")
		c.putBack("acceptor1", memfs.New())
		c.putBack("acceptor3", c.host("acceptor2").Disk)
		c.ctlHint("explain", "1. save what the running learners have")
		c.ctlHint("explain", "2. delete nothing")
		c.ctlHint("recover", "start it; if its data directory is lost, give it a new one")
		c.renew("acceptor2")
		c.ctlHint("recover", "start it with a new data directory, and keep the old one")
		c.renew("acceptor3")
		c.recover("")
	})
}

// Gossip keeps clusters apart, unless only one directory of a machine is foreign.
func TestHintsOnOneDirectoryOfAnotherCluster(t *testing.T) {
	mend(t, plain(3), func(c *driver) {
		m3, foreign := c.host("m3"), c.foreignDisk(plain(3), "m3")
		c.kill("m3")
		m3.PutBack(foreign, paxos.LearnerRole)
		c.start("m3")
		c.logHint("m3", "To join the acceptors' cluster, start this learner with a new data directory")
		c.lose("m3-learner")
		c.awaitServing()

		c.kill("m3")
		m3.PutBack(foreign, paxos.AcceptorRole)
		c.start("m3")
		c.httpHint("m3-acceptor", "GET /readyz", "but the learners and proposers belong to cluster")
		c.lose("m2-acceptor")
		c.ctlHint("recover", "stop the nodes of the wrong cluster")
		c.stop("m3")
		c.recover("--without m3 --onto m1,m2")
		c.renew("m3")
		c.awaitCtl("member add m3", exit.OK, "")
	})
}

func TestHintOnAMachineThatARecoveryLeftBehind(t *testing.T) {
	mend(t, plain(3), func(c *driver) {
		c.kill("m2", "m3")
		c.recover("--without m2,m3 --onto m1")
		c.start("m2", "m3")
		c.ctlHint("explain", "with a new data directory, and keep the old one, which may have writes")
		c.renew("m2", "m3")
		c.awaitCtl("member add m2 m3", exit.OK, "")
	})
}

func TestHintsOfRestore(t *testing.T) {
	mend(t, plain(0), func(c *driver) {
		restore := "restore --timeout 5s " + c.backUp("")
		acceptors, learners := c.IDs(paxos.AcceptorRole), c.IDs(paxos.LearnerRole)
		c.ctlHint(restore, "To restore the backup, start all nodes with new data directories")
		c.renew(slices.Concat(acceptors, learners)...)
		c.ctlHint(restore, "restart these nodes: they have no disk")
		c.renew()
		c.kill(acceptors...)
		c.ctlHint(restore, "start all nodes with their current data directories")
		c.start("acceptor1", "acceptor2")
		c.ctlHint(restore, "start it with its current data directory")
		c.start()
		c.host("acceptor3").SetDiskSize(1)
		c.awaitCtl(restore, exit.Unknown, "")
		c.host("acceptor3").SetDiskSize(0)
		c.renew("learner1")
		c.kill("learner2")
		c.ctlHint(restore, "start the silent nodes with their current data directories")
		c.start()
		c.awaitCtl(restore, exit.OK, "")
	})
}

func TestHintsOnTheLimitsOfARestore(t *testing.T) {
	mend(t, plain(3), func(c *driver) {
		c.roomy().fill(30)
		c.ctlHint("backup --rate 1 --timeout 1s "+filepath.Join(c.t.TempDir(), "backup"), "raise --timeout or --rate")
		c.backUp("--rate 1 --timeout 1m")
		whole, err := saveEtcdSnapshot(c.t, c.service(), "")
		c.must(err)
		db, err := bbolt.Open(whole, 0o600, nil)
		c.must(err)
		file := whole + ".etcd" // without the appendix, it is like a snapshot of etcd
		c.must(db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("meta")).Delete([]byte("paxosAppendix")) }))
		c.must(db.View(func(tx *bbolt.Tx) error { return tx.CopyFile(file, 0o600) }))
		c.must(db.Close())
		c.service().Flags = []string{"--state-limit-bytes=1000000"}
		c.renew()
		c.ctlHint("restore "+file, "start the nodes with higher limits")
		c.restart("--state-limit-bytes=10000000")
		c.awaitCtl("restore "+file, exit.OK, "")
	})
}

// putBackOldCopies gives m1 and m2 disks that lack the keys from first on. Their history then diverges from m3's.
func (c *driver) putBackOldCopies(first int) {
	c.stop()
	one, two := c.host("m1").CopyDisk(), c.host("m2").CopyDisk()
	c.start()
	c.awaitServing()
	c.putNumbered(first, first+40)
	c.stop()
	forgetLives(c.host("m3"))
	c.putBack("m1", one)
	c.putBack("m2", two)
	c.putNumbered(100, 101)
}

func TestHintsOnAnotherHistoryThatIsKept(t *testing.T) {
	mend(t, plain(3, "--snapshot-slots=16"), func(c *driver) {
		c.putBackOldCopies(hintKeys)
		c.start("m3")
		c.ctlHint("explain", "To go on with it, stop all nodes, keep their directories, start them with new ones")
		c.logHint("m3", "delete nothing, and see docs/operate/troubleshooting.md")
		c.stop()
		dir := c.copyOut(c.host("m3"))
		backup := filepath.Join(dir, "learner", "broken.backup")
		_, err := os.Stat(backup)
		c.must(err)
		c.renew()
		c.awaitCtl("restore "+backup+" "+dir, exit.OK, "")
		c.wantNumbered(hintKeys, hintKeys+40)
	})
}

func TestHintsOnAnotherHistoryThatIsDropped(t *testing.T) {
	mend(t, plain(3, "--snapshot-slots=16"), func(c *driver) {
		c.putBackOldCopies(hintKeys)
		c.kill("m1", "m2")
		c.start("m3", "m2")
		c.ctlHint("explain", "start and connect all acceptors, and delete nothing")
		c.start("m1")
		c.ctlHint("explain", "To go on with the others' history instead")
		c.ctlHint("explain", "which may have the only copy of some writes, and start it with a new one")
		c.renew("m3")
		c.wantNumbered(100, 101)
	})
}
