package audit

import (
	"fmt"

	"paxos/paxos"
)

// A checker enforces one rule, and "objects to" a violation by recording an Objection. These are the checkers' names.
const (
	// OneValuePerSlot objects to two values that quorums accepted in one slot.
	OneValuePerSlot = "one-value-per-slot"
	// OneValuePerBallot objects to two values proposed or accepted in one slot under one ballot.
	OneValuePerBallot = "one-value-per-ballot"
	// OneStartPerBallot objects to a ballot that two processes use, to a ballot of another proposer, and to decreasing
	// ballots.
	OneStartPerBallot = "one-start-per-ballot"
	// PromiseRegress objects to a written or sent promise that decreases, even across restarts.
	PromiseRegress = "promise-regress"
	// WrittenBeforeSaid objects to a promise, vote or floor that is sent and not on the disk.
	WrittenBeforeSaid = "written-before-said"
	// VoteLost objects to a report that omits a written vote, or has an older vote in its place.
	VoteLost = "vote-lost"
	// SafeProposal objects to a proposal that no quorum's promises and votes allow (Paxos Made Simple, 2.2, P2c).
	SafeProposal = "safe-proposal"
	// BelowFloor objects to a floor that decreases or exceeds what enough learners keep, to logs that begin at
	// different slots, and to a vote below a floor.
	BelowFloor = "below-floor"
	// AppliedChosen objects to a slot that is applied although it is not chosen, out of order, twice, or with another
	// value.
	AppliedChosen = "applied-chosen"
	// SameOutcome objects to a command with two effects, or with different outcomes at two learners.
	SameOutcome = "same-outcome"
	// Acknowledged objects to an acknowledgement of a command that is not chosen, and to an outcome that no state
	// machine returned.
	Acknowledged = "acknowledged"
	// StateDigests objects to two learners with different states after the same slot.
	StateDigests = "state-digests"
	// Watermark objects to a chosen watermark above a slot that is not chosen.
	Watermark = "watermark"
	// Highest objects to an answer to a quorum read that is below a slot in which the acceptor voted.
	Highest = "highest"
	// Identity objects to an identity that contradicts what was written, or that of another member.
	Identity = "identity"
	// NoVote objects to a vote by a node that is not a member, or that uses a disk other than its own.
	NoVote = "no-vote"
	// Configuration objects to two different versions of one configuration, to a configuration that is reported before
	// it is chosen, or as complete before learners have saved it, and to a value that is chosen under a configuration
	// after the next one has begun.
	Configuration = "configuration"
)

// BrokenInvariant names the objection for a learner that has stopped itself. No checker of this package raises it.
const BrokenInvariant = "broken-invariant"

// Checkers are the names of all checkers.
var Checkers = []string{OneValuePerSlot, OneValuePerBallot, OneStartPerBallot, PromiseRegress, WrittenBeforeSaid, VoteLost,
	SafeProposal, BelowFloor, AppliedChosen, SameOutcome, Acknowledged, StateDigests, Watermark, Highest, Identity,
	NoVote,
	Configuration}

// Objection describes a violation of a rule.
type Objection struct {
	Checker string       `json:"checker"`
	Node    paxos.NodeID `json:"node"`
	Slot    paxos.Slot   `json:"slot"` // 0 if it concerns no slot
	Text    string       `json:"text"`
}

// String returns the objection as one line.
func (o Objection) String() string {
	if o.Slot == 0 {
		return fmt.Sprintf("%s: %s %s", o.Checker, o.Node, o.Text)
	}
	return fmt.Sprintf("%s: slot %d: %s %s", o.Checker, o.Slot, o.Node, o.Text)
}

// keptObjections bounds how many objections are kept. Counts.Objections counts them all.
const keptObjections = 100

// addObjection records that process p has violated the rule that checker names.
func (j *Judge) addObjection(checker string, p *process, slot paxos.Slot, format string, args ...any) {
	j.counts.Objections++
	if len(j.objections) < keptObjections {
		j.objections = append(j.objections, Objection{checker, p.node.id, slot, fmt.Sprintf(format, args...)})
	}
}

// Objections returns the first 100 objections, in the order in which they were found. A judge that is not Live also
// runs its deferred checks, and appends their objections.
func (j *Judge) Objections() []Objection {
	if j.options.Live {
		return j.objections
	}
	all, _ := j.deferredResults()
	return all
}

// deferredResults runs the deferred checks. It returns all objections, and what could not be judged. It leaves the
// judge as it was, because the judge may still be told of further turns.
func (j *Judge) deferredResults() ([]Objection, NotJudged) {
	before, counts, notJudged := j.objections, j.counts, j.notJudged
	j.objections = append([]Objection(nil), before...)
	j.runDeferredChecks()
	all, unchecked := j.objections, j.notJudged
	j.objections, j.counts, j.notJudged = before, counts, notJudged
	return all, unchecked
}

// Counts says how much the judge has seen, so that a test can tell that a run was not empty.
type Counts struct {
	Processes int64 `json:"processes"`
	Records   int64 `json:"records"`
	Envelopes int64 `json:"envelopes"`
	Promises  int64 `json:"promises"`  // promise records
	Votes     int64 `json:"votes"`     // distinct by acceptor, slot, ballot and value
	Proposals int64 `json:"proposals"` // distinct by slot, ballot and value
	Elections int64 `json:"elections"` // ballots under which something was proposed
	Ballots   int64 `json:"ballots"`   // ballots that any proposer used
	Chosen    int64 `json:"chosen"`    // slots
	Noops     int64 `json:"noops"`     // chosen slots without a command
	Commands  int64 `json:"commands"`  // in chosen slots
	Pages     int64 `json:"pages"`     // pages of votes that were compared with the records
	// Floors counts the floors that acceptors have written.
	Floors  int64 `json:"floors"`
	Applied int64 `json:"applied"` // entries, at all learners
	// Installed counts the states that learners have loaded, and Outcomes the outcomes of commands.
	Installed  int64 `json:"installed"`
	Outcomes   int64 `json:"outcomes"`
	Placements int64 `json:"placements"`        // acknowledgements that were checked
	States     int64 `json:"states"`            // digests of states that were checked
	Found      int64 `json:"found"`             // disks that were read at a start
	Lost       int64 `json:"lost"`              // members' disks that were found blank, mute or foreign
	Changes    int64 `json:"changes,omitempty"` // configurations after the first
	Objections int64 `json:"objections"`
}

// Counts returns the counts so far.
func (j *Judge) Counts() Counts { return j.counts }
