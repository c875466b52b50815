package sim

import "testing"

// newWorldWithLeader returns a world (a simulated cluster) without faults that has acknowledged some writes, and its
// leader's host. A world's objections are the violations that its checkers have found.
func newWorldWithLeader(t *testing.T, seed uint64) (*World, *host) {
	t.Helper()
	s := faultFreeScenario(seed)
	w := newWorld(&s, nil)
	if !w.runUntil(60*second, func() bool { return w.counts.Writes >= 5 }) || len(w.leaders()) != 1 {
		t.Fatalf("seed %d: leaders = %v, want exactly one; objections: %v", seed, w.leaders(), w.objections)
	}
	return w, w.byID[w.leaders()[0]][0]
}

// measureOutage kills the leader, and returns the time until another proposer leads. hintChance is the probability, in
// millionths, that a node notices the closed port.
func measureOutage(t *testing.T, seed uint64, hintChance int) int64 {
	t.Helper()
	w, leader := newWorldWithLeader(t, seed)
	leader.downFaults++
	w.scenario.Network.Gone = hintChance
	w.kill(leader)
	w.scenario.Network.Gone = 0 // no false reports of a closed port
	from, until := w.now, w.now+60*second
	for len(w.leaders()) == 0 && w.now < until && len(w.objections) == 0 {
		w.runUntil(w.now+tick/10, nil)
	}
	if len(w.leaders()) == 0 || len(w.objections) > 0 {
		t.Fatalf("seed %d: no leader %d µs after the leader was killed; objections: %v", seed, w.now-from, w.objections)
	}
	return w.now - from
}

func TestAClosedPortShortensAnOutage(t *testing.T) {
	const timeout = 10 * tick
	long := 0
	for seed := uint64(1); seed <= 20; seed++ {
		if took := measureOutage(t, seed, million); took > timeout/2 {
			// Two simultaneous candidates preempt each other and retry later, so allow two slow seeds.
			if long++; long > 2 || took > 2*timeout {
				t.Errorf("seed %d: with closed-port hints, the outage took %d µs, want well below the timeout of %d",
					seed, took, timeout)
			}
		}
		if took := measureOutage(t, seed, 0); took < timeout*3/4 {
			t.Errorf("seed %d: without closed-port hints, the outage took only %d µs, want about an election timeout",
				seed, took)
		}
	}
}
