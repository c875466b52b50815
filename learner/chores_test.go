package learner_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/learner"
	"paxos/paxos"
)

// A chore is a housekeeping command, such as a lease expiry, that a learner proposes when log time has passed. The
// learner estimates the log time from the last applied value (500) and its ticks of 10 ms.
func TestChoresAreProposedAtTheLogsTimeAndOnce(t *testing.T) {
	var times []paxos.LogTime
	m := &machine{}
	f := newFixtureWith(t, m, func(c *learner.Config) {
		noPulls(c)
		c.ChoreTicks, c.TickMillis = 10, 10
		c.Chores = func(now paxos.LogTime) [][]byte {
			times = append(times, now)
			if now < 700 {
				return nil
			}
			return [][]byte{[]byte("expire")}
		}
	})
	v := value("x")
	v.Time = 500
	f.learn("a1", paxos.Vote{Slot: 1, Ballot: ballot(1), Digest: v.Digest(), Value: &v})
	f.learn("a2", paxos.Vote{Slot: 1, Ballot: ballot(1), Digest: v.Digest(), Value: &v})
	f.tick(40)
	if diff := cmp.Diff("[590 690 790 890]", fmt.Sprint(times)); diff != "" {
		t.Error("the estimated log times are wrong: ", diff)
	}
	for _, id := range []paxos.NodeID{"p1", "p2"} {
		found := 0
		for _, e := range f.sent {
			if p, ok := e.Message.(paxos.Propose); ok && e.To == id {
				found++
				if c := p.Commands[0]; c.Session != 0 || c.Sequence == 0 || c.Client != "" || c.Admitted != 2 || string(c.Body) != "expire" {
					t.Errorf("chore = %+v, want the body expire, without a session or client", c)
				}
			}
		}
		if found != 1 {
			t.Errorf("%s got the chore %d times, want once", id, found)
		}
	}
	f.deliver("c1", paxos.Directory{Proposers: []paxos.NodeID{"p1", "p2"}, Leader: "p2"})
	f.sent = nil
	f.tick(20) // the chore was not applied
	if got := takeSent[paxos.Propose](f); len(got["p1"]) != 1 || len(got["p2"]) != 1 {
		t.Errorf("sent %v, want the chore again for each proposer", got)
	}
}

func TestLearnerBehindTheTruncatedLogProposesNoChores(t *testing.T) {
	calls := 0
	f := newFixtureWith(t, &machine{}, func(c *learner.Config) {
		c.ChoreTicks, c.Chores = 1, func(paxos.LogTime) [][]byte { calls++; return nil }
	})
	f.chooseSlots(1)
	f.reportTruncated(50)
	before := calls
	if f.tick(5); before == 0 || calls != before {
		t.Errorf("it looked for chores %d times before it was behind, and %d times afterwards", before, calls-before)
	}
}
