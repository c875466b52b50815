package sim

import (
	"math/rand/v2"
	"slices"

	"paxos/paxos"
)

// Fault is a fault at a given time. Host and Other are the indexes of its hosts, in the order acceptors, proposers,
// learners, clients, spares. Larger numbers wrap around.
type Fault struct {
	At    int64     `json:"at"`
	Kind  FaultKind `json:"kind"`
	Host  int       `json:"host"`
	Other int       `json:"other,omitempty"`
	For   int64     `json:"for,omitempty"`  // how long the fault lasts, or the node is down
	Dice  uint64    `json:"dice,omitempty"` // random bits that decide the fault's details
}

// FaultKind is the kind of a Fault.
type FaultKind string

// The kinds of fault.
const (
	Kill           FaultKind = "kill"        // a process ends at once; its disk keeps the unsynced data
	Power          FaultKind = "power"       // a host loses power; a random part of its unsynced data survives
	Blackout       FaultKind = "blackout"    // all acceptors and learners lose their power at once
	MidWrite       FaultKind = "mid-write"   // the power fails in the middle of a future disk operation
	AfterSync      FaultKind = "after-sync"  // killed after a sync, when only some of its messages are sent
	Pause          FaultKind = "pause"       // a process freezes, and later continues
	CutOneWay      FaultKind = "cut-one-way" // nothing passes from a host to another
	CutBoth        FaultKind = "cut"         // nothing passes between two hosts
	Isolate        FaultKind = "isolate"     // nothing passes between a host and all others
	Split          FaultKind = "split"       // nothing passes between two groups
	Bridge         FaultKind = "bridge"      // like Split, but one host hears both groups
	SlowLink       FaultKind = "slow-link"   // messages between two hosts are delayed
	SlowHost       FaultKind = "slow-host"   // all messages of a host are delayed, by up to six election timeouts
	ClockJump      FaultKind = "clock-jump"  // a process's clock is set ahead
	DiskError      FaultKind = "disk-error"  // a future disk operation fails
	SyncError      FaultKind = "sync-error"  // a future sync fails
	NoSpace        FaultKind = "no-space"    // a future write finds the disk full, and is cut short
	AlmostFull     FaultKind = "almost-full" // an acceptor is told that its disk has little room left
	Stall          FaultKind = "stall"       // a sync takes very long
	SecondProcess  FaultKind = "twin"        // a proposer or client service runs twice at once
	HandOver       FaultKind = "hand-over"   // a proposer is stopped in an orderly way
	FalseDiscovery FaultKind = "lies"        // discovery names wrong leaders and leaves nodes out
	BitFlip        FaultKind = "bit-flip"    // a bit flips on a disk that the cluster can spare
	EmptyDisk      FaultKind = "empty-disk"  // a disk that the cluster can spare is replaced by an empty one
	OtherDisk      FaultKind = "other-disk"  // such a disk is replaced by a copy of another node's
)

// These kinds occur only in scenarios whose members change. A waiting disk is one that is ready to join. A
// configuration has begun once it has taken over from the previous one.
const (
	AddMember     FaultKind = "add"            // one or two waiting disks become members
	RemoveMember  FaultKind = "remove"         // one or two members leave
	ReplaceMember FaultKind = "replace"        // a waiting disk takes the place of a member
	AnyMembers    FaultKind = "any-members"    // random disks and learners replace the current ones, in one step
	Resize        FaultKind = "resize"         // the quorum sizes change
	OtherLearners FaultKind = "other-learners" // learners join, or leave, or both
	NewcomerDies  FaultKind = "newcomer-dies"  // a disk that is new in the newest configuration is lost
	LearnerDies   FaultKind = "learner-dies"   // a learner never runs again
	Wipe          FaultKind = "wipe"           // the disks of former members are deleted
	// LongIsolation lets an acceptor, a proposer and a learner hear only each other, for many membership changes.
	LongIsolation FaultKind = "long-ago"
	// UnawareLearner replaces all disks. A learner that knows the new configuration, but not that it has begun,
	// receives only the answers to its reads.
	UnawareLearner FaultKind = "unaware"
	// RivalCampaign makes a second proposer campaign when a proposer next campaigns in a configuration that has not
	// begun.
	RivalCampaign FaultKind = "rival"
)

// faultWeights has the relative frequency of each kind, for the seeds that have that kind.
var faultWeights = []faultWeight{
	{Kill, 12}, {Power, 12}, {Blackout, 3}, {MidWrite, 8}, {AfterSync, 8},
	{Pause, 8}, {CutOneWay, 8}, {CutBoth, 8}, {Isolate, 6}, {Split, 4},
	{Bridge, 3}, {SlowLink, 4}, {SlowHost, 6}, {ClockJump, 4}, {DiskError, 3},
	{SyncError, 3}, {NoSpace, 2}, {AlmostFull, 2}, {Stall, 4}, {SecondProcess, 3},
	{HandOver, 4}, {FalseDiscovery, 3}, {BitFlip, 1}, {EmptyDisk, 1}, {OtherDisk, 1},
}

type faultWeight struct {
	kind   FaultKind
	weight int
}

// memberFaultWeights has the relative frequencies of the faults that are added in worlds whose members change.
var memberFaultWeights = []faultWeight{
	{AddMember, 6}, {RemoveMember, 5}, {ReplaceMember, 8}, {AnyMembers, 8}, {Resize, 4},
	{OtherLearners, 6}, {NewcomerDies, 1}, {LearnerDies, 1}, {Wipe, 3}, {LongIsolation, 1},
	{UnawareLearner, 3}, {RivalCampaign, 3}, {EmptyDisk, 4}, {BitFlip, 2},
}

// FaultKinds returns all kinds of fault.
func FaultKinds() (list []FaultKind) {
	for _, m := range slices.Concat(faultWeights, memberFaultWeights) {
		list = append(list, m.kind)
	}
	return paxos.Union(list)
}

// hitsMachines reports whether scenarios of whole machines have faults of this kind. They have no SecondProcess fault,
// because a machine's directory is locked against a second process.
func (k FaultKind) hitsMachines() bool {
	return k != SecondProcess && slices.ContainsFunc(faultWeights, func(s faultWeight) bool { return s.kind == k })
}

// drawFaults schedules faults over the first phase of a run, which lasts s.Safety, with random pauses between them. It
// uses a random subset of the kinds.
func (s *Scenario) drawFaults(d *rand.Rand) {
	var list []FaultKind
	percentKept := 20 + d.IntN(60) // percent of the kinds
	for _, m := range faultWeights {
		if d.IntN(100) < percentKept {
			for range m.weight {
				list = append(list, m.kind)
			}
		}
	}
	if len(list) == 0 {
		return
	}
	hosts := s.Acceptors + s.Proposers + s.Learners + s.Clients
	pause := int64(oneOf(d, 150, 350, 1000)) * 1000
	longest := int64(oneOf(d, 1, 3, 8)) * second
	for at := second; at < s.Safety; at += 1 + d.Int64N(2*pause) {
		s.Faults = append(s.Faults, Fault{At: at, Kind: list[d.IntN(len(list))], Host: d.IntN(hosts), Other: d.IntN(hosts), For: 1 + d.Int64N(longest), Dice: d.Uint64()})
	}
}
