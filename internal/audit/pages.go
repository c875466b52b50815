package audit

import "paxos/paxos"

// An acceptor reports its votes in pages: in a Promise to a proposer, or in a Voted to a learner. An objection is a
// report that a rule was violated. Comments give the name of the rule in parentheses.

// page is the range of a Promise or a Voted. The message claims to hold all votes from slot first up to, but not
// including, next. If more is false, the range has no end. Slots below floor are excluded.
type page struct {
	first, next paxos.Slot
	more        bool
	floor       paxos.Slot
	// promised is the ballot of a Promise. The acceptor wrote all votes under lower ballots before it promised, so the
	// page must report them. It is zero for a Voted, which may precede or follow any vote of its turn.
	promised paxos.Ballot
}

// checkPage checks the votes of a page, which the caller has put into j.pageVotes. They must be exactly the acceptor's
// written votes in the page's range, each with its highest ballot (rule vote-lost).
func (j *Judge) checkPage(p *process, a *acceptor, pg page) {
	j.counts.Pages++
	end := pg.next
	if !pg.more {
		end = max(end, a.highest+1)
	}
	i, last := 0, paxos.Slot(0)
	for k := range j.pageVotes {
		v := &j.pageVotes[k]
		j.checkVoteWritten(p, a, v)
		switch {
		case v.slot < pg.floor:
			j.addObjection(BelowFloor, p, v.slot, "reports a vote below its floor %d", pg.floor)
		case v.slot < pg.first || v.slot >= end || v.slot <= last:
			j.addObjection(VoteLost, p, v.slot, "reports a misplaced vote in the page from slot %d to %d", pg.first,
				pg.next)
			return
		}
		last = v.slot
	}
	for at := max(pg.first, pg.floor); at < end; at++ {
		for i < len(j.pageVotes) && j.pageVotes[i].slot < at {
			i++
		}
		s := j.slots.find(at)
		if s == nil {
			continue
		}
		required := s.latestVote(a.bit, pg.promised)
		switch {
		case required == nil:
		case i == len(j.pageVotes) || j.pageVotes[i].slot != at:
			j.addObjection(VoteLost, p, at, "does not report its vote under ballot %v", required.ballot)
		case j.pageVotes[i].ballot.Less(required.ballot):
			j.addObjection(VoteLost, p, at, "reports its vote under ballot %v, not the one under %v",
				j.pageVotes[i].ballot, required.ballot)
		}
	}
}

func (j *Judge) checkVoted(p *process, a *acceptor, m paxos.Voted) {
	j.checkSentFloor(p, a, m.Floor)
	j.pageVotes = j.pageVotes[:0]
	for i := range m.Votes {
		v := &m.Votes[i]
		j.pageVotes = append(j.pageVotes, sentVote{v.Slot, v.Ballot, v.Value, &v.Digest})
	}
	j.checkPage(p, a, page{first: m.First, next: m.Next, more: m.More, floor: m.Floor})
}
