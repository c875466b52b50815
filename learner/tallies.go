package learner

import (
	"maps"

	"paxos/paxos"
)

// tallies holds a Tally for each slot that has votes.
type tallies map[paxos.Slot]*Tally

// getOrCreate returns a slot's tally, and creates it if there is none.
func (all tallies) getOrCreate(slot paxos.Slot) *Tally {
	t := all[slot]
	if t == nil {
		t = NewTally()
		all[slot] = t
	}
	return t
}

// chosenAt returns a slot's tally if a value is known to be chosen there, or else nil. The value may be missing.
func (all tallies) chosenAt(slot paxos.Slot) *Tally {
	if t := all[slot]; t != nil && t.chosen != nil {
		return t
	}
	return nil
}

// withdraw forgets a disk's votes. A slot that is chosen stays chosen.
func (all tallies) withdraw(disk paxos.StoreOf) {
	for _, t := range all {
		for _, voters := range t.votes {
			delete(voters, disk)
		}
	}
}

// keepLosers copies from t, the tally of a slot that has been applied, the votes for other values than the chosen one.
// If late votes complete a quorum for such a value, the learner can then detect that two values were chosen.
func (all tallies) keepLosers(slot paxos.Slot, t *Tally) {
	for p, voters := range t.votes {
		if p.digest != t.chosen.digest {
			all.getOrCreate(slot).votes[p] = voters
		}
	}
}

func (all tallies) dropBelow(first paxos.Slot) {
	maps.DeleteFunc(all, func(slot paxos.Slot, _ *Tally) bool { return slot < first })
}
