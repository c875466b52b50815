package audit

import (
	"math/bits"
	"reflect"
	"slices"

	"paxos/paxos"
)

// A change of members creates a configuration with the next number. The log then holds several versions of it, each
// identified by its slot (At): the change is decided, then it has begun (Since is the first slot chosen under it), and
// finally it is complete.
//
// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses.

// configurations holds every configuration that a node has written or sent. The judge does not decode the commands that
// create them.
type configurations struct {
	byNumber map[paxos.Number]*voters
	byAt     map[paxos.Slot]*paxos.Configuration
}

// voters are the disks of a configuration.
type voters struct {
	paxos.Set
	bits  uint64     // the same disks as a bit set; each disk has one bit
	since paxos.Slot // its first slot; 0 until a node reports that it has begun
	// last is the highest slot that was chosen under the configuration.
	last paxos.Slot
}

// count returns how many disks of set belong to this configuration.
func (v *voters) count(set uint64) int { return bits.OnesCount64(set & v.bits) }

// configurationSlot returns the slot at which c was written to the log, or 0 for nil.
func configurationSlot(c *paxos.Configuration) paxos.Slot {
	if c == nil {
		return 0
	}
	return c.At
}

// Voters returns the disks and quorum sizes of a configuration, or nil if no node has reported it.
func (j *Judge) Voters(number paxos.Number) *paxos.Set {
	if v := j.byNumber[number]; v != nil {
		return &v.Set
	}
	return nil
}

// isWriteQuorum reports whether the votes of a set of disks under a ballot choose a value.
func (j *Judge) isWriteQuorum(ballot paxos.Ballot, set uint64) bool {
	v := j.byNumber[ballot.Config]
	return v != nil && v.count(set) >= int(v.Write)
}

// isAnyWriteQuorum reports whether a set of disks can choose a value under any configuration. If no configuration is
// known, it reports whether the acceptors whose records the judge lacks (Options.Absent) are a quorum of the initial
// members.
func (j *Judge) isAnyWriteQuorum(set uint64) bool {
	for _, v := range j.byNumber {
		if v.count(set) >= int(v.Write) {
			return true
		}
	}
	return len(j.byNumber) == 0 && len(j.options.Absent) >= j.seeds.Quorum()
}

// registerVoters records the disks of a configuration whose number is new.
func (j *Judge) registerVoters(p *process, c *paxos.Configuration) *voters {
	v := &voters{Set: c.Set}
	j.byNumber[c.Number] = v
	if c.Number > 0 {
		j.counts.Changes++
	}
	for _, disk := range c.Disks {
		a := j.disks[disk]
		if a == nil {
			a = newAcceptor(disk.Acceptor)
			j.disks[disk] = a
		}
		if a.bit == 0 && len(j.acceptors) == MaxAcceptors {
			j.addObjection(Configuration, p, c.At, "lists one more disk than the %d that can be judged", MaxAcceptors)
		} else if a.bit == 0 {
			a.bit, a.absent = 1<<len(j.acceptors), slices.Contains(j.options.Absent, a.id)
			j.acceptors = append(j.acceptors, a)
		}
		v.bits |= a.bit
	}
	return v
}

// checkConfiguration checks a configuration that a node writes or sends. Its slot must be chosen. Configurations with
// the same At must be equal, and configurations with the same number must have the same disks (configuration).
func (j *Judge) checkConfiguration(p *process, c *paxos.Configuration) {
	if old := j.byAt[c.At]; old != nil {
		if old != c && !reflect.DeepEqual(old, c) {
			j.addObjection(Configuration, p, c.At, "states %+v, where %+v was stated", *c, *old)
		}
		return
	}
	j.byAt[c.At] = c
	if c.Instead != nil && c.Since > c.At && j.firstTracked < c.Since {
		j.firstTracked, j.chosenBelow = c.Since, max(j.chosenBelow, c.Since) // a recovered cluster's log begins here
		j.advanceWatermark()
	}
	j.checkClaim(p, configurationClaim, c.At+1)
	if c.Before != nil {
		j.checkVoters(p, c.Before)
	}
	j.checkVoters(p, c)
	if j.options.Live && c.Complete() && c.Number > 0 && c.Since <= c.At {
		j.checkComplete(p, c)
	}
}

