//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/harness"
)

func TestMachinesAreAddedReplacedAndRemovedByName(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		c.add("m4", "m5", "m6")
		c.mustCtl("member add m4 m5")
		c.AwaitMachines("m1", "m2", "m3", "m4", "m5")
		c.mustCtl("member replace m1=m6")
		c.AwaitMachines("m2", "m3", "m4", "m5", "m6")
		c.mustCtl("member remove m4 m5")
		c.remove("m4", "m5")
		c.AwaitMachines("m2", "m3", "m6")
		l.End("3 → 5 → 3 machines")
		c.remove("m1")
		c.AwaitEqualStates()
	})
}

// Five machines may lose two volumes, so two snapshots must not allow the acceptors to truncate the log.
func TestMachinesKeepThreeCopiesAmongFive(t *testing.T) {
	runWithDriver(t, threeMachines("--snapshot-slots=10", "--segment-bytes=16384"), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.add("m4", "m5")
		c.mustCtl("member add m4 m5")
		c.AwaitMachines("m1", "m2", "m3", "m4", "m5")
		for _, id := range []paxos.NodeID{"m3-learner", "m4-learner", "m5-learner"} {
			c.damageLearner(id)
		}
		w, err := c.Store().Put(harness.Context(t), "first", "which only two learners have")
		c.must(err)
		truncated := func() bool {
			var h struct{ State struct{ Floor paxos.Slot } }
			return c.Get("m1-acceptor", "/health", &h) && h.State.Floor > w.Slot
		}
		if c.PutNew(written, 200); truncated() {
			t.Fatal("the log was truncated with two copies of the state")
		}
		c.loseDisks("m3-learner")
		c.Within(10*time.Second, "a third copy allows truncation", func() bool {
			c.PutNew(written, 1)
			return truncated()
		})
		c.loseDisks("m1-acceptor", "m1-learner", "m2-acceptor", "m2-learner")
		c.CheckWritten(written)
	})
}

func TestMachineWithALostVolumeServesUsersAndHeals(t *testing.T) {
	runWithDriver(t, threeMachines("--heal-after=1h", "--snapshot-slots=20"), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 100)
		lost := c.Configuration().Disks[0]
		c.loseDisks("m1-acceptor", "m1-learner")
		c.CheckServes("m1-client", "without a vote")
		c.CheckWritten(written)
		c.AwaitAnswer("m1-client", "/machine/livez", http.StatusOK, "")
		c.AwaitAnswer("m1-client", "/machine/readyz", http.StatusServiceUnavailable, "")

		c.restartWith("--heal-after=1s")
		c.awaitHealed(lost.Acceptor, lost.Store)
		c.AwaitMachines("m1", "m2", "m3")
		c.AwaitEqualStates()
		c.kill("m2")
		c.CheckServes("m1-client", "with the new disk's vote")
	})
}

func TestMachineRecoversWithoutTheOtherTwo(t *testing.T) {
	const flags = "--without m2,m3 --onto m1"
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 50)
		c.AwaitEqualStates()
		c.kill("m2", "m3")
		c.awaitCtl("recover --without m2,m3 --timeout 5s", exit.Unavailable, "--onto")
		c.awaitCtl("recover "+flags, exit.OK, "do not restart m1")
		if r := c.runRecovery(flags); !strings.Contains(r.Missing, "may have applied more") {
			t.Errorf("the recovery does not warn of missing writes: %s", r.Missing)
		}
		c.AwaitMachines("m1")
		c.PutNew(written, 5)
		c.loseDisks("m2-acceptor", "m2-learner", "m3-acceptor", "m3-learner")
		c.awaitCtl("member add m2 m3", exit.OK, "")
		c.AwaitMachines("m1", "m2", "m3")
		c.CheckWritten(written)
		c.AwaitEqualStates()
		c.kill("m1")
		c.CheckServes("m2-client", "without the survivor")
	})
}

func TestMachinesOverTheStateLimitTakeOnlyDeletes(t *testing.T) {
	runWithDriver(t, threeMachines("--state-limit-bytes=1000000", "--values=memory"), func(t *testing.T, c *driver) {
		value := strings.Repeat("v", 100_000)
		for i := range 11 {
			c.Call(http.MethodPut, "m1-client", fmt.Sprint("/kv/large/", i), value)
		}
		awaitPuts := func(status int) {
			for _, id := range c.IDs(paxos.ClientRole) {
				c.Within(5*time.Second, fmt.Sprint(id, " answers a put with ", status), func() bool {
					return c.Call(http.MethodPut, id, "/kv/small", "v") == status
				})
			}
		}
		awaitPuts(http.StatusInsufficientStorage)
		c.awaitCtl("explain", exit.Unavailable, "--state-limit-bytes allows 1000000")
		c.AwaitAnswer("m2-client", "/kv/large/0", http.StatusOK, "vvv")
		if status := c.Call(http.MethodDelete, "m2-client", "/kv/large/?prefix", ""); status != http.StatusOK {
			t.Fatalf("a full state refuses a delete: status %d", status)
		}
		awaitPuts(http.StatusOK) // the learners compact history that exceeds half of the limit
		c.awaitCtl("explain", exit.OK, "writes: yes")
	})
}

// damageLearner restarts a machine with a directory that its learner refuses, and waits until the learner has stopped.
func (c *driver) damageLearner(id paxos.NodeID) {
	c.t.Helper()
	c.kill(id)
	c.must(c.host(id).Disk.Put(c.host(id).Dir(paxos.LearnerRole)+"/identity", []byte("rot")))
	c.start(id)
	c.AwaitAnswer(id.Neighbour(paxos.ClientRole), "/machine/readyz", http.StatusServiceUnavailable,
		string(id)+" has stopped")
}

func TestMachineVotesWhileItsLearnerRefusesItsDirectory(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		c.damageLearner("m1-learner")
		c.AwaitAnswer("m1-acceptor", "/machine/livez", http.StatusOK, "")
		c.awaitCtl("explain", exit.OK, "it has stopped, while its machine runs")
		c.awaitCtl("explain", exit.OK, "is damaged")
		c.awaitCtl("explain", exit.OK, "remove the cause, and restart m1")
		c.kill("m2")
		c.CheckServes("m1-client", "with m1's vote and m3's learner")
		c.loseDisks("m1-learner")
		c.AwaitAnswer("m1-learner", "/kv/served", http.StatusOK, "with m1's vote")
	})
}
