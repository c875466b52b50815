package gossip

import (
	"fmt"
	"testing"
	"time"

	"paxos/paxos"
)

// The roster lists the client services that serve etcd's API, and keeps each for a day after it was last seen. Nodes
// exchange their rosters. A member prints as {id URL isAway}.
func TestRosterKeepsAMemberThatIsAway(t *testing.T) {
	newNode := func() *Gossip { return &Gossip{table: newProcessTable("self", "", metadata{}), delegate: &delegate{}} }
	old, fresh, now := newNode(), newNode(), time.Now()
	wantMembers := func(what string, g *Gossip, members string) {
		t.Helper()
		if got := fmt.Sprint(g.EtcdMembers()); got != members {
			t.Errorf("%s: %s, want %s", what, got, members)
		}
	}
	for pod := range 5 {
		seen := now.Add(time.Duration(pod-10) * time.Minute)
		old.delegate.roster.update("client1", rosterEntry{fmt.Sprint("http://pod", pod), seen})
	}
	wantMembers("after five restarts at new addresses", old, "[{client1 http://pod4 true}]")
	fresh.delegate.roster.merge(old.delegate.roster.encode(paxos.Lineage{}, now), paxos.Lineage{}, now)
	wantMembers("a node that starts later", fresh, "[{client1 http://pod4 true}]")
	fresh.RemoveEtcdMember("client1")
	fresh.delegate.roster.merge(old.delegate.roster.encode(paxos.Lineage{}, time.Now()), paxos.Lineage{}, time.Now())
	old.delegate.roster.merge(fresh.delegate.roster.encode(paxos.Lineage{}, time.Now()), paxos.Lineage{}, time.Now())
	wantMembers("where it was removed", fresh, "[]")
	wantMembers("elsewhere", old, "[]")
	for i := range 2 * rosterSize {
		old.delegate.roster.update(paxos.NodeID(fmt.Sprint("client", i)), rosterEntry{"http://a", time.Now()})
	}
	if old.updateRoster(now.Add(EtcdAwayFor - time.Minute)); len(old.EtcdMembers()) != rosterSize {
		t.Errorf("got %d members, want the limit of %d", len(old.EtcdMembers()), rosterSize)
	}
	old.updateRoster(now.Add(EtcdAwayFor + time.Minute))
	wantMembers("a day later", old, "[]")
}
