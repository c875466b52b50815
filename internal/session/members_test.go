package session_test

import (
	"testing"

	"paxos/paxos"
)

// The session accepts reports only from learners that its configuration lists. While the members change (Before is
// set), that includes the old learners. At is the slot of the configuration.
func TestSessionTrustsTheListedLearners(t *testing.T) {
	first := &paxos.Configuration{At: 2, Set: paxos.NewSet(stores, config.Learners), Since: 1}
	next := paxos.NewSet(stores, []paxos.NodeID{"l1", "l3"})
	for _, c := range []struct {
		c       *paxos.Configuration
		from    paxos.NodeID
		trusted bool
	}{
		{first, "l3", false},
		{&paxos.Configuration{Number: 1, At: 3, Set: next, Before: first}, "l3", true},
		{&paxos.Configuration{Number: 1, At: 3, Set: next, Before: first}, "l2", true},
		{&paxos.Configuration{Number: 1, At: 4, Set: next, Since: 4}, "l2", false},
	} {
		d := newFixture(t)
		d.deliver("l1", paxos.Configured{Configuration: c.c})
		d.deliver(c.from, paxos.Notify{Applied: 9})
		if trusted := d.s.Status().Applied == 9; trusted != c.trusted || d.s.Header().At != c.c.At {
			t.Errorf("configuration of slot %d: %s trusted = %v, want %v", d.s.Header().At, c.from, trusted, c.trusted)
		}
	}
}
