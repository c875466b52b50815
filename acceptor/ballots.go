package acceptor

import (
	"slices"

	"paxos/paxos"
)

// These handlers answer proposers. Each checks whether it must refuse the message, applies a rule of vote.go, persists
// the record, and sends the reply. A reply carries the disk's id (Store) and its life, by which the receiver notices a
// disk that was replaced or rolled back.

// A correct leader never reaches these limits. They keep a mistaken message from using up the ballot numbers or
// stretching the log. They do not protect against deliberate forgery.
const (
	maxBallotJump = 1 << 32 // how far a ballot's number may exceed the promised one
	maxSlotsAhead = 1 << 20 // how far a slot may exceed the highest known slot
)

func (a *Acceptor) handlePrepare(from paxos.NodeID, m paxos.Prepare) {
	a.emit(paxos.Event{Kind: paxos.EventPrepare, Peer: from, Ballot: m.Ballot, Slot: m.First})
	if why := a.prepareRefusal(m.Ballot); why != paxos.NoReason {
		a.nack(from, m.Ballot, 0, why)
		return
	}
	reply, record, _ := a.voter.Prepare(m) // prepareRefusal has already checked the ballot
	a.persist(record)
	// Treat the candidate as a live leader, so that other proposers give it time to finish.
	a.leader.recordContact(m.Ballot)
	reply.Store, reply.Life, reply.History = a.identity.Store, a.life(), a.history.recentFor(from)
	reply.Floor, reply.Chosen, reply.Time = a.log.floor, a.log.chosen, a.log.time
	a.send(from, reply)
	a.emit(paxos.Event{Kind: paxos.EventPromise, Peer: from, Ballot: m.Ballot, Slot: m.First,
		Count: len(reply.Entries)})
}

func (a *Acceptor) handleAccept(from paxos.NodeID, m paxos.Accept) {
	first := paxos.Slot(0)
	if len(m.Proposals) > 0 {
		first = m.Proposals[0].Slot
	}
	a.emit(paxos.Event{Kind: paxos.EventAccept, Peer: from, Ballot: m.Ballot, Slot: first, Count: len(m.Proposals)})
	if why := a.acceptRefusal(m.Ballot); why != paxos.NoReason {
		a.nack(from, m.Ballot, 0, why)
		return
	}
	m.Proposals = a.nackOutsideLog(from, m)
	votes, conflicts, record := a.voter.Accept(m)
	a.persist(record)
	a.recordLeader(m.Ballot, m.Chosen)
	for _, slot := range conflicts {
		a.nack(from, m.Ballot, slot, paxos.TwoValues)
	}
	if len(votes) == 0 {
		return
	}
	a.unsent.add(votes, a.known.Configuration.Of(m.Ballot.Config))
	slots := make([]paxos.Slot, len(votes))
	for i := range votes {
		slots[i] = votes[i].Slot
	}
	a.send(from, paxos.Accepted{Ballot: m.Ballot, Store: a.identity.Store, Life: a.life(), Slots: slots})
	a.emit(paxos.Event{Kind: paxos.EventAccepted, Peer: from, Ballot: m.Ballot, Slot: slots[0], Count: len(slots)})
}

func (a *Acceptor) handleHeartbeat(from paxos.NodeID, m paxos.Heartbeat) {
	if why := a.ballotRefusal(m.Ballot); why != paxos.NoReason {
		a.nack(from, m.Ballot, 0, why)
		return
	}
	a.recordLeader(m.Ballot, m.Chosen)
	a.send(from, paxos.Heard{Ballot: m.Ballot, Store: a.identity.Store, Life: a.life(), Count: m.Count,
		Full: a.truncation.isFull(a.tick)})
}

// recordLeader notes that a leader is alive, and that all slots below chosen are chosen.
func (a *Acceptor) recordLeader(ballot paxos.Ballot, chosen paxos.Slot) {
	a.leader.recordContact(ballot)
	a.log.raiseChosen(chosen)
	a.history.noteProgress(ballot, chosen)
}

// ballotRefusal returns why the acceptor must not take part in a ballot, or paxos.NoReason.
func (a *Acceptor) ballotRefusal(b paxos.Ballot) paxos.Reason {
	switch promise := a.voter.Promise; {
	case !a.canVote():
		return paxos.NotMember
	case b.Config > a.known.Configuration.Number:
		return paxos.UnknownConfiguration
	case a.voter.Refuses(b):
		return paxos.Preempted
	case b.Number > promise.Number && b.Number-promise.Number > maxBallotJump:
		return paxos.TooFar
	}
	return paxos.NoReason
}

// acceptRefusal is like ballotRefusal, and also refuses if this disk is not in the ballot's configuration. For example,
// a newly added disk has no vote in the previous configuration.
func (a *Acceptor) acceptRefusal(b paxos.Ballot) paxos.Reason {
	if why := a.ballotRefusal(b); why != paxos.NoReason {
		return why
	}
	if c := a.known.Configuration.Of(b.Config); c == nil || !c.Has(a.identity.Disk()) {
		return paxos.NotMember
	}
	return paxos.NoReason
}

// prepareRefusal is like acceptRefusal. But during a change of members, a disk of the previous configuration may also
// promise a ballot of the newest one, because that ballot's phase 1 needs a quorum of both.
func (a *Acceptor) prepareRefusal(b paxos.Ballot) paxos.Reason {
	if why := a.ballotRefusal(b); why != paxos.NoReason || b.Config == a.known.Configuration.Number {
		return why
	}
	return a.acceptRefusal(b)
}

// canVote reports whether the disk is a member, is intact, and belongs to this node (docs/design/protocol.md, Disks).
func (a *Acceptor) canVote() bool {
	return a.identity.Standing == paxos.Member && !a.Barred()
}

// nackOutsideLog refuses the proposals for slots that are truncated, or far beyond the log. It returns the others. It
// copies the list only at the first refusal, and from then on appends the allowed proposals to that copy.
func (a *Acceptor) nackOutsideLog(from paxos.NodeID, m paxos.Accept) []paxos.Proposal {
	allowed, end := m.Proposals, max(a.log.highest, a.log.floor, m.Chosen)
	for i, p := range m.Proposals {
		switch {
		case p.Slot < a.log.floor:
			a.nack(from, m.Ballot, p.Slot, paxos.BelowFloor)
		case p.Slot > end+maxSlotsAhead:
			a.nack(from, m.Ballot, p.Slot, paxos.TooFar)
		default:
			if end = max(end, p.Slot); len(allowed) < len(m.Proposals) {
				allowed = append(allowed, p)
			}
			continue
		}
		if len(allowed) == len(m.Proposals) {
			allowed = slices.Clone(allowed[:i]) // other acceptors in this process share the message
		}
	}
	return allowed
}

func (a *Acceptor) newNack(ballot paxos.Ballot, slot paxos.Slot, why paxos.Reason) paxos.Nack {
	return paxos.Nack{Ballot: ballot, Slot: slot, Reason: why, Promise: a.voter.Promise, Floor: a.log.floor}
}

func (a *Acceptor) nack(to paxos.NodeID, ballot paxos.Ballot, slot paxos.Slot, why paxos.Reason) {
	a.send(to, a.newNack(ballot, slot, why))
	a.emit(paxos.Event{Kind: paxos.EventNack, Peer: to, Ballot: ballot, Slot: slot, Reason: why})
}
