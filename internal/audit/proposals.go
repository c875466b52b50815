package audit

import "paxos/paxos"

// lead records which process uses a ballot, and whether it has proposed under that ballot.
type lead struct {
	ballot    paxos.Ballot
	by        *process
	proposing bool
}

// uses checks that only one process of the ballot's proposer uses a ballot, and that the ballots of a process increase
// (one-start-per-ballot).
func (j *Judge) uses(p *process, b paxos.Ballot, proposing bool) {
	l := p.lead
	if l == nil || l.ballot != b {
		if l != nil && b.Number <= l.ballot.Number && b.Less(l.ballot) {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v after ballot %v", b, l.ballot)
		}
		if b.Proposer != p.node.id {
			j.addObjection(OneStartPerBallot, p, 0, "uses ballot %v of %s", b, b.Proposer)
		}
		if l = j.ballots[b]; l == nil {
			j.counts.Ballots++
			l = &lead{ballot: b, by: p}
			j.ballots[b] = l
		}
		if l.by != p {
			j.addObjection(OneStartPerBallot, p, 0,
				"uses ballot %v (start %v) in process %d, which process %d of %s used", b, b.Start, p.id, l.by.id,
				l.by.node.id)
		}
		p.lead = l
	}
	if proposing && !l.proposing {
		l.proposing = true
		j.counts.Elections++
	}
}

func (j *Judge) saidAccept(p *process, m paxos.Accept) {
	j.uses(p, m.Ballot, true)
	j.claim(p, leaderClaim, m.Chosen)
	var bound uint64
	for i := range m.Proposals {
		at := m.Proposals[i].Slot
		o := j.offer(p, at, m.Ballot, &m.Proposals[i].Value)
		if o.said {
			continue
		}
		o.said = true
		if !j.options.Live {
			continue
		}
		if bound == 0 {
			bound = j.bound(m.Ballot)
		}
		if s := j.slots.at(at); !j.safe(s, o, bound) || !j.safeBefore(s, o) {
			j.addObjection(SafeProposal, p, at,
				"proposes %v under ballot %v: no quorum has promised that ballot and allows it", o.hash(), m.Ballot)
		}
	}
}

// bound returns the set of acceptors that have durably promised b or a higher ballot.
func (j *Judge) bound(b paxos.Ballot) (set uint64) {
	for _, a := range j.acceptors {
		if !a.promise.Less(b) {
			set |= a.bit
		}
	}
	return set
}

// safe reports whether a proposal obeys the value rule (Paxos Made Simple, section 2.2, P2c). The acceptors in bound
// must contain a quorum that has no vote under a lower ballot, or whose highest such vote is for this value.
func (j *Judge) safe(s *slot, o *offer, bound uint64) bool {
	v := j.byNumber[o.ballot.Config]
	if v == nil {
		return false
	}
	for lower := s.offers; lower != nil; lower = lower.next {
		if !lower.ballot.Less(o.ballot) {
			continue
		}
		if lower.first == o.first && lower.voters&bound != 0 && v.count(bound) >= int(v.Read) {
			return true
		}
		// Try the next lower vote. It can be the highest only in a quorum without the acceptors that cast this vote.
		bound &^= lower.voters
	}
	return v.count(bound) >= int(v.Read)
}

// safeBefore reports whether earlier configurations can choose no other value in the slot. That needs two things. So
// many disks of the previous configuration have promised in a later one that it can no longer elect a leader, write or
// read. And under no earlier configuration's ballot can another value reach a quorum, counting the disks that have
// voted for it or may still do so.
func (j *Judge) safeBefore(s *slot, o *offer) bool {
	if o.ballot.Config == 0 {
		return true
	}
	if before := j.byNumber[o.ballot.Config-1]; before != nil &&
		before.count(j.bound(paxos.Ballot{Config: o.ballot.Config})) < before.Lead() {
		return false
	}
	for lower := s.offers; lower != nil; lower = lower.next {
		if lower.ballot.Config >= o.ballot.Config || lower.first == o.first {
			continue
		}
		may := lower.voters
		for _, a := range j.acceptors {
			if !lower.ballot.Less(a.promise) {
				may |= a.bit
			}
		}
		if j.chooses(lower.ballot, may) {
			return false
		}
	}
	return true
}
