package audit

import (
	"fmt"

	"paxos/paxos"
)

// The checkers, as objections name them.
const (
	// OneValuePerSlot objects to two values that quorums accepted in one slot.
	OneValuePerSlot = "one-value-per-slot"
	// OneValuePerBallot objects to two values proposed or accepted in one slot under one ballot.
	OneValuePerBallot = "one-value-per-ballot"
	// OneStartPerBallot objects to a ballot of two processes or of another proposer, and to ballots that fall.
	OneStartPerBallot = "one-start-per-ballot"
	// PromiseRegress objects to a written or sent promise that falls, over restarts too.
	PromiseRegress = "promise-regress"
	// WrittenBeforeSaid objects to a promise, vote or floor that is sent and not on the disk.
	WrittenBeforeSaid = "written-before-said"
	// VoteLost objects to a report without a vote that was written there, or with an older one.
	VoteLost = "vote-lost"
	// SafeProposal objects to a proposal that no quorum's promises and votes allow (Paxos Made Simple, 2.2, P2c).
	SafeProposal = "safe-proposal"
	// BelowFloor objects to a floor that falls, or is above what enough learners keep; to logs that begin in two
	// places; to a vote below a floor.
	BelowFloor = "below-floor"
	// AppliedChosen objects to a slot applied that is not chosen, out of order, twice, or with another value.
	AppliedChosen = "applied-chosen"
	// SameOutcome objects to a command with two effects, or with different outcomes at two learners.
	SameOutcome = "same-outcome"
	// Acknowledged objects to an answer of success for what is not chosen, or that no state machine gave.
	Acknowledged = "acknowledged"
	// StateDigests objects to two learners with different states after the same slot.
	StateDigests = "state-digests"
	// Watermark objects to a chosen watermark above a slot that is not chosen.
	Watermark = "watermark"
	// Highest objects to an answer to a quorum read that is below a slot in which the acceptor voted.
	Highest = "highest"
	// Identity objects to an identity that contradicts what was written, or that of another member.
	Identity = "identity"
	// NoVote objects to a vote of a node that is no member, or that has another disk than its own.
	NoVote = "no-vote"
	// Configuration objects to two contents of one configuration, to one that is stated before it is chosen or complete
	// before learners have saved it, and to a value chosen under an older one after it has begun.
	Configuration = "configuration"
)

// BrokenInvariant names the objection that a learner has raised itself, by stopping. No checker of this package does.
const BrokenInvariant = "broken-invariant"

// Checkers are the names of all checkers.
var Checkers = []string{OneValuePerSlot, OneValuePerBallot, OneStartPerBallot, PromiseRegress, WrittenBeforeSaid, VoteLost,
	SafeProposal, BelowFloor, AppliedChosen, SameOutcome, Acknowledged, StateDigests, Watermark, Highest, Identity,
	NoVote,
	Configuration}

// Objection says what must never happen and did.
type Objection struct {
	Checker string       `json:"checker"`
	Node    paxos.NodeID `json:"node"`
	Slot    paxos.Slot   `json:"slot"` // 0 if it is not about one
	Text    string       `json:"text"`
}

// String gives the objection in a line.
func (o Objection) String() string {
	if o.Slot == 0 {
		return fmt.Sprintf("%s: %s %s", o.Checker, o.Node, o.Text)
	}
	return fmt.Sprintf("%s: slot %d: %s %s", o.Checker, o.Slot, o.Node, o.Text)
}

// keptObjections bounds how many objections are kept; Counts has them all.
const keptObjections = 100

func (j *Judge) object(checker string, p *process, slot paxos.Slot, format string, args ...any) {
	j.counts.Objections++
	if len(j.objections) < keptObjections {
		j.objections = append(j.objections, Objection{checker, p.node.id, slot, fmt.Sprintf(format, args...)})
	}
}

// Objections gives what was found, in the order of finding; at most 100 are
// kept. A judge that is not Live says here, last, what it can only tell when it
// has seen everything.
func (j *Judge) Objections() []Objection {
	if j.options.Live {
		return j.objections
	}
	all, _ := j.end()
	return all
}

// end judges what is left for the time when all was seen, and forgets it again:
// more may come.
func (j *Judge) end() ([]Objection, NotJudged) {
	before, counts, notJudged := j.objections, j.counts, j.notJudged
	j.objections = append([]Objection(nil), before...)
	j.judgeLater()
	all, left := j.objections, j.notJudged
	j.objections, j.counts, j.notJudged = before, counts, notJudged
	return all, left
}

// Counts tell that something happened.
type Counts struct {
	Processes  int64 `json:"processes"`
	Records    int64 `json:"records"`
	Envelopes  int64 `json:"envelopes"`
	Promises   int64 `json:"promises"`  // written for their own sake
	Votes      int64 `json:"votes"`     // acceptor, slot, ballot, value
	Proposals  int64 `json:"proposals"` // slot, ballot, value
	Elections  int64 `json:"elections"` // ballots under which something was proposed
	Ballots    int64 `json:"ballots"`   // that anybody used
	Chosen     int64 `json:"chosen"`    // slots
	Noops      int64 `json:"noops"`     // chosen slots without a command
	Commands   int64 `json:"commands"`  // in chosen slots
	Pages      int64 `json:"pages"`     // of promises and votes, compared with what was written
	Floors     int64 `json:"floors"`
	Applied    int64 `json:"applied"` // entries, at all learners
	Installed  int64 `json:"installed"`
	Outcomes   int64 `json:"outcomes"`
	Placements int64 `json:"placements"`        // acknowledged, and compared
	States     int64 `json:"states"`            // digests of states, compared
	Found      int64 `json:"found"`             // disks read back, and compared
	Lost       int64 `json:"lost"`              // of these, members' that were blank, mute or another's
	Changes    int64 `json:"changes,omitempty"` // configurations after the first
	Objections int64 `json:"objections"`
}

// Counts gives what was judged so far.
func (j *Judge) Counts() Counts { return j.counts }
