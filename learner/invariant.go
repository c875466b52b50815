package learner

import (
	"fmt"

	"paxos/paxos"
)

// InvariantError reports that a learner has seen something that Paxos rules out. The node must keep its state and this
// evidence, and must not continue, because replaying the log might now build a different state.
type InvariantError struct {
	Node   paxos.NodeID `json:"node"`
	Detail string       `json:"detail"`
	// Entries are the two chosen values of a slot, as far as the learner has them.
	Entries []paxos.Entry `json:"entries,omitempty"`
	// Send holds the only messages that the node may still send. They let the other learners see the same violation.
	Send []paxos.Envelope `json:"-"`
}

func (e *InvariantError) Error() string {
	return fmt.Sprintf("%s %s: %s", paxos.BrokenInvariant, e.Node, e.Detail)
}

// fatalf reports a broken invariant, which stops the node.
func (l *Learner) fatalf(format string, args ...any) {
	if l.out.Broken == nil {
		l.out.Broken = &InvariantError{Node: l.cfg.Node, Detail: fmt.Sprintf(format, args...)}
	}
}

// failTie reports that the learners differ, and that no state is shared by more than half of them.
func (l *Learner) failTie(own paxos.StateIs, states int) {
	if l.out.Broken != nil {
		return
	}
	broken := &InvariantError{Node: l.cfg.Node, Detail: fmt.Sprintf("learners have %d different states at slot %d "+
		"(%v here), and no state is shared by more than half of them: cannot tell which is right",
		states, own.Slot, own.Digest)}
	for _, id := range l.otherLearners() {
		broken.Send = append(broken.Send, l.Header().Envelope(id, own))
	}
	l.out.Broken = broken
}

// failTwoValues reports that a slot has two chosen values: the value with the digest first, and the value of the vote
// second.
func (l *Learner) failTwoValues(first paxos.Digest, second paxos.Vote) {
	if l.out.Broken != nil {
		return
	}
	broken := &InvariantError{Node: l.cfg.Node, Detail: fmt.Sprintf(
		"two different values are chosen in slot %d: %v and, under ballot %v, %v",
		second.Slot, first, second.Ballot, second.Digest)}
	if entry, _ := l.Peek(second.Slot); entry.Value.Digest() == first {
		broken.Entries = append(broken.Entries, entry)
	}
	if value := second.Value; value != nil && value.Digest() == second.Digest {
		broken.Entries = append(broken.Entries, paxos.Entry{Slot: second.Slot, Ballot: second.Ballot, Value: *value})
	}
	l.out.Broken = broken
}

// MachineError reports that a program's own state machine has failed. The log and the snapshots are not affected, so
// only the learner stops, and it may start again.
type MachineError struct {
	Slot   paxos.Slot
	Method string // such as "Apply"
	Err    error  // what the method returned, or its panic with the stack
}

func (e *MachineError) Error() string {
	return fmt.Sprintf("the state machine's %s failed at slot %d: %v", e.Method, e.Slot, e.Err)
}

// Unwrap returns Err.
func (e *MachineError) Unwrap() error { return e.Err }
