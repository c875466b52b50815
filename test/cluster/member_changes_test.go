//go:build full

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/ctl/exit"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestEveryMemberIsReplacedUnderLoad(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		change := func(line string, leaving ...paxos.NodeID) {
			c.do("member " + line)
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

// awaitHealed waits until the configuration is complete with another disk of an acceptor than one.
func (c *driver) awaitHealed(id paxos.NodeID, lost paxos.StoreID) {
	c.t.Helper()
	c.Within(30*time.Second, string(id)+" is healed", func() bool {
		now := c.Configuration()
		store := paxos.StoreIn(now.Disks, id)
		return store != 0 && store != lost && now.Complete()
	})
}

func TestADamagedDiskIsPutAsideAndHeals(t *testing.T) {
	drive(t, nodesWith("--heal-after=1s"), func(t *testing.T, c *driver) {
		l := c.StartCheckedLoad()
		disk := c.Configuration().Disks[0]
		c.kill(disk.Acceptor)
		h := c.host(disk.Acceptor)
		for _, name := range h.Disk.Files() {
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

func TestAChangeDoesNotUndoThatOfAnotherOperator(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.add("acceptor4", "learner3")
		c.kill("learner2") // so the first change waits, until the second one replaces that learner
		ended := make(chan string, 1)
		go func() {
			code, out := c.ctl("member add acceptor4")
			ended <- fmt.Sprint(code, " ", out)
		}()
		c.Within(20*time.Second, "the first change has begun", func() bool {
			now := c.Configuration()
			return now.Number == 1 && now.Since != 0
		})
		c.do("member replace learner2=learner3")
		if out := <-ended; !strings.HasPrefix(out, "0 ") {
			t.Errorf("the first command: %s", out)
		}
		if now := c.Configuration(); !now.ListsAcceptor("acceptor4") ||
			!slices.Equal(now.Learners, []paxos.NodeID{"learner1", "learner3"}) {
			t.Errorf("the configuration is %+v", now)
		}
	})
}

func TestChangesThatWouldHarmAreRefused(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.awaitCtl("member replace acceptor1=acceptor2", exit.Conflict, "is a member already")
		c.awaitCtl("member remove proposer1 proposer2 proposer3", exit.Conflict, "no proposer would be left")
		c.awaitCtl("member remove proposer1 proposer2", exit.OK, "proposer2 no longer leads")
		c.awaitCtl("member remove proposer3", exit.Conflict, "no proposer would be left")
		c.awaitCtl("put a 1", exit.OK, "")
	})
}
