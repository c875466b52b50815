package gossip

import (
	"fmt"
	"testing"
	"time"

	"paxos/paxos"
)

func TestRosterKeepsAMemberThatIsAway(t *testing.T) {
	node := func() *Gossip { return &Gossip{book: newBook("self", "", card{}), ears: &ears{}} }
	old, fresh, now := node(), node(), time.Now()
	want := func(what string, g *Gossip, members string) {
		t.Helper()
		if got := fmt.Sprint(g.EtcdMembers()); got != members {
			t.Errorf("%s: %s, want %s", what, got, members)
		}
	}
	for pod := range 5 {
		seen := now.Add(time.Duration(pod-10) * time.Minute)
		old.ears.roster.note("client1", rosterEntry{fmt.Sprint("http://pod", pod), seen})
	}
	want("after five pods", old, "[{client1 http://pod4 true}]")
	fresh.ears.roster.merge(old.ears.roster.encode(now), now)
	want("a node that starts later", fresh, "[{client1 http://pod4 true}]")
	fresh.RemoveEtcdMember("client1")
	fresh.ears.roster.merge(old.ears.roster.encode(time.Now()), time.Now())
	old.ears.roster.merge(fresh.ears.roster.encode(time.Now()), time.Now())
	want("where it was removed", fresh, "[]")
	want("elsewhere", old, "[]")
	for i := range 2 * rosterSize {
		old.ears.roster.note(paxos.NodeID(fmt.Sprint("client", i)), rosterEntry{"http://a", time.Now()})
	}
	if old.updateRoster(now.Add(EtcdAwayFor - time.Minute)); len(old.EtcdMembers()) != rosterSize {
		t.Errorf("%d members", len(old.EtcdMembers()))
	}
	old.updateRoster(now.Add(EtcdAwayFor + time.Minute))
	want("a day later", old, "[]")
}
