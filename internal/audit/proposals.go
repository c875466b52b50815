package audit

import "paxos/paxos"

// ballotUse records which process uses a ballot, and whether it has proposed under that ballot.
type ballotUse struct {
	ballot    paxos.Ballot
	by        *process
	proposing bool
}

// checkBallotUse checks that only one process of the ballot's proposer uses a ballot, and that the ballots of a process
// increase (one-start-per-ballot).
func (j *Judge) checkBallotUse(p *process, b paxos.Ballot, proposing bool) {
	l := p.lastBallot
	if l == nil || l.ballot != b {
		if l != nil && b.Number <= l.ballot.Number && b.Less(l.ballot) {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v after ballot %v", b, l.ballot)
		}
		if b.Proposer != p.node.id {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v of %s", b, b.Proposer)
		}
		if l = j.ballots[b]; l == nil {
			j.counts.Ballots++
			l = &ballotUse{ballot: b, by: p}
			j.ballots[b] = l
		}
		if l.by != p {
			j.addObjection(OneStartPerBallot, p, 0,
				"uses ballot %v (start %v) in process %d, which process %d of %s used", b, b.Start, p.id, l.by.id,
				l.by.node.id)
		}
		p.lastBallot = l
	}
	if proposing && !l.proposing {
		l.proposing = true
		j.counts.Elections++
	}
}

func (j *Judge) checkAccept(p *process, m paxos.Accept) {
	j.checkBallotUse(p, m.Ballot, true)
	j.checkClaim(p, leaderClaim, m.Chosen)
	var promised uint64
	for i := range m.Proposals {
		at := m.Proposals[i].Slot
		o := j.recordProposal(p, at, m.Ballot, &m.Proposals[i].Value)
		if o.sent {
			continue
		}
		o.sent = true
		if !j.options.Live {
			continue
		}
		if promised == 0 {
			promised = j.promisedAtLeast(m.Ballot)
		}
		if s := j.slots.findOrAdd(at); !j.isSafe(s, o, promised) || !j.isSafeAcrossConfigurations(s, o) {
			j.addObjection(SafeProposal, p, at,
				"proposes %v under ballot %v: no quorum has promised that ballot and allows it", o.hash(), m.Ballot)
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
func (j *Judge) isSafe(s *slot, o *proposal, promised uint64) bool {
	v := j.byNumber[o.ballot.Config]
	if v == nil {
		return false
	}
	for lower := s.proposals; lower != nil; lower = lower.next {
		if !lower.ballot.Less(o.ballot) {
			continue
		}
		if lower.first == o.first && lower.voters&promised != 0 && v.count(promised) >= int(v.Read) {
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
func (j *Judge) isSafeAcrossConfigurations(s *slot, o *proposal) bool {
	if o.ballot.Config == 0 {
		return true
	}
	if before := j.byNumber[o.ballot.Config-1]; before != nil &&
		before.count(j.promisedAtLeast(paxos.Ballot{Config: o.ballot.Config})) < before.Lead() {
		return false
	}
	for lower := s.proposals; lower != nil; lower = lower.next {
		if lower.ballot.Config >= o.ballot.Config || lower.first == o.first {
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
