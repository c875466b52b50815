package acceptor

import (
	"slices"

	"paxos/acceptor/internal/trial"
	"paxos/paxos"
)

// A person may send Paxos messages by hand, acting as a proposer. Package trial checks that such a message keeps the
// proposer's rules. For that it needs a report (Testimony) from a quorum of acceptors: see witness.go. This file
// exports trial's names, and has the checks that one acceptor can make alone.

// The number of a ballot sent by hand may be at most maxManualNumber, or at most maxManualJump above the promise. This
// keeps the acceptors' promises within maxBallotJump of each other, and of the zero promise of a blank disk.
const (
	maxManualNumber = maxBallotJump / 2
	maxManualJump   = 1 << 10
)

type (
	// Violation is the error for a message that breaks a rule.
	Violation = trial.Violation
	// Trial judges one Accept from a person.
	Trial = trial.Trial
	// Question asks an acceptor what it has promised, and what it has accepted in some slots.
	Question = trial.Question
	// SlotDigest names a value for a slot.
	SlotDigest = trial.SlotDigest
	// Testimony answers a Question.
	Testimony = trial.Testimony
	// Cast is an acceptor's vote in a slot.
	Cast = trial.Cast
)

// These are the names of the rules.
const (
	RuleOwnBallot  = trial.RuleOwnBallot
	RuleBallotSize = trial.RuleBallotSize
	RuleMembers    = trial.RuleMembers
	RulePrepare    = trial.RulePrepare
	RuleValue      = trial.RuleValue
	RuleOneValue   = trial.RuleOneValue
	RuleSlot       = trial.RuleSlot
	RuleWatermark  = trial.RuleWatermark
	RuleTime       = trial.RuleTime
	RuleOwnSession = trial.RuleOwnSession
	RuleChecksums  = trial.RuleChecksums
	RuleVote       = trial.RuleVote
	RulePromise    = trial.RulePromise
)

// NewTrial returns the trial of m, whose ballot belongs to the configuration voters.
func NewTrial(m paxos.Accept, voters *paxos.Configuration) *Trial { return trial.New(m, voters) }

// QuestionOf returns the question whose answer confirms or refutes votes.
func QuestionOf(votes []paxos.Vote) Question { return trial.QuestionOf(votes) }

// CheckVotes returns a *Violation unless w, which answers QuestionOf(votes), confirms all votes.
func CheckVotes(votes []paxos.Vote, w Testimony) error { return trial.CheckVotes(votes, w) }

// Preemption returns the *Violation that explains a Nack with the reason paxos.Preempted.
func Preemption(acceptor paxos.NodeID, m paxos.Nack) error {
	return trial.Violationf(RulePromise, "%s has promised ballot %v, which is above %v", acceptor, m.Promise, m.Ballot)
}

// CheckPrepare returns a *Violation if promising a ballot from a person could keep later leaders from being elected.
// It returns nil for a ballot that the acceptor refuses by itself. A promise never endangers a chosen value.
func (a *Acceptor) CheckPrepare(b paxos.Ballot) error {
	promise := a.voter.Promise
	if !a.canVote() || b.Less(promise) {
		return nil
	}
	limit := max(maxManualNumber, promise.Number+maxManualJump)
	if b.Number > limit && b.Number-promise.Number <= maxBallotJump {
		return trial.Violationf(RuleBallotSize, "ballot number %d is above %d", b.Number, limit)
	}
	if c := a.known.Configuration.Of(b.Config); c != nil && c.Since == 0 {
		return trial.Violationf(RuleMembers, "configuration %d has not begun", c.Number)
	}
	return nil
}

// Refusal returns the Nack with which the acceptor would refuse m's ballot or a truncated slot, and whether it would.
// It changes nothing. Call it between turns.
func (a *Acceptor) Refusal(m paxos.Accept) (paxos.Nack, bool) {
	if why := a.acceptRefusal(m.Ballot); why != paxos.NoReason {
		return a.newNack(m.Ballot, 0, why), true
	}
	if i := slices.IndexFunc(m.Proposals, func(p paxos.Proposal) bool { return p.Slot < a.log.floor }); i >= 0 {
		return a.newNack(m.Ballot, m.Proposals[i].Slot, paxos.BelowFloor), true
	}
	return paxos.Nack{}, false
}
