//go:build full

package sim

import (
	"slices"
	"testing"

	"paxos/internal/session"
)

// maxTimeoutsToServe is how soon service must resume after a cut, in election timeouts: 5 s by default
// (docs/design/protocol.md, Broken links).
const maxTimeoutsToServe = 12

// machineLink is a one-way link between two machines, given by their indexes. The leader has index 0.
type machineLink [2]int

// In a chain, each machine reaches only its neighbours, so routes are longest. The leader's place in the chain decides
// whether it stays the leader.
func TestFiveMachinesServeWhenLinkedInAChain(t *testing.T) {
	for _, chain := range [][]int{{0, 1, 2, 3, 4}, {1, 0, 2, 3, 4}, {1, 2, 0, 3, 4}} {
		var cut []machineLink
		for i, a := range chain {
			for j, b := range chain {
				if i > j+1 || j > i+1 {
					cut = append(cut, machineLink{a, b})
				}
			}
		}
		checkServiceDuringCut(t, 5, cut)
	}
}

// checkServiceDuringCut cuts links between n simulated machines. Each machine that is still connected to a quorum must
// serve its user's writes, and also reads if its own learner reaches a quorum directly. Each session's Contact (its own
// view of whether commands get through) must report whether it is connected. After the cut ends, no session may still
// reach the leader through another proposer (Contact.Via). The simulator's checkers must report no violation.
func checkServiceDuringCut(t *testing.T, n int, cut []machineLink) {
	t.Helper()
	s := faultFreeMachines(n)
	s.Users, s.Members.HealTicks, s.Safety = n, 0, 1000*second
	s.SnapshotSlots, s.Think = 1000, 400_000
	s.LogBytes = 4 << 20 // as in a node: a learner that hears no quorum relies on the log of the learner it follows
	w := newWorld(&s, nil)
	w.runUntil(60*second, func() bool { return w.counts.Writes >= 20 })
	machines := slices.Clone(w.machines)
	leader := slices.Index(machines, w.byID[w.leaders()[0]][0].machine)
	machines[0], machines[leader] = machines[leader], machines[0]
	for i, u := range w.users {
		u.onlyMachine = machines[i]
	}
	setCuts := func(cuts int) {
		for _, l := range cut {
			for _, from := range machines[l[0]].hosts {
				for _, to := range machines[l[1]].hosts {
					w.links[from.number][to.number].cuts = cuts
				}
			}
		}
	}
	contact := func(m *machine) session.Contact {
		return m.hosts[len(m.hosts)-1].processes[0].role.(*session.Session).Status().Contact
	}
	setCuts(1)
	w.runUntil(w.now+maxTimeoutsToServe*s.electionTimeout(), nil)
	for i, m := range machines {
		if c := contact(m); c.OK() != (2*countReachable(n, cut, i, n) > n) {
			t.Errorf("cut %v: machine %d: Contact = %+v, want OK exactly if it reaches a quorum", cut, i, c)
		}
	}
	type service struct {
		machine int
		reads   bool
	}
	missing := map[service]bool{}
	for i := range machines {
		for reads, hops := range map[bool]int{false: n, true: 1} {
			if 2*countReachable(n, cut, i, hops) > n {
				missing[service{i, reads}] = true
			}
		}
	}
	since, calls := w.now, make([]*call, n)
	if !w.runUntil(w.now+60*second, func() bool {
		for i, u := range w.users {
			if c := calls[i]; c != nil && c.status == done && c.begun > since {
				delete(missing, service{i, c.kind == read})
			}
			calls[i] = u.call
		}
		return len(missing) == 0
	}) {
		t.Errorf("cut %v: not served: %+v", cut, missing)
	}
	setCuts(0)
	w.runUntil(w.now+maxTimeoutsToLead*s.electionTimeout(), nil)
	for i, m := range machines {
		if c := contact(m); !c.OK() || c.Via != "" {
			t.Errorf("cut %v ended: machine %d: Contact = %+v, want OK and no Via", cut, i, c)
		}
	}
	if len(w.objections) > 0 {
		t.Errorf("cut %v: %v", cut, w.objections)
	}
}

// countReachable counts the machines that one machine reaches over at most the given number of two-way links.
func countReachable(n int, cut []machineLink, from, hops int) int {
	found := []int{from}
	for range hops {
		for _, a := range slices.Clone(found) {
			for b := range n {
				if !slices.Contains(found, b) && !slices.Contains(cut, machineLink{a, b}) &&
					!slices.Contains(cut, machineLink{b, a}) {
					found = append(found, b)
				}
			}
		}
	}
	return len(found)
}
