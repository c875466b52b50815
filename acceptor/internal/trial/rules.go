package trial

import "fmt"

// Violation is the error for a message that breaks a rule.
type Violation struct {
	Rule   string // a short name, such as "value-rule"
	Detail string // what is wrong with this message
	Lesson string // the rule, its reason, and how to keep it
}

func (v *Violation) Error() string { return v.Detail }

// These are the names of the rules.
const (
	RuleOwnBallot  = "own-ballot"
	RuleBallotSize = "ballot-size"
	RuleMembers    = "settled-members"
	RulePrepare    = "prepare-first"
	RuleValue      = "value-rule"
	RuleOneValue   = "one-value"
	RuleSlot       = "open-slot"
	RuleWatermark  = "true-watermark"
	RuleTime       = "log-time"
	RuleOwnSession = "own-session"
	RuleChecksums  = "no-checksums"
	RuleVote       = "true-vote"
	RulePromise    = "keep-promise"
)

var lessons = map[string]string{
	RulePromise: "an acceptor that has promised a ballot refuses all lower ones, so that what it reported stays " +
		"true (Paxos Made Simple, section 2.2, P1a). Begin again with a higher ballot. If a node has overtaken " +
		"you, POST /hold to all proposers first",
	RuleOwnBallot: "no two proposers may share a ballot, or it could propose two values for a slot. Nodes draw " +
		`a random "start"; choose one that begins with eight zeros, such as "0000000000000001"`,
	RuleBallotSize: "a promise lasts for ever, and later leaders need higher ballots. Choose a number just above " +
		`the "promise" that POST /survey shows`,
	RuleMembers: "a leader begins each configuration, by running phase 1 at the old and the new acceptors. " +
		"Wait until GET /members at a learner shows the change complete",
	RulePrepare: "phase 2 follows phase 1: only the promises of a quorum show what may have been chosen " +
		"(Paxos Made Simple, section 2.2). POST /prepare with one ballot to a majority of the acceptors, and take " +
		"a higher ballot if another proposer has overtaken it",
	RuleValue: "of the values that a quorum's promises report for a slot, propose the one with the highest ballot, " +
		`because it may have been chosen (Paxos Made Simple, section 2.2, P2c). Copy it from the "entries" of the ` +
		"promises, or take a slot for which they report nothing",
	RuleOneValue: "a ballot proposes one value for a slot, to all acceptors, or the next leader could not tell " +
		"which was chosen. Send the same value, take another slot, or prepare a higher ballot",
	RuleSlot: "learners apply slots in order, and never change an applied one. Take the slot after the highest " +
		"that GET /highest shows at a quorum",
	RuleWatermark: `"chosen" states that all slots below it are chosen, and the next leader skips them. Omit it`,
	RuleTime: `only a leader advances the log time, because leases expire by it. Omit "time", or copy it from ` +
		"a promise",
	RuleOwnSession: "a command's session and sequence name it, and a second command of that name is taken for a " +
		`copy. Client services draw a random "session"; choose one like "0000000000000001", with eight zeros`,
	RuleChecksums: `a leader's large value has "checksums", which cannot prove that a copy is unchanged, so only ` +
		"a proposer may propose it again. Take a slot for which the promises report nothing",
	RuleVote: "a value is chosen when a quorum of acceptors has accepted it, so only an acceptor can report its " +
		"vote (Paxos Made Simple, section 2.3). POST /accept to the acceptors, and they tell the learners",
}

// Violationf returns a *Violation of a rule.
func Violationf(rule, format string, args ...any) error {
	return &Violation{Rule: rule, Detail: fmt.Sprintf(format, args...), Lesson: lessons[rule]}
}
