//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// recoverReport is the report that paxosctl recover prints.
type recoverReport struct {
	Revision  paxos.Number `json:"revision"`
	FromDisks int          `json:"slots_from_disks"`
	Missing   string       `json:"may_be_missing"`
}

// recover waits until the plan is accepted, which happens once no node hears the lost disks, and then follows the plan.
func (c *driver) recover(flags string) (r recoverReport) {
	c.t.Helper()
	c.awaitCtl("recover "+flags, exit.OK, "Nothing was changed")
	c.awaitCtl("recover "+flags, exit.OK, "old revisions; if keys were deleted")
	out := c.do("recover --accept-loss --output json " + flags)
	c.must(json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&r))
	c.t.Logf("recovered up to revision %d, %d slots from disks; may be missing: %s", r.Revision, r.FromDisks, r.Missing)
	return r
}

func TestRecoveryAfterAllDisksAreLostMissesNothing(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 100)
		c.awaitCtl("recover --accept-loss", exit.Conflict, "needs no recovery")
		for range 2 { // a recovered cluster can be recovered
			c.lose(c.IDs(paxos.AcceptorRole)...)
			r := c.recover("")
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
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 50)
		c.do("member quorum --read 3 --write 2") // for which the learners save their states
		c.PutNew(written, 50)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.lose(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		r := c.recover("")
		if missing := c.CountMissing(written, r.Revision); missing != 50 ||
			!strings.Contains(r.Missing, fmt.Sprintf("AND REVISION %d, acknowledged or not", r.Revision)) {
			t.Errorf("%d keys are missing, and it says: %s", missing, r.Missing)
		}
		c.PutNew(written, 1)
	})
}

func TestLearnersThatWereStoppedKeepTheNewestWrites(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.PutNew(written, 50)
		c.AwaitEqualStates()
		c.stop(c.IDs(paxos.LearnerRole)...)
		c.lose(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		if missing := c.CountMissing(written, c.recover("").Revision); missing > 0 {
			t.Errorf("%d keys are missing", missing)
		}
	})
}

func TestRecoveredClusterHealsALostDisk(t *testing.T) {
	drive(t, nodesWith("--heal-after=1s"), func(t *testing.T, c *driver) {
		c.lose(c.IDs(paxos.AcceptorRole)...)
		c.recover("")
		c.PutNew(harness.Written{}, 1)
		lost := c.Configuration().Disks[0]
		c.lose(lost.Acceptor)
		c.awaitHealed(lost.Acceptor, lost.Store)
	})
}

func TestRecoverWarnsOfAnEmptyStore(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.PutNew(harness.Written{}, 5)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.lose(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.LearnerRole)...)
		c.awaitCtl("recover", exit.OK, "AN EMPTY STORE")
	})
}

func TestRecoverTakesFromARemainingDiskWhatNoLearnerHas(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		written := harness.Written{}
		c.kill("acceptor1") // so acceptor3 has accepted all that is acknowledged
		c.PutNew(written, 50)
		c.kill(c.IDs(paxos.LearnerRole)...)
		c.lose("acceptor1", "acceptor2")
		c.start("learner1")
		c.awaitCtl("recover --accept-loss", exit.Unavailable, "--without learner2")
		if r := c.recover("--without learner2"); c.CountMissing(written, r.Revision) > 0 || r.Revision != 1 {
			t.Errorf("%d slots came from the disk, and it vouches for revision %d", r.FromDisks, r.Revision)
		}
		c.PutNew(written, 1)
	})
}
