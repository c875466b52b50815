//go:build full

package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

func TestRepeatedRecoveryNeedsNoThirdCopy(t *testing.T) {
	for name, restarts := range map[string]bool{"the survivor runs on": false, "the survivor restarts": true} {
		t.Run(name, func(t *testing.T) {
			runWithDriver(t, threeMachines("--values=disk"), func(t *testing.T, c *driver) {
				c.putNumbered(0, 300)
				c.cluster.Sleep(time.Minute)
				c.loseDisks("m2", "m3")
				m1 := c.host("m1")
				c.awaitCtl("recover", exit.OK, "ALL THEIR LATER WRITES ARE LOST")
				c.interruptRecovery("recover --accept-loss", m1)
				if restarts {
					m1.PowerOff()
					m1.Start()
				}
				c.awaitCtl("recover", exit.OK, "resumes:")
				packs := c.files("m1", ".pack")
				c.mustCtl("recover --accept-loss")
				c.wantNumbered(0, 300)
				if now := c.files("m1", ".pack"); !slices.Equal(now, packs) {
					t.Errorf("m1 had the packs %v, and has saved %v", packs, now)
				}
				c.putNumbered(300, 301)
				c.AwaitEqualStates()
			})
		})
	}
}

// interruptRecovery runs recover until a host's learner has the new state.
func (c *driver) interruptRecovery(line string, h *testcluster.Host) {
	ctx, cancel := context.WithCancel(c.t.Context())
	done := make(chan testcluster.Result)
	go func() { done <- c.cluster.PaxosctlUntil(ctx, strings.Fields(line)...) }()
	for waited := 0; !hasFilesAside(h) && waited < 30_000; waited++ {
		c.cluster.Sleep(time.Millisecond)
	}
	cancel()
	if r := <-done; r.Code == exit.OK || !hasFilesAside(h) {
		c.t.Fatalf("recover was not interrupted: %v", r)
	}
}

// TestRecoveryThatMayHaveServedIsNotResumed loses the quorum of a recovered cluster, which has served without m3.
func TestRecoveryThatMayHaveServedIsNotResumed(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		c.putNumbered(0, 3)
		c.loseDisks("m1", "m2")
		c.awaitCtl("recover", exit.OK, "Nothing was changed")
		m3, done := c.host("m3"), make(chan testcluster.Result)
		go func() { done <- c.cluster.Paxosctl("recover", "--accept-loss") }()
		for waited := 0; !hasJournalAside(m3); waited++ {
			if c.cluster.Sleep(time.Millisecond); waited == 30_000 {
				t.Fatalf("m3's acceptor does not join: %v", <-done)
			}
		}
		if hasJournalAside(c.host("m1")) || hasJournalAside(c.host("m2")) {
			t.Error("the acceptor with the old disk is not the first to join")
		}
		c.cluster.Isolate(m3)
		<-done
		c.loseDisks("m1", "m2")
		c.cluster.Heal()
		c.awaitCtl("recover", exit.OK, "ALL THEIR LATER WRITES ARE LOST")
	})
}

func hasJournalAside(h *testcluster.Host) bool {
	return slices.ContainsFunc(h.Disk.Files(), func(name string) bool {
		return strings.HasPrefix(name, h.Dir(paxos.AcceptorRole)) && strings.HasSuffix(name, ".aside")
	})
}
