package api

import (
	"paxos/paxos"
)

// Membership lists the acceptors and learners, as one learner sees them (docs/design/membership.md).
type Membership struct {
	Cluster paxos.ClusterID `json:"cluster"`
	// Configuration is the one in the learner's state, or the initial one if the log has none yet.
	Configuration *paxos.Configuration `json:"configuration"`
	// Holders are the learners that have saved a state with this configuration, while a change is incomplete.
	Holders []paxos.NodeID `json:"holders"`
	// Disks are the acceptors' disks that just answered, members or not.
	Disks []SeenDisk `json:"disks"`
	// Running are the learners that gossip shows, members or not.
	Running []paxos.NodeID `json:"running_learners"`
	// Warning describes a risk in the quorum sizes, or is empty.
	Warning string `json:"warning,omitempty"`
}

// SeenDisk is what an acceptor reports about its disk.
type SeenDisk struct {
	paxos.StoreOf
	Standing paxos.Standing `json:"standing"`
	Why      string         `json:"why,omitempty"`
	// At is the slot of the configuration on the disk.
	At paxos.Slot `json:"at"`
	// Life counts the acceptor's starts and records. It is zero unless the disk votes.
	Life paxos.Life `json:"life,omitzero"`
}

// MemberChange lists all members of the next configuration.
type MemberChange struct {
	// Base is the slot (Configuration.At) of the configuration to change. The change is refused if that configuration
	// is no longer current. 0 skips the check.
	Base      paxos.Slot     `json:"base,omitempty"`
	Acceptors []paxos.NodeID `json:"acceptors"`
	Learners  []paxos.NodeID `json:"learners"`
	// Renew lists the current acceptors whose new disks replace their old ones.
	Renew []paxos.NodeID `json:"renew,omitempty"`
	// Read and Write are the quorum sizes of phase 1 and phase 2; 0 means more than half.
	Read  uint32 `json:"read,omitempty"`
	Write uint32 `json:"write,omitempty"`
	// AtOnce allows a change that replaces so many acceptors that it cannot complete without the new ones.
	AtOnce bool `json:"at_once,omitempty"`
}

// RecoveryStep is a step of paxosctl recover at one acceptor or learner. It cannot be undone.
type RecoveryStep struct {
	// Step is "leave" or "join". With "leave", the node stops taking part in its cluster. With
	// "join", a node that is not a member sets its files aside and joins Cluster; an acceptor takes
	// Store as the id of its disk.
	Step    string          `json:"step"`
	Cluster paxos.ClusterID `json:"cluster,omitzero"`
	Store   paxos.StoreID   `json:"store,omitzero"`
}

// Installed is the result of PUT /snapshot: the state is on the learner's disk.
type Installed struct {
	Learner paxos.NodeID    `json:"learner"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Slot is the last slot applied to the state. Digest is the snapshot's digest.
	Slot   paxos.Slot   `json:"slot"`
	Digest paxos.Digest `json:"digest"`
}

// These headers describe the state that GET /snapshot returns. HeaderDigest and HeaderFailure are trailers.
// HeaderFailure replaces HeaderDigest if the state has a value that no learner can read.
const (
	HeaderApplied = "Paxos-Applied"
	HeaderCluster = "Paxos-Cluster"
	HeaderFailure = "Paxos-Failure"
	HeaderDigest  = "Paxos-Digest"
)
