package trial

import "paxos/paxos"

// A person may send Paxos messages by hand. To check such a message, a node sends a Question to the acceptors, and each
// replies with a Testimony: a report of its promise and votes.

// Question asks an acceptor what it has promised, and what it has accepted in some slots.
type Question struct {
	Ballot paxos.Ballot `json:"ballot"`
	Slots  []SlotDigest `json:"slots"`
	// Reserve also asks the acceptor to reserve the slots for these values under Ballot, so that no other value is
	// allowed there under that ballot.
	Reserve bool `json:"reserve"`
}

// SlotDigest names a value for a slot.
type SlotDigest struct {
	Slot   paxos.Slot   `json:"slot"`
	Digest paxos.Digest `json:"digest"`
}

// QuestionOf returns the question whose answer confirms or refutes votes.
func QuestionOf(votes []paxos.Vote) (q Question) {
	for _, v := range votes {
		q.Slots = append(q.Slots, SlotDigest{v.Slot, v.Digest})
	}
	return q
}

// Testimony answers a Question. It describes one moment, and all of it except Reserved is durable. The acceptor has
// truncated its log below Floor, Highest is its highest slot with a vote, and Time is the latest log time of any value
// that it has accepted.
type Testimony struct {
	// Disk is zero if the acceptor may not vote.
	Disk    paxos.StoreOf `json:"disk"`
	Promise paxos.Ballot  `json:"promise"`
	Floor   paxos.Slot    `json:"floor"`
	Highest paxos.Slot    `json:"highest"`
	Time    paxos.LogTime `json:"time"`
	// Free is the first slot above all slots that real proposers have used at this acceptor. Proposals sent by hand do
	// not move it.
	Free paxos.Slot `json:"free"`
	// Votes has the last vote in each slot of the question, in order. It is zero for a slot without a vote.
	Votes []Cast `json:"votes"`
	// Reserved is set if all slots of the question are now reserved for its values.
	Reserved bool `json:"reserved"`
}

// Cast is an acceptor's vote in a slot.
type Cast struct {
	Ballot paxos.Ballot `json:"ballot"`
	Digest paxos.Digest `json:"digest"`
}
