//go:build full

package sim

import (
	"slices"
	"testing"

	"paxos/internal/session"
)

// servesWithin is the promise of docs/design/protocol.md, Broken links, in election timeouts: 5 s by default.
const servesWithin = 12

// pair is a one-way link between two machines, by their positions. The leader is at position 0.
type pair [2]int

// A chain has the longest routes. The leader's place in it decides whether the leader stays.
func TestEveryChainOfFiveMachinesIsServed(t *testing.T) {
	for _, chain := range [][]int{{0, 1, 2, 3, 4}, {1, 0, 2, 3, 4}, {1, 2, 0, 3, 4}} {
		var cut []pair
		for i, a := range chain {
			for j, b := range chain {
				if i > j+1 || j > i+1 {
					cut = append(cut, pair{a, b})
				}
			}
		}
		playCut(t, 5, cut)
	}
}

// playCut checks that each machine that is connected to a quorum serves its user's writes, and its reads too if its own
// learner reaches a quorum. Each session's Contact must report that, and no detour may outlast the cut.
func playCut(t *testing.T, n int, cut []pair) {
	t.Helper()
	s := calmMachines(n)
	s.Users, s.Members.HealTicks, s.Safety = n, 0, 1000*second
	s.SnapshotSlots, s.Think = 1000, 400_000
	s.LogBytes = 4 << 20 // as in a node: a learner that hears no quorum relies on the log of the learner it follows
	w := newWorld(&s, nil)
	w.pass(60*second, func() bool { return w.counts.Writes >= 20 })
	machines := slices.Clone(w.machines)
	leader := slices.Index(machines, w.byID[w.leaders()[0]][0].machine)
	machines[0], machines[leader] = machines[leader], machines[0]
	for i, u := range w.users {
		u.only = machines[i]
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
	w.pass(w.now+servesWithin*s.electionTimeout(), nil)
	for i, m := range machines {
		if c := contact(m); c.OK() != (2*reached(n, cut, i, n) > n) {
			t.Errorf("cut %v: machine %d has the contact %+v", cut, i, c)
		}
	}
	type service struct {
		machine int
		reads   bool
	}
	missing := map[service]bool{}
	for i := range machines {
		for reads, hops := range map[bool]int{false: n, true: 1} {
			if 2*reached(n, cut, i, hops) > n {
				missing[service{i, reads}] = true
			}
		}
	}
	since, calls := w.now, make([]*call, n)
	if !w.pass(w.now+60*second, func() bool {
		for i, u := range w.users {
			if c := calls[i]; c != nil && c.fate == done && c.begun > since {
				delete(missing, service{i, c.kind == read})
			}
			calls[i] = u.call
		}
		return len(missing) == 0
	}) {
		t.Errorf("cut %v: not served: %+v", cut, missing)
	}
	setCuts(0)
	w.pass(w.now+leadsWithin*s.electionTimeout(), nil)
	for i, m := range machines {
		if c := contact(m); !c.OK() || c.Via != "" {
			t.Errorf("cut %v: after the healing, machine %d has the contact %+v", cut, i, c)
		}
	}
	if len(w.objects) > 0 {
		t.Errorf("cut %v: %v", cut, w.objects)
	}
}

// reached counts the machines that one machine reaches over at most the given number of two-way links.
func reached(n int, cut []pair, from, hops int) int {
	found := []int{from}
	for range hops {
		for _, a := range slices.Clone(found) {
			for b := range n {
				if !slices.Contains(found, b) && !slices.Contains(cut, pair{a, b}) &&
					!slices.Contains(cut, pair{b, a}) {
					found = append(found, b)
				}
			}
		}
	}
	return len(found)
}
