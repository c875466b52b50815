//go:build full

package sim

import (
	"fmt"
	"testing"

	"paxos/paxos"
)

// One to three acceptors are wrongly told, by a paxos.Gone hint, that the leader's port is closed. The leader may be
// replaced only if a quorum got the hint. A world is one simulated run, and its objections are the violations found.
func TestFalseGoneHintsUnseatALeaderOnlyAtAQuorum(t *testing.T) {
	for misinformed := 1; misinformed <= 3; misinformed++ {
		t.Run(fmt.Sprint(misinformed), func(t *testing.T) {
			unseated := 0
			for seed := uint64(1); seed <= 20; seed++ {
				w, leader := newWorldWithLeader(t, seed)
				// Cut the links from the leader to the first two acceptors (hosts 0 and 1) for a while. Otherwise the
				// leader's next heartbeat would cancel the hint.
				w.links[leader.number][0].cuts++
				w.links[leader.number][1].cuts++
				for range 3 {
					for _, to := range w.hosts[:misinformed] {
						w.enqueue(to.processes[0], paxos.Envelope{To: to.id, Message: paxos.Gone{Node: leader.id}})
					}
				}
				w.runUntil(w.now+6*tick, nil)
				w.links[leader.number][0].cuts--
				w.links[leader.number][1].cuts--
				w.runUntil(w.now+20*tick, nil)
				if len(w.objections) > 0 {
					t.Fatalf("seed %d: %v", seed, w.objections[0])
				}
				if got := w.leaders(); len(got) != 1 || got[0] != leader.id {
					unseated++
				}
			}
			if quorum := misinformed >= 2; quorum != (unseated > 0) {
				t.Errorf("%d of 3 acceptors got false hints, and the leader was replaced in %d of 20 worlds",
					misinformed, unseated)
			}
		})
	}
}
