package paxos

import "fmt"

// Reason says why something was refused.
type Reason uint8

const (
	NoReason Reason = iota
	// Preempted: a higher ballot was promised.
	Preempted
	// BelowFloor: the slot was chosen and truncated.
	BelowFloor
	// TooFar: the ballot number is more than 2^32 above the promise.
	TooFar
	// NotMember: this acceptor may not vote.
	NotMember
	// TwoValues: another value was accepted for this slot and ballot, which breaks an invariant.
	TwoValues
	// NotLeading: this proposer does not lead.
	NotLeading
	// NoQuorum: too few acceptors answer this proposer.
	NoQuorum
	// Overloaded: the leader's queue has no room for this sender.
	Overloaded
	// Stopping: the proposer is shutting down.
	Stopping
	// SteppedDown: the leader gave up its ballot with the command in flight.
	SteppedDown
	// NoLearner: no learner has reported to the client service yet.
	NoLearner
	// DiskFull: no quorum of acceptors has room, so only commands that free space are admitted.
	DiskFull
	// NoCluster: no quorum of acceptors has named the cluster yet.
	NoCluster
	// Cloned: the acceptor's disk was rolled back or copied.
	Cloned
	// UnknownConfiguration: the acceptor does not know the ballot's configuration yet.
	UnknownConfiguration
	// OldVersion: the cluster is below OldestVersion. A client service sends this reason only to its users.
	OldVersion
)

// lastSentReason is the highest Reason that a message between nodes may have.
const lastSentReason = UnknownConfiguration

var reasons = []string{"none", "preempted", "below-floor", "too-far", "not-member", "two-values",
	"not-leading", "no-quorum", "overloaded", "stopping", "stepped-down", "no-learner", "disk-full", "no-cluster",
	"cloned", "unknown-configuration", "old-version"}

func (r Reason) String() string { return enumName(reasons, int(r)) }

func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

func (r *Reason) UnmarshalText(text []byte) error {
	return parseEnum(reasons, text, (*uint8)(r), "reason")
}

// Progress is the state of an initialisation.
type Progress uint8

const (
	// InitForming: still waiting for acceptors; ask again.
	InitForming Progress = iota
	// InitDone: this call created the cluster.
	InitDone
	// InitAlready: the cluster already exists; nothing changed.
	InitAlready
	// InitRefused: the cluster cannot be created; see Initialised.Why.
	InitRefused
)

var progresses = []string{"forming", "done", "already", "refused"}

func (p Progress) String() string { return enumName(progresses, int(p)) }

func (p Progress) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

func (p *Progress) UnmarshalText(text []byte) error {
	return parseEnum(progresses, text, (*uint8)(p), "progress")
}

// IsIsolated follows a node's id in its errors and its health. Tools recognise the condition by this text.
const IsIsolated = "reaches other nodes with small packets, but cannot open a stream to any: " +
	"check the MTU of its network, then firewalls and certificates"

// DescribeShortfall says how many acceptors answer, and how many are needed. It explains the reason NoQuorum.
func DescribeShortfall(answering, needed int) string {
	answer, are := "acceptors answer", "are"
	if answering == 1 {
		answer = "acceptor answers"
	}
	if needed == 1 {
		are = "is"
	}
	return fmt.Sprintf("%d %s, %d %s needed", answering, answer, needed, are)
}