// checkVoters checks that all versions of a configuration agree on its disks and on the slot at which it began.
func (j *Judge) checkVoters(p *process, c *paxos.Configuration) {
	v := j.byNumber[c.Number]
	if v == nil {
		v = j.registerVoters(p, c)
	}
	if !v.SameVoters(&c.Set) || v.since != 0 && c.Since != 0 && v.since != c.Since {
		j.addObjection(Configuration, p, c.At, "states other disks, sizes or another beginning for configuration %d",
			c.Number)
	}
	if v.since != 0 || c.Since == 0 {
		return
	}
	v.since = c.Since
	if value, chosen := j.Chosen(c.Since); chosen && c.Number > 0 && c.Since <= c.At && value.Began != c.Number {
		j.addObjection(Configuration, p, c.Since, "says that configuration %d began here, but the value does not",
			c.Number)
	}
	if before := j.byNumber[c.Number-1]; c.Number > 0 && before != nil && before.last >= c.Since {
		j.addObjection(Configuration, p, before.last,
			"says that configuration %d began in slot %d, but this slot was chosen under the previous configuration",
			c.Number, c.Since)
	}
}

// checkChosenConfiguration checks that no later configuration has begun at or below a slot that is chosen under ballot
// (configuration).
func (j *Judge) checkChosenConfiguration(p *process, at paxos.Slot, ballot paxos.Ballot) {
	v := j.byNumber[ballot.Config]
	v.last = max(v.last, at)
	if next := j.byNumber[ballot.Config+1]; next != nil && next.since != 0 && next.since <= at {
		j.addObjection(Configuration, p, at,
			"completes a quorum under ballot %v, but the next configuration began in slot %d",
			ballot, next.since)
	}
}

// checkComplete checks a configuration that claims to be complete. Enough learners must have reported a snapshot that
// contains the previous version of the configuration. A sole learner must have reported two (configuration).
func (j *Judge) checkComplete(p *process, c *paxos.Configuration) {
	neededSlot := c.Since
	for at, other := range j.byAt {
		if other.Number == c.Number && at < c.At {
			neededSlot = max(neededSlot, at)
		}
	}
	holders := 0
	for _, id := range c.Learners {
		if k := j.snapshotReports[id]; k.Last >= neededSlot && (len(c.Learners) > 1 || k.Previous >= neededSlot) {
			holders++
		}
	}
	if needed := j.requiredCopies(2, c); holders < needed {
		j.addObjection(Configuration, p, c.At,
			"says that configuration %d is complete, but only %d of %d learners have saved slot %d",
			c.Number, holders, needed, neededSlot)
	}
}

// checkKnowsConfiguration checks that an acceptor takes part in a ballot only if the ballot's configuration is on its
// disk (no-vote).
func (j *Judge) checkKnowsConfiguration(p *process, a *acceptor, b paxos.Ballot) {
	if c := a.identity.Configuration; b.Config > 0 && (c == nil || c.Number < b.Config) {
		j.addObjection(NoVote, p, 0, "takes part in ballot %v, whose configuration is not on its disk", b)
	}
}

// checkConfigurationOrder checks that an acceptor never returns to an earlier configuration (promise-regress). It does
// not rely on the order of ballots for that, because the roles use the same order, and the judge would share its bugs.
func (j *Judge) checkConfigurationOrder(p *process, a *acceptor, b paxos.Ballot) {
	if b.Config < a.promise.Config && !b.Less(a.promise) {
		j.addObjection(PromiseRegress, p, 0, "takes part in ballot %v after the promise %v of a later configuration",
			b, a.promise)
	}
}

// checkMayVote checks that an acceptor votes only under a configuration that lists its disk (no-vote).
func (j *Judge) checkMayVote(p *process, a *acceptor, b paxos.Ballot) {
	j.checkKnowsConfiguration(p, a, b)
	if v := j.byNumber[b.Config]; v != nil && a.standing == paxos.Member && v.bits&a.bit == 0 {
		j.addObjection(NoVote, p, 0, "accepts under ballot %v, whose configuration does not list its disk", b)
	}
}
