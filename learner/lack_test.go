package learner_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// toldBy gives a vote without the value, unless the acceptor tells large ones of this slot.
func toldBy(id paxos.NodeID, slot paxos.Slot) paxos.Vote {
	v := value(fmt.Sprint("s", slot))
	vote := paxos.Vote{Slot: slot, Ballot: ballot(1), Digest: v.Digest()}
	if config.Unformed().Tells(id, slot, true) {
		vote.Value = &v
	}
	return vote
}

// teller is the one acceptor that tells large values of a slot.
func teller(slot paxos.Slot) paxos.NodeID {
	for _, id := range config.Acceptors {
		if config.Unformed().Tells(id, slot, true) {
			return id
		}
	}
	return ""
}

func (d *desk) mustAsk(want ...string) {
	d.t.Helper()
	asked := []string{}
	for to, list := range sentOf[paxos.CatchUp](d) {
		for _, m := range list {
			asked = append(asked, fmt.Sprint(to, " ", m.First))
		}
	}
	if diff := cmp.Diff(append([]string{}, want...), asked); diff != "" {
		d.t.Fatalf("asked: %s", diff)
	}
	d.sent = nil
}

// One acceptor tells a large value. Learners wait for it while it keeps up, and
// ask another one at once when it does not.
func TestALargeValueIsWaitedForAndAskedForWhenItsTellerIsBehind(t *testing.T) {
	d := newDesk(t)
	dead := teller(2)
	slot, applied := paxos.Slot(1), []string{}
	next := func() (voter paxos.NodeID) {
		for _, id := range config.Acceptors {
			if id != dead {
				voter = id
				d.learn(id, toldBy(id, slot))
			}
		}
		applied = append(applied, fmt.Sprint(slot, ":s", slot))
		return voter
	}
	next()
	d.learn(dead, toldBy(dead, slot))
	d.mustApply(applied...)
	d.mustAsk()

	slot = 2
	next()
	d.mustAsk() // it may come any moment
	d.tick(1)
	first := config.Acceptors[0]
	if first == dead {
		first = config.Acceptors[1]
	}
	d.mustAsk(fmt.Sprint(first, " 2"))
	d.tick(1)
	d.sent = nil       // it asks as it does when anything is missing
	answer := func() { // there is more, for which nobody asks: it is on its way
		v := value(fmt.Sprint("s", slot))
		d.from(first, paxos.Voted{Store: paxos.StoreIn(stores, first), First: slot, Next: slot + 1, More: true, Votes: []paxos.Vote{{Slot: slot, Ballot: ballot(1), Digest: v.Digest(), Value: &v}}})
		d.mustApply(applied...)
	}
	answer()
	for slot = 3; slot <= 11; slot++ {
		next()
		if teller(slot) != dead {
			d.mustApply(applied...)
			d.mustAsk()
			continue
		}
		d.mustAsk(fmt.Sprint(first, " ", slot)) // at once
		answer()
	}
	for ; slot <= 100; slot++ { // it is back, and slow
		next()
		waits := len(sentOf[paxos.CatchUp](d)) == 0
		if late := slot > 11+24; teller(slot) == dead && waits != late {
			t.Fatalf("slot %d: it is waited for: %v", slot, waits)
		}
		d.learn(dead, toldBy(dead, slot))
		d.mustApply(applied...)
	}
}
