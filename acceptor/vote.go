package acceptor

import "paxos/paxos"

// This is the first of four files with the rules of Paxos Made Simple (Lamport, 2001). Read it, then
// proposer/phase1.go, proposer/phase2.go and learner/tally.go.
//
// The paper's proposal number is a ballot here, and to accept a proposal is to vote for it. A quorum is more than half
// of the acceptors, unless the cluster sets other sizes with which the quorums of phases 1 and 2 overlap. Each position
// of the log is a slot, and gets a run of Paxos of its own. A value is chosen in a slot once a quorum has voted for it
// under one ballot. Messages may be lost, repeated and reordered.

// Voter is the paper's acceptor. It must remember its promise and its votes through every crash. So its methods return
// a record of what has changed, or nil, and the caller must write that record to disk before it sends any reply.
type Voter struct {
	// Promise is the highest ballot that the voter has promised or voted under. It covers all slots (section 3).
	Promise paxos.Ballot
	Votes   Votes
}

// Votes stores a voter's last vote in each slot. Earlier votes are not needed: the last one has the highest ballot.
// A digest is the hash of a value.
type Votes interface {
	// Last returns the vote in a slot, whose ballot is zero if there is none. It may have only the value's digest.
	Last(paxos.Slot) paxos.Vote
	// Put replaces the vote in a slot.
	Put(paxos.Vote)
	// From returns the votes from a slot on, each with its value. If they are many, it returns a page of them, the slot
	// at which the next page begins, and true.
	From(paxos.Slot) (entries []paxos.Entry, next paxos.Slot, more bool)
}

// Refuses reports whether a ballot comes too late. This is the promise (section 2.2, P1a): once a voter has reported
// its votes to one ballot, it casts no vote under a lower ballot, so the report stays complete. The zero ballot stands
// for no ballot, and nobody may use it.
func (v *Voter) Refuses(b paxos.Ballot) bool { return b.Less(v.Promise) || b.IsZero() }

// Prepare is phase 1b. Unless the voter refuses m's ballot, it promises that ballot, and reports its votes in all slots
// from m.First on. A proposer may repeat a ballot, to get the next page or because the reply was lost.
func (v *Voter) Prepare(m paxos.Prepare) (reply paxos.Promise, record paxos.Record, ok bool) {
	if v.Refuses(m.Ballot) {
		return reply, nil, false
	}
	if v.Promise != m.Ballot {
		v.Promise = m.Ballot
		record = paxos.PromisedRecord{Ballot: m.Ballot}
	}
	reply = paxos.Promise{Ballot: m.Ballot, First: m.First}
	reply.Entries, reply.Next, reply.More = v.Votes.From(m.First)
	return reply, record, true
}

// Accept is phase 2b. Unless the voter refuses m's ballot, it votes for m's proposals, whatever it has voted for under
// lower ballots (P1). The caller sends the votes to the proposer and the learners. The record also keeps m.Chosen, the
// slot below which all are chosen, so that a later phase 1 can skip them.
//
// A correct proposer offers one value for a slot under one ballot. The slots in which m offers a second value get no
// vote, and are returned as conflicts.
func (v *Voter) Accept(m paxos.Accept) (votes []paxos.Vote, conflicts []paxos.Slot, record paxos.Record) {
	if v.Refuses(m.Ballot) {
		return nil, nil, nil
	}
	var fresh []paxos.Proposal
	for i, p := range m.Proposals {
		vote := paxos.Vote{Slot: p.Slot, Ballot: m.Ballot, Digest: p.Value.Digest(), Value: &m.Proposals[i].Value}
		switch last := v.Votes.Last(p.Slot); {
		case last.Ballot != m.Ballot:
			v.Votes.Put(vote)
			votes, fresh = append(votes, vote), append(fresh, p)
		case last.Digest == vote.Digest: // the same value again, so the voter repeats its vote
			votes = append(votes, vote)
		default:
			conflicts = append(conflicts, p.Slot)
		}
	}
	// The voter may have missed this ballot's Prepare. It promises the ballot now, or a late Accept of a lower ballot
	// could replace these votes.
	if len(fresh) > 0 || v.Promise != m.Ballot {
		v.Promise = m.Ballot
		record = paxos.AcceptedRecord{Ballot: m.Ballot, Chosen: m.Chosen, Proposals: fresh}
	}
	return votes, conflicts, record
}
