package sim

import "testing"

// ledWorld returns a world without faults, which has a leader and answers writes.
func ledWorld(t *testing.T, seed uint64) (*World, *host) {
	t.Helper()
	s := calmScenario(seed)
	w := newWorld(&s, nil)
	if !w.pass(60*second, func() bool { return w.counts.Writes >= 5 }) || len(w.leaders()) != 1 {
		t.Fatalf("seed %d: nobody leads: %v %v", seed, w.leaders(), w.objects)
	}
	return w, w.byID[w.leaders()[0]][0]
}

// outage kills the leader, and returns the time until another proposer leads.
func outage(t *testing.T, seed uint64, gone int) int64 {
	t.Helper()
	w, leader := ledWorld(t, seed)
	leader.off++
	w.scenario.Network.Gone = gone
	w.kill(leader)
	w.scenario.Network.Gone = 0 // no false reports of a closed port
	from, until := w.now, w.now+60*second
	for len(w.leaders()) == 0 && w.now < until && len(w.objects) == 0 {
		w.pass(w.now+tick/10, nil)
	}
	if len(w.leaders()) == 0 || len(w.objects) > 0 {
		t.Fatalf("seed %d: %d µs after the leader's end nobody leads: %v", seed, w.now-from, w.objects)
	}
	return w.now - from
}

func TestAClosedPortShortensAnOutage(t *testing.T) {
	const timeout = 10 * tick
	long := 0
	for seed := uint64(1); seed <= 20; seed++ {
		if took := outage(t, seed, million); took > timeout/2 {
			// Two simultaneous candidates take each other's votes, and try again later.
			if long++; long > 2 || took > 2*timeout {
				t.Errorf("seed %d: all find the port closed, and nobody leads for %d µs; the election timeout is %d", seed, took, timeout)
			}
		}
		if took := outage(t, seed, 0); took < timeout*3/4 {
			t.Errorf("seed %d: nobody finds the port closed, and another leads after %d µs already", seed, took)
		}
	}
}
