package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// RoleName names one of the four services.
type RoleName string

const (
	ProposerRole RoleName = "proposer"
	AcceptorRole RoleName = "acceptor"
	LearnerRole  RoleName = "learner"
	ClientRole   RoleName = "client"
)

// Seeds are the acceptors and learners that a node is started with. Init builds the first
// Configuration from them. Once that configuration is in the log, the seeds only say which nodes to ask first, and
// may be out of date.
type Seeds struct {
	// Number is always 0.
	Number Number `json:"number"`
	// Acceptors must be distinct. The one with the lowest id draws the cluster id during init.
	Acceptors []NodeID `json:"acceptors"`
	// Learners are the nodes whose snapshots let the acceptors truncate the log.
	Learners []NodeID `json:"learners"`
}

// Check validates the seeds.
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

// Quorum returns the quorum size of the first configuration: more than half of the acceptors.
func (c Seeds) Quorum() int { return len(c.Acceptors)/2 + 1 }

// Unformed returns the first configuration without its store ids.
func (c Seeds) Unformed() *Configuration {
	disks := make([]StoreOf, len(c.Acceptors))
	for i, id := range c.Acceptors {
		disks[i].Acceptor = id
	}
	return First(disks, c.Learners)
}

func (c Seeds) IsAcceptor(id NodeID) bool { return slices.Contains(c.Acceptors, id) }

// Stamp returns the stamp for message headers.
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

// Stamp is a configuration number and a hash of a set of acceptors. Every peer message and snapshot
// carries one. Until a configuration is in the log, nodes with different stamps refuse each other. Otherwise nodes that
// list five acceptors and nodes that list three could form disjoint quorums.
type Stamp struct {
	Number    Number  `json:"number"`
	Acceptors StoreID `json:"acceptors"`
}

// IsZero reports whether the stamp is absent, as in a hand-written message.
func (s Stamp) IsZero() bool { return s == Stamp{} }
