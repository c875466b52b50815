package learner

import (
	"errors"
	"fmt"

	"paxos/paxos"
)

// These handlers count votes by the rules of tally.go, and apply what is chosen.

const (
	maxAhead  = 1 << 16 // votes more than this many slots above the applied watermark are dropped, and fetched later
	maxNotify = 256     // outcomes are sent only for slots this close to the highest slot heard of
	// aheadBytes is about how many bytes of values a learner holds for slots that it cannot apply yet. It is twice what
	// a leader has in flight.
	aheadBytes = 16 << 20
)

func (l *Learner) handleLearn(from paxos.NodeID, m paxos.Learn) {
	if l.checkVoter(from, m.Store, m.Life) {
		l.vouching.sawLeader = true // new votes prove that a leader is writing
		l.countAll(paxos.StoreOf{Acceptor: from, Store: m.Store}, m.Votes)
	}
}

// checkVoter reports whether a message from an acceptor counts. The acceptor's disk must be a voter (see
// paxos.Adoption.IsVoter), and must not have been rolled back or copied. The message must not predate the acceptor's
// last known restart.
func (l *Learner) checkVoter(from paxos.NodeID, store paxos.StoreID, life paxos.Life) bool {
	switch {
	case !l.known.IsVoter(from, store):
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: from, Reason: paxos.NotMember})
	case l.lives.Hear(from, store, life):
		return true
	case l.lives.Why(from, store) != "":
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: from, Reason: paxos.Cloned})
	}
	return false
}

// handleRemembered takes what an acceptor remembers of a disk's life. If that reveals a clone, or a later start, it
// withdraws the disk's votes and replies.
func (l *Learner) handleRemembered(m paxos.Remembered) {
	if l.lives.Remember(m) {
		l.reads.withdraw(m.Disk)
		l.open.withdraw(m.Disk)
		l.lateVotes.withdraw(m.Disk)
	}
}

func (l *Learner) countAll(from paxos.StoreOf, votes []paxos.Vote) {
	for _, v := range votes {
		l.count(from, v)
	}
	l.advance()
}

// count counts a vote, using the voters and the quorum size of the configuration that its ballot names. If the learner
// does not know that configuration, it only notes that the slot exists.
func (l *Learner) count(from paxos.StoreOf, v paxos.Vote) {
	l.highestSeen = max(l.highestSeen, v.Slot)
	l.sources.noteVote(from.Acceptor, v.Slot)
	voters := l.known.Configuration.Of(v.Ballot.Config)
	if v.Slot < 1 || v.Slot > l.next+maxAhead || voters == nil || !voters.Has(from) {
		return
	}
	if v.Slot < l.next {
		l.countLate(from, v, voters)
		return
	}
	t := l.open.getOrCreate(v.Slot)
	// A learner that is far behind would otherwise keep every new value in memory until it has caught up. So it drops
	// the values of distant slots, and fetches them when those slots are next.
	if _, have := t.values[v.Digest]; have || v.Value != nil && int(v.Slot-l.next)*v.Value.Size() > aheadBytes {
		v.Value = nil
	}
	// A value must match its digest. The check is skipped for the acceptor in this process (the neighbour), which has
	// computed the digest from the same bytes.
	if v.Value != nil && from.Acceptor != l.sources.neighbour && v.Value.Digest() != v.Digest {
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: from.Acceptor, Slot: v.Slot, Reason: paxos.TwoValues})
		return
	}
	if found := t.Add(from, v, voters.IsWriteQuorum); found != TooFewVotes {
		// The votes suffice again, so the learner need not get its slots from another learner.
		l.following.source = ""
		l.noteFinding(found, t, v)
	}
}

// noteFinding reports a slot that is chosen. A second value in the same slot is fatal.
func (l *Learner) noteFinding(found Finding, t *Tally, v paxos.Vote) {
	switch found {
	case NewlyChosen:
		l.emit(paxos.Event{Kind: paxos.EventChosen, Slot: v.Slot, Ballot: v.Ballot,
			Count: l.cfg.Counting.Of(t.values[v.Digest].Commands...)})
	case TwoChosen:
		value := t.values[v.Digest]
		v.Value = &value
		l.failTwoValues(t.chosen.digest, v)
	}
}

// countLate counts a vote in an applied slot, if it is for another value. A ballot that lost can leave a few such
// votes, but a quorum of them is fatal.
func (l *Learner) countLate(from paxos.StoreOf, v paxos.Vote, voters *paxos.Configuration) {
	applied, kept := l.log.digest(v.Slot)
	if !kept || applied == v.Digest {
		return
	}
	digestOnly := paxos.Vote{Slot: v.Slot, Ballot: v.Ballot, Digest: v.Digest}
	if l.lateVotes.getOrCreate(v.Slot).Add(from, digestOnly, voters.IsWriteQuorum) != TooFewVotes {
		l.failTwoValues(applied, v)
	}
}

// advance applies chosen slots in order, each exactly once. It stops at the first slot that is not known to be chosen,
// or whose value has not arrived. It also stops while the writing of snapshots is too far behind. It applies nothing
// until the acceptors have confirmed that the state loaded from disk belongs to their log (see vouching).
func (l *Learner) advance() {
	for l.out.Broken == nil && l.vouching.checked {
		t := l.open.chosenAt(l.next)
		if t == nil {
			return
		}
		value, have := t.Chosen()
		if !have {
			l.requestValue(true)
			return
		}
		if !l.saver.MayApply() || l.damagedValue.isPaused(l.tick) {
			return
		}
		l.apply(paxos.Entry{Slot: l.next, Ballot: t.chosen.ballot, Value: value}, t)
		l.releaseReads()
	}
}

// apply applies the entry of slot l.next, whose votes are in t. If the entry needs a value that is damaged on this
// disk, the slot is tried again later.
func (l *Learner) apply(entry paxos.Entry, t *Tally) {
	outcomes, err := l.machine.Apply(entry)
	if errors.Is(err, paxos.ErrMissingValue) {
		l.damagedValue = l.damagedValue.postpone(l.tick)
		return
	} else if err != nil {
		l.out.Broken = fmt.Errorf("slot %d cannot be applied: %w", entry.Slot, err)
		return
	}
	l.log.push(entry, t.chosen.digest)
	l.lateVotes.keepLosers(l.next, t)
	delete(l.open, l.next)
	l.next++
	l.noteProgress()
	l.saveIfDue(&entry)
	if l.log.trim(l.cfg.LogBytes) {
		l.lateVotes.dropBelow(l.log.floor)
	}
	l.emit(paxos.Event{Kind: paxos.EventApplied, Slot: entry.Slot, Ballot: entry.Ballot,
		Count: l.cfg.Counting.Of(entry.Value.Commands...)})
	if entry.Slot+maxNotify >= l.highestSeen { // a client that still waits for an older slot will retry
		l.outcomes.add(entry.Value.Commands, outcomes)
	}
}

// noteProgress is called after the state has advanced. The state may now have a new configuration.
func (l *Learner) noteProgress() {
	l.catchUp.noteProgress()
	l.sources.failedRequests, l.damagedValue = 0, nil
	l.adoptApplied()
}
