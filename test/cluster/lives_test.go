//go:build full

package cluster

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// TestOldCopyIsRefusedAfterAllHaveRestarted rolls back the first acceptor's disk, and starts it together with the third
// acceptor, which has missed the last write. Only the third remembers that the first disk was once newer.
func TestOldCopyIsRefusedAfterAllHaveRestarted(t *testing.T) {
	for name, o := range map[string]testcluster.Options{"machines": threeMachines(), "nodes": tenNodes()} {
		t.Run(name, func(t *testing.T) {
			o.Flags = []string{"--heal-after=5s"}
			runWithDriver(t, o, func(t *testing.T, c *driver) {
				acceptors, at := c.cluster.With(paxos.AcceptorRole), c.cluster.With(paxos.ClientRole)[0]
				first, second, third := acceptors[0], acceptors[1], acceptors[2]
				old := c.Configuration().Disks[0]
				c.must(at.Put("k", "v1").Err())
				first.Stop()
				copied := first.CopyDisk()
				first.Start()
				c.cluster.Sleep(10 * time.Second)
				third.Kill()
				c.cluster.Await("a put", func() error { return at.Put("k", "v2").Err() })
				c.kill()
				first.ReplaceDisk(copied)
				for _, h := range c.cluster.Except(second) {
					h.Start()
				}
				c.cluster.Sleep(20 * time.Second)
				if get, put := at.Get("k"), at.Put("other", "v"); get.Err() == nil || put.Err() == nil {
					t.Fatalf("with the old copy, a get returns %v, and a put %v", get, put)
				}
				c.awaitCtl("explain", exit.Unavailable, string(old.Acceptor)+"'s disk was rolled back or copied")
				second.Start()
				c.cluster.Await("a get", func() error { return at.Get("k").Want(http.StatusOK, "v2") })
				c.cluster.Sleep(15 * time.Second)
				c.awaitHealed(old.Acceptor, old.Store)
			})
		})
	}
}

// In its file "lives", an acceptor remembers the newest known life of each other disk, in order to detect clones.
func TestOutdatedOrDamagedLivesFileRaisesNoAlarm(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		m2, m3 := c.host("m2"), c.host("m3")
		c.cluster.Sleep(2 * time.Second)
		name := m3.Dir(paxos.AcceptorRole) + "/lives"
		outdated, err := m3.Disk.Content(name)
		c.must(err)
		for i := range 3 {
			c.putNumbered(i, i+1)
			c.kill()
			c.must(m3.Disk.Put(name, outdated))
			c.start()
			c.cluster.AwaitReady()
		}
		c.cluster.Sleep(2 * time.Second)
		c.kill()
		c.flipBitInFiles(m2, func(name string, content []byte) int {
			return bytes.Index(content, []byte(`","position"`)) - 1
		})
		c.start()
		c.awaitCtl("explain", exit.OK, "3 vote")
		c.wantNumbered(0, 3)
		m2.AwaitLog("ignoring the file lives")
	})
}
