package paxos

import (
	"fmt"
	"slices"
	"strings"
)

// A machine is one process that runs up to one node of each role (docs/operate/machines.md). Its nodes fail together.
// Their ids say that they belong together: the machine m1 runs m1-proposer, m1-acceptor, m1-learner and m1-client.

// Roles returns the roles in the order in which a value passes them.
func Roles() []RoleName { return []RoleName{ProposerRole, AcceptorRole, LearnerRole, ClientRole} }

// maxMachineName leaves room in a node id for "-proposer".
const maxMachineName = 54

// CheckMachine returns an error unless name can be the name of a machine.
func CheckMachine(name string) error {
	if CheckNodeID(NodeID(name)) != nil || len(name) > maxMachineName {
		return fmt.Errorf("machine %q: a name has 1 to %d letters, digits or hyphens", name, maxMachineName)
	}
	if NodeOf(name, ClientRole).IsLocal() {
		return fmt.Errorf("machine %q: ids that begin with %s are reserved for HTTP callers", name, LocalPrefix)
	}
	return nil
}

// NodeOf returns the id of a machine's node.
func NodeOf(machine string, role RoleName) NodeID { return NodeID(machine + "-" + string(role)) }

// Machine returns the name of the node's machine, or "" if id does not have the form that NodeOf returns.
func (id NodeID) Machine() string {
	at := strings.LastIndexByte(string(id), '-')
	if at < 1 || !slices.Contains(Roles(), RoleName(id[at+1:])) {
		return ""
	}
	return string(id[:at])
}

// Neighbour returns the id of the node with the given role on the same machine, or "" if id names no machine.
func (id NodeID) Neighbour(role RoleName) NodeID {
	if machine := id.Machine(); machine != "" {
		return NodeOf(machine, role)
	}
	return ""
}

// HasVoterBeside reports whether a learner shares its machine with an acceptor of the set.
func (s *Set) HasVoterBeside(learner NodeID) bool {
	return StoreIn(s.Disks, learner.Neighbour(AcceptorRole)) != 0
}

// Copies returns how many learners must have a slot in a snapshot before the acceptors may forget the slot. That is
// two, or one for a sole learner. If a learner shares a machine with an acceptor, the f failures that leave a quorum
// can also destroy f learners, so f + 1 copies are needed.
func (s *Set) Copies() int {
	copies := 2
	if slices.ContainsFunc(s.Learners, s.HasVoterBeside) {
		copies = max(copies, len(s.Disks)-s.Lead()+1)
	}
	return min(copies, len(s.Learners))
}
