//go:build full

package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/ctl/exit"
	"paxos/paxos"
)

// recovery is what paxosctl recover says that it made.
type recovery struct {
	Revision  paxos.Number `json:"revision"`
	FromDisks int          `json:"slots_from_disks"`
	Missing   string       `json:"may_be_missing"`
}

// recover waits until the plan is accepted, which is when no node hears the lost disks any more, and follows it.
func (c *cluster) recover(flags string) (r recovery) {
	c.t.Helper()
	c.play([]drill{{"recover " + flags, 0, "Nothing was changed"}})
	out := c.do("recover --accept-loss --output json " + flags)
	c.must(json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&r))
	c.t.Logf("recovered up to revision %d, %d slots from disks; may be missing: %s", r.Revision, r.FromDisks, r.Missing)
	return r
}

// truth is the revision at which each key was acknowledged.
type truth map[string]paxos.Number

func (c *cluster) putNew(written truth, n int) {
	c.t.Helper()
	to := c.store()
	for range n {
		key := fmt.Sprintf("truth/%04d", len(written))
		w, err := to.Put(soon(c.t), key, key)
		c.must(err)
		written[key] = paxos.Number(w.Revision)
	}
}

// missingOf compares the store with the truth: it must have all keys up to the revision that was named.
func (c *cluster) missingOf(written truth, r recovery) (missing int) {
	c.t.Helper()
	keys := c.keys()
	for key, revision := range written {
		has := strings.Contains(keys, fmt.Sprintf(`{"Key":%q,"Value":%q}`, key, key))
		if !has && revision <= r.Revision {
			c.t.Errorf("%s of revision %d is missing; all up to %d should be there", key, revision, r.Revision)
		}
		if !has {
			missing++
		}
	}
	c.t.Logf("%d of %d acknowledged keys are missing", missing, len(written))
	return missing
}

func TestAllDisksAreLostAndNothingIsMissing(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	written := truth{}
	c.putNew(written, 100)
	c.play([]drill{{"recover --accept-loss", exit.Conflict, "needs no recovery"}})
	for range 2 { // a recovered cluster can be recovered
		c.lose(c.IDs(paxos.AcceptorRole)...)
		r := c.recover("")
		if missing := c.missingOf(written, r); missing > 0 || !strings.HasPrefix(r.Missing, "no write") {
			t.Fatalf("%d keys are missing, and it says: %s", missing, r.Missing)
		}
		c.putNew(written, 20)
	}
	c.equalStores()
}

func TestRecoverSaysWhatRestartedLearnersHaveLost(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	written := truth{}
	c.putNew(written, 50)
	c.do("member quorum --read 3 --write 2") // for which the learners save their states
	c.putNew(written, 50)
	c.must(c.Kill(c.IDs(paxos.LearnerRole)...))
	c.lose(c.IDs(paxos.AcceptorRole)...)
	c.must(c.Start(c.IDs(paxos.LearnerRole)...))
	r := c.recover("")
	if missing := c.missingOf(written, r); missing != 50 ||
		!strings.Contains(r.Missing, fmt.Sprintf("AND REVISION %d, acknowledged or not", r.Revision)) {
		t.Errorf("%d keys are missing, and it says: %s", missing, r.Missing)
	}
	c.putNew(written, 1)
}

func TestLearnersThatWereStoppedKeepTheNewestWrites(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	written := truth{}
	c.putNew(written, 50)
	c.equalStores()
	c.must(c.Stop(soon(t), c.IDs(paxos.LearnerRole)...))
	c.lose(c.IDs(paxos.AcceptorRole)...)
	c.must(c.Start(c.IDs(paxos.LearnerRole)...))
	if missing := c.missingOf(written, c.recover("")); missing > 0 {
		t.Errorf("%d keys are missing", missing)
	}
}

func TestRecoveredClusterHealsALostDisk(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t, "--heal-after", "1s")
	c.lose(c.IDs(paxos.AcceptorRole)...)
	c.recover("")
	c.putNew(truth{}, 1)
	lost := c.configuration().Disks[0]
	c.lose(lost.Acceptor)
	c.awaitHealed(lost.Acceptor, lost.Store)
}

func TestRecoverWarnsOfAnEmptyStore(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	c.putNew(truth{}, 5)
	c.must(c.Kill(c.IDs(paxos.LearnerRole)...))
	c.lose(c.IDs(paxos.AcceptorRole)...)
	c.must(c.Start(c.IDs(paxos.LearnerRole)...))
	c.play([]drill{{"recover", 0, "AN EMPTY STORE"}})
}

func TestRecoverTakesFromARemainingDiskWhatNoLearnerHas(t *testing.T) {
	t.Parallel()
	c := startWithMembers(t)
	written := truth{}
	c.must(c.Kill("acceptor1")) // so acceptor3 has accepted all that is acknowledged
	c.putNew(written, 50)
	c.must(c.Kill(c.IDs(paxos.LearnerRole)...))
	c.lose("acceptor1", "acceptor2")
	c.must(c.Start("learner1"))
	c.play([]drill{{"recover --accept-loss", exit.Unavailable, "--without learner2"}})
	if r := c.recover("--without learner2"); c.missingOf(written, r) > 0 || r.Revision != 1 {
		t.Errorf("%d slots came from the disk, and it vouches for revision %d", r.FromDisks, r.Revision)
	}
	c.putNew(written, 1)
}
