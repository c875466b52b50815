package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// RoleName is what a node does: one of the four services.
type RoleName string

// The four roles.
const (
	ProposerRole RoleName = "proposer"
	AcceptorRole RoleName = "acceptor"
	LearnerRole  RoleName = "learner"
	ClientRole   RoleName = "client"
)

// Seeds are the acceptors and learners that the operator names at a node's start. Init makes the first Configuration of
// them. Once that is in the log they may be out of date, and only say whom to ask first.
type Seeds struct {
	// Number is 0.
	Number Number `json:"number"`
	// Acceptors are the voters, distinct. The one with the lowest id draws the
	// cluster id at initialisation.
	Acceptors []NodeID `json:"acceptors"`
	// Learners are the learners whose snapshots count for truncation.
	Learners []NodeID `json:"learners"`
}

// Check says what is wrong with the seeds.
func (c Seeds) Check() error {
	if len(c.Acceptors) == 0 {
		return errors.New("a configuration needs at least one acceptor")
	}
	seen := map[NodeID]bool{}
	for _, id := range slices.Concat(c.Acceptors, c.Learners) {
		if err := CheckNodeID(id); err != nil {
			return err
		}
		if seen[id] {
			return fmt.Errorf("node %q is named twice in the configuration", string(id))
		}
		seen[id] = true
	}
	return nil
}

// Quorum is that of the first configuration: more than half of the acceptors.
func (c Seeds) Quorum() int { return len(c.Acceptors)/2 + 1 }

// Unformed is the first configuration as far as the seeds tell it: its disks have no store ids.
func (c Seeds) Unformed() *Configuration {
	disks := make([]StoreOf, len(c.Acceptors))
	for i, id := range c.Acceptors {
		disks[i].Acceptor = id
	}
	return First(disks, c.Learners)
}

// IsAcceptor reports whether id is among the acceptors.
func (c Seeds) IsAcceptor(id NodeID) bool { return slices.Contains(c.Acceptors, id) }

// Stamp condenses the seeds for message headers.
func (c Seeds) Stamp() Stamp {
	ids := slices.Clone(c.Acceptors)
	slices.Sort(ids)
	h := sha256.New()
	for _, id := range ids {
		h.Write([]byte(id))
		h.Write([]byte{0})
	}
	return Stamp{Number: c.Number, Acceptors: StoreID(binary.BigEndian.Uint64(h.Sum(nil)))}
}

// Stamp stands in every peer message and snapshot: a number and a 64-bit hash of a set of acceptors. Until the
// configuration is in the log, two nodes whose seeds have different stamps refuse each other, so that seeds that shrink
// from five acceptors to three do not make two quorums.
type Stamp struct {
	Number    Number  `json:"number"`
	Acceptors StoreID `json:"acceptors"`
}

// IsZero reports whether the stamp is absent (a message written by hand).
func (s Stamp) IsZero() bool { return s == Stamp{} }
