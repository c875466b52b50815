//go:build full

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
)

// awaitHealed waits until the configuration is complete, and lists a different disk for an acceptor.
func (c *driver) awaitHealed(id paxos.NodeID, lost paxos.StoreID) {
	c.t.Helper()
	c.Within(30*time.Second, string(id)+" is healed", func() bool {
		now := c.Configuration()
		store := paxos.StoreIn(now.Disks, id)
		return store != 0 && store != lost && now.Complete()
	})
}

func TestAChangeDoesNotUndoThatOfAnotherOperator(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.add("acceptor4", "learner3")
		c.kill("learner2") // so the first change waits, until the second one replaces that learner
		ended := make(chan string, 1)
		go func() {
			code, out := c.ctl("member add acceptor4")
			ended <- fmt.Sprint(code, " ", out)
		}()
		c.Within(20*time.Second, "the first change has begun", func() bool {
			now := c.Configuration()
			return now.Number == 1 && now.Since != 0 // Since is the slot from which the configuration is in effect
		})
		c.mustCtl("member replace learner2=learner3")
		if out := <-ended; !strings.HasPrefix(out, "0 ") {
			t.Errorf("the first command: %s", out)
		}
		if now := c.Configuration(); !now.ListsAcceptor("acceptor4") ||
			!slices.Equal(now.Learners, []paxos.NodeID{"learner1", "learner3"}) {
			t.Errorf("the configuration is %+v", now)
		}
	})
}

func TestUnsafeChangesOfMembersAreRefused(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		c.awaitCtl("member replace acceptor1=acceptor2", exit.Conflict, "is a member already")
		c.awaitCtl("member remove proposer1 proposer2 proposer3", exit.Conflict, "no proposer would be left")
		c.awaitCtl("member remove proposer1 proposer2", exit.OK, "proposer2 no longer leads")
		c.awaitCtl("member remove proposer3", exit.Conflict, "no proposer would be left")
		c.awaitCtl("put a 1", exit.OK, "")
	})
}
