package audit

import "paxos/paxos"

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A set of
// acceptors is a uint64 with one bit for each. A slot lists its proposals with the highest ballot first. A proposal's
// field canonical points to the slot's first proposal of the same value, so comparing these pointers compares values.

// ballotUse records which process uses a ballot, and whether it has proposed under that ballot.
type ballotUse struct {
	ballot    paxos.Ballot
	by        *process
	proposing bool
}

// checkBallotUse checks that only one process of the ballot's proposer uses a ballot, and that the ballots of a process
// increase (one-start-per-ballot).
func (j *Judge) checkBallotUse(p *process, b paxos.Ballot, proposing bool) {
	use := p.lastBallot
	if use == nil || use.ballot != b {
		if use != nil && b.Number <= use.ballot.Number && b.Less(use.ballot) {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v after ballot %v", b, use.ballot)
		}
		if b.Proposer != p.node.id {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v of %s", b, b.Proposer)
		}
		if use = j.ballots[b]; use == nil {
			j.counts.Ballots++
			use = &ballotUse{ballot: b, by: p}
			j.ballots[b] = use
		}
		if use.by != p {
			j.addObjection(OneStartPerBallot, p, 0,
				"uses ballot %v (start %v) in process %d, which process %d of %s used", b, b.Start, p.id, use.by.id,
				use.by.node.id)
		}
		p.lastBallot = use
	}
	if proposing && !use.proposing {
		use.proposing = true
		j.counts.Elections++
	}
}

// checkAccept records the proposals of an Accept, and checks that each new one is safe (safe-proposal). That check
// needs Options.Live, with which the judge sees all events in their real order.
func (j *Judge) checkAccept(p *process, m paxos.Accept) {
	j.checkBallotUse(p, m.Ballot, true)
	j.checkClaim(p, leaderClaim, m.Chosen)
	var promised uint64
	for i := range m.Proposals {
		at := m.Proposals[i].Slot
		prop := j.recordProposal(p, at, m.Ballot, &m.Proposals[i].Value)
		if prop.sent {
			continue
		}
		prop.sent = true
		if !j.options.Live {
			continue
		}
		if promised == 0 {
			promised = j.promisedAtLeast(m.Ballot)
		}
		if s := j.slots.findOrAdd(at); !j.isSafe(s, prop, promised) || !j.isSafeAcrossConfigurations(s, prop) {
			j.addObjection(SafeProposal, p, at,
				"proposes %v under ballot %v: no quorum has promised that ballot and allows it", prop.hash(), m.Ballot)
		}
	}
}

// promisedAtLeast returns the set of acceptors that have durably promised b or a higher ballot.
func (j *Judge) promisedAtLeast(b paxos.Ballot) (set uint64) {
	for _, a := range j.acceptors {
		if !a.promise.Less(b) {
			set |= a.bit
		}
	}
	return set
}

// isSafe reports whether a proposal obeys the value rule (Paxos Made Simple, section 2.2, P2c). The set promised must
// contain a quorum that has no vote under a lower ballot, or whose highest such vote is for this value.
func (j *Judge) isSafe(s *slot, prop *proposal, promised uint64) bool {
	v := j.byNumber[prop.ballot.Config]
	if v == nil {
		return false
	}
	for lower := s.proposals; lower != nil; lower = lower.next {
		if !lower.ballot.Less(prop.ballot) {
			continue
		}
		if lower.canonical == prop.canonical && lower.voters&promised != 0 && v.count(promised) >= int(v.Read) {
			return true
		}
		// Try the next lower vote. It can be the highest only in a quorum without the acceptors that cast this vote.
		promised &^= lower.voters
	}
	return v.count(promised) >= int(v.Read)
}

// isSafeAcrossConfigurations reports whether earlier configurations can choose no other value in the slot. There are
// two conditions. First, enough disks of the previous configuration have promised a ballot of a later one, so that the
// previous one can no longer elect a leader, write or read. Second, no other value can reach a quorum under a ballot of
// an earlier configuration, counting the disks that have voted for it or may still do so.
func (j *Judge) isSafeAcrossConfigurations(s *slot, prop *proposal) bool {
	if prop.ballot.Config == 0 {
		return true
	}
	if before := j.byNumber[prop.ballot.Config-1]; before != nil &&
		before.count(j.promisedAtLeast(paxos.Ballot{Config: prop.ballot.Config})) < before.Lead() {
		return false
	}
	for lower := s.proposals; lower != nil; lower = lower.next {
		if lower.ballot.Config >= prop.ballot.Config || lower.canonical == prop.canonical {
			continue
		}
		possibleVoters := lower.voters
		for _, a := range j.acceptors {
			if !lower.ballot.Less(a.promise) {
				possibleVoters |= a.bit
			}
		}
		if j.isWriteQuorum(lower.ballot, possibleVoters) {
			return false
		}
	}
	return true
}
