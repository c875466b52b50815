//go:build full

package cluster

import (
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// snapshotFiles returns the names of a host's snapshot files, of all kinds.
func snapshotFiles(h *testcluster.Host) []string {
	return slices.DeleteFunc(h.Disk.Files(), func(name string) bool {
		return !slices.Contains([]string{".snapshot", ".root", ".interim"}, path.Ext(name))
	})
}

// allFiles returns the content of each file of each host.
func (c *driver) allFiles() map[string]string {
	files := map[string]string{}
	for _, h := range c.hosts() {
		for _, name := range h.Disk.Files() {
			content, err := h.Disk.Content(name)
			c.must(err)
			files[h.Name+name] = string(content)
		}
	}
	return files
}

func TestSurvivorHasTheWritesThatItsJournalLacks(t *testing.T) {
	for _, values := range []string{"memory", "disk"} {
		t.Run(values, func(t *testing.T) {
			runWithDriver(t, threeMachines("--values="+values), func(_ *testing.T, c *driver) {
				c.putNumbered(0, 1)
				c.stop("m1")
				c.putNumbered(1, 2)
				c.start()
				c.cluster.AwaitReady()
				c.putNumbered(2, 52)
				c.awaitCtl("explain", exit.OK, "on its own disk within 60 s")
				c.cluster.Sleep(time.Minute)
				for _, h := range c.hosts() {
					h.PowerOff()
				}
				c.loseDisks("m2", "m3")
				c.start()
				c.runRecovery("")
				c.wantNumbered(0, 52)
			})
		})
	}
}

func TestIdleLearnersSaveOneInterimSnapshot(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 5)
		c.cluster.Sleep(time.Minute)
		before := c.allFiles()
		if c.cluster.Sleep(testutil.Size(time.Minute, 3*time.Minute)); !maps.Equal(c.allFiles(), before) {
			t.Errorf("an idle cluster has changed its files: %v", snapshotFiles(c.host("learner1")))
		}
		c.kill()
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.start()
		c.runRecovery("")
		c.wantNumbered(0, 5)
	})
}

func TestInterimSnapshotsDoNotTruncateTheLog(t *testing.T) {
	for _, values := range testutil.Size([]string{"memory"}, []string{"memory", "disk"}) {
		t.Run(values, func(t *testing.T) {
			runWithDriver(t, tenNodes("--values="+values), func(t *testing.T, c *driver) {
				minutes := testutil.Size(4, 10)
				writes, at := testutil.Size(100, 5000), c.host("client1")
				for i, begun := 0, time.Now(); i < writes; i++ {
					c.must(at.Put(numberedKey(i), "v").Err())
					c.cluster.Sleep(time.Minute*time.Duration(minutes*(i+1))/time.Duration(writes) - time.Since(begun))
				}
				learner := c.host("learner1")
				saves := int(learner.Metric(paxos.LearnerRole, "paxos_snapshots_saved_total"))
				if saves < minutes || saves > minutes*3/2 {
					t.Errorf("%d saves in %d minutes: %v", saves, minutes, snapshotFiles(learner))
				}
				c.loseDisks(c.IDs(paxos.LearnerRole)...)
				c.cluster.Await("all keys", func() error {
					return at.Do(paxos.ClientRole, "GET /kv/key?prefix&count_only", "").
						Want(http.StatusOK, fmt.Sprintf(`"count":"%d"`, writes))
				})
			})
		})
	}
}
