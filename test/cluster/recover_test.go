//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testcluster"
)

// recoverReport is the report that paxosctl recover prints.
type recoverReport struct {
	Revision  paxos.Number `json:"revision"`
	FromDisks int          `json:"slots_from_disks"`
	Missing   string       `json:"may_be_missing"`
}

// runRecovery repeats a dry run of paxosctl recover until it succeeds, which it does once no node gets answers from the
// lost disks. It then performs the recovery.
func (c *driver) runRecovery(flags string) (r recoverReport) {
	c.t.Helper()
	c.awaitCtl("recover "+flags, exit.OK, "Nothing was changed")
	c.awaitCtl("recover "+flags, exit.OK, "old revisions; paxosctl backup --stale")
	out := c.mustCtl("recover --accept-loss --output json " + flags)
	c.must(json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&r))
	c.t.Logf("recovered up to revision %d, %d slots from disks; may be missing: %s", r.Revision, r.FromDisks, r.Missing)
	return r
}

func TestRecoveryAfterAllDisksAreLostMissesNothing(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 100)
		c.awaitCtl("recover --accept-loss", exit.Conflict, "needs no recovery")
		for range 2 { // a recovered cluster can be recovered again
			c.loseDisks(c.IDs(paxos.AcceptorRole)...)
			r := c.runRecovery("")
			if missing := c.CountMissing(written, r.Revision); missing > 0 ||
				!strings.HasPrefix(r.Missing, "no write") {
				t.Fatalf("%d keys are missing, and it says: %s", missing, r.Missing)
			}
			c.PutNew(written, 20)
		}
		c.AwaitEqualStates()
	})
}

func TestRecoverSaysWhatRestartedLearnersHaveLost(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 50)
		c.mustCtl("member quorum --read 3 --write 2") // a change of quorums makes the learners save their states
		c.PutNew(written, 50)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		r := c.runRecovery("")
		if missing := c.CountMissing(written, r.Revision); missing != 50 ||
			!strings.Contains(r.Missing, fmt.Sprintf("AFTER REVISION %d, acknowledged or not", r.Revision)) {
			t.Errorf("%d keys are missing, and it says: %s", missing, r.Missing)
		}
		c.PutNew(written, 1)
	})
}

func TestLearnersThatWereStoppedKeepTheNewestWrites(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 50)
		c.AwaitEqualStates()
		c.stop(c.IDs(paxos.LearnerRole)...)
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		if missing := c.CountMissing(written, c.runRecovery("").Revision); missing > 0 {
			t.Errorf("%d keys are missing", missing)
		}
	})
}

func TestRecoveredClusterHealsALostDisk(t *testing.T) {
	runWithDriver(t, tenNodes("--heal-after=1s"), func(t *testing.T, c *driver) {
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.runRecovery("")
		c.PutNew(harness.Written{}, 1)
		lost := c.Configuration().Disks[0]
		c.loseDisks(lost.Acceptor)
		c.awaitHealed(lost.Acceptor, lost.Store)
	})
}

func TestRecoverWarnsOfAnEmptyStore(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.PutNew(harness.Written{}, 5)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.loseDisks(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		c.awaitCtl("recover", exit.OK, "AN EMPTY STORE")
	})
}

func TestRecoverTakesFromARemainingDiskWhatNoLearnerHas(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.kill("acceptor1") // so that acceptor3 has voted for every acknowledged write
		c.PutNew(written, 50)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.loseDisks("acceptor1", "acceptor2")
		c.start("learner1")
		c.awaitCtl("recover --accept-loss --timeout 5s", exit.Unavailable, "--without learner2")
		if r := c.runRecovery("--without learner2"); c.CountMissing(written, r.Revision) > 0 || r.Revision != 1 {
			t.Errorf("%d slots came from the disk, complete up to revision %d; want revision 1 and no missing key",
				r.FromDisks, r.Revision)
		}
		c.PutNew(written, 1)
	})
}

func TestRecoverWaitsForMachinesThatAreStarting(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 5)
		c.AwaitEqualStates()
		c.kill("m2", "m3")
		done := make(chan testcluster.Result)
		go func() { done <- c.cluster.Paxosctl("recover", "--accept-loss") }()
		c.cluster.Sleep(15 * time.Second)
		c.loseDisks("m2", "m3")
		if r := <-done; r.Code != exit.OK || !strings.Contains(r.String(), "waiting for the nodes to start") {
			t.Fatalf("recover has not waited: %v", r)
		}
		c.AwaitMachines("m1", "m2", "m3")
		c.CheckWritten(written)
	})
}
