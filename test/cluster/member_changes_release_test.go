//go:build release

package cluster

import (
	"path"
	"slices"
	"testing"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestDisksLostInTurnAreHealed(t *testing.T) {
	runWithDriver(t, tenNodes("--heal-after=1s"), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		for _, disk := range c.Configuration().Disks {
			c.loseDisks(disk.Acceptor)
			c.awaitHealed(disk.Acceptor, disk.Store)
			l.Progress()
		}
		l.End("all three disks lost in turn")
		c.AwaitEqualStates()

		before := c.Keys()
		c.kill()
		c.start()
		c.CheckKeys(before)
	})
}

func TestEveryMemberIsReplacedUnderLoad(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		change := func(line string, leaving ...paxos.NodeID) {
			c.mustCtl("member " + line)
			l.Progress()
			c.remove(leaving...)
			l.Progress()
		}
		c.add("acceptor4", "acceptor5")
		change("add acceptor4 acceptor5")
		change("remove acceptor4 acceptor5", "acceptor4", "acceptor5")
		c.add("acceptor6", "acceptor7", "acceptor8", "learner3", "learner4")
		change("replace acceptor1=acceptor6", "acceptor1")
		change("replace acceptor2=acceptor7 learner1=learner3", "acceptor2", "learner1")
		change("replace acceptor3=acceptor8")
		change("replace learner2=learner4", "acceptor3", "learner2")
		l.End("3 → 5 → 3 acceptors, and all members replaced")
		now := c.Configuration()
		want := []paxos.NodeID{"acceptor6", "acceptor7", "acceptor8", "learner3", "learner4"}
		if got := slices.Concat(now.Acceptors(), now.Learners); !slices.Equal(got, want) || !now.Complete() {
			t.Fatalf("the configuration is %+v", now)
		}
		c.AwaitEqualStates()

		// The flags of all nodes still name the first members, of which none is left.
		before := c.Keys()
		c.kill()
		c.start()
		c.CheckKeys(before)
	})
}

func TestADamagedDiskIsPutAsideAndHeals(t *testing.T) {
	runWithDriver(t, tenNodes("--heal-after=1s"), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		disk := c.Configuration().Disks[0]
		c.kill(disk.Acceptor)
		h := c.host(disk.Acceptor)
		for _, name := range h.Disk.Files() {
			if path.Base(name) == tlsnet.RuleFile { // see TestHintsOnTheTLSRequirement
				continue
			}
			f, err := h.Disk.Open(name)
			c.must(err)
			_, err = f.WriteAt([]byte("rot"), 40)
			testutil.Must(t, err, f.Sync(), f.Close())
		}
		c.start(disk.Acceptor)
		c.awaitHealed(disk.Acceptor, disk.Store)
		l.End("a damaged disk")
		if len(c.files(disk.Acceptor, ".aside")) == 0 {
			t.Error("the damaged files were not kept")
		}
	})
}
