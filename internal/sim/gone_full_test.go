//go:build full

package sim

import (
	"fmt"
	"testing"

	"paxos/paxos"
)

func TestFalseGoneHintsUnseatALeaderOnlyAtAQuorum(t *testing.T) {
	for wrong := 1; wrong <= 3; wrong++ {
		t.Run(fmt.Sprint(wrong), func(t *testing.T) {
			unseated := 0
			for seed := uint64(1); seed <= 20; seed++ {
				w, leader := ledWorld(t, seed)
				w.links[leader.number][0].cuts++ // or its next heartbeat cancels the hint
				w.links[leader.number][1].cuts++
				for range 3 {
					for _, to := range w.hosts[:wrong] {
						w.give(to.processes[0], paxos.Envelope{To: to.id, Message: paxos.Gone{Node: leader.id}})
					}
				}
				w.pass(w.now+6*tick, nil)
				w.links[leader.number][0].cuts--
				w.links[leader.number][1].cuts--
				w.pass(w.now+20*tick, nil)
				if len(w.objects) > 0 {
					t.Fatalf("seed %d: %v", seed, w.objects[0])
				}
				if got := w.leaders(); len(got) != 1 || got[0] != leader.id {
					unseated++
				}
			}
			if quorum := wrong >= 2; quorum != (unseated > 0) {
				t.Errorf("%d of 3 acceptors are wrong, and the leader is unseated in %d worlds of 20", wrong, unseated)
			}
		})
	}
}
