package node

import (
	"paxos/internal/rsm"
	"paxos/learner"
	"paxos/paxos"
)

// Machine is a state machine that is built on package rsm, as a learner's node runs it. Only the loop may call it.
type Machine interface {
	learner.Machine
	// These methods are those of rsm.State.
	Members() paxos.Members
	Eras() []paxos.Era
	WantsMembers() bool
	Version() paxos.Number
	// Empty reports whether no user has ever changed the state.
	Empty() bool
	// These methods fill the fields of learner.Config with the same names. Chores returns the housekeeping commands
	// that are due. Sweeping reports whether a compaction is running, and Full whether the state is over its limit.
	Chores(now paxos.LogTime) [][]byte
	Sweeping() bool
	Full() bool
}

// DiskMachine is a Machine that may keep its data on a disk of its own.
type DiskMachine interface {
	// HasOwnDisk reports whether the machine does keep such a disk. Only then are the other methods used.
	HasOwnDisk() bool
	FreezePartial() paxos.State // freezes the state without the data on that disk
	Replaying() bool            // reports whether that disk is ahead of the applied slots
	Commit() error              // ends a batch of commands; see Options.Commit
}

// WithOwnDisk returns m if it keeps a disk of its own, and otherwise nil.
func WithOwnDisk(m Machine) DiskMachine {
	if own, ok := m.(DiskMachine); ok && own.HasOwnDisk() {
		return own
	}
	return nil
}

// ownDiskLogFactor multiplies the amount of log that acceptors keep for a slow learner with its own disk. If the
// acceptors truncate that log while the learner fetches a snapshot, the learner must fetch the whole state again.
const ownDiskLogFactor = 4

// Connect completes a learner's settings with what the learner needs from its state machine. raise returns the cluster
// version that the learner should propose, or nil. A version rises only by one at a time, so the learner proposes all
// intermediate versions together.
func Connect(c learner.Config, m Machine, rules rsm.Rules, raise func() *rsm.Raise) learner.Config {
	c.Counting, c.NoOp, c.Encode = rules.Count, rules.NoOp, rsm.Encode
	c.Members, c.Sweeping, c.Full, c.Eras = m.Members, m.Sweeping, m.Full, m.Eras
	c.Chores = func(now paxos.LogTime) [][]byte {
		bodies := m.Chores(now)
		if r := raise(); r != nil {
			for step := m.Version() + 1; step <= r.Version; step++ {
				bodies = append(bodies, rsm.Encode(rsm.Raise{Version: step}))
			}
		}
		return bodies
	}
	// The first configuration is proposed together with the version that allows it, so that one slot does both.
	c.WantsMembers = func() bool { return m.WantsMembers() || m.Version() < paxos.MembersVersion && raise() != nil }
	if own, ok := m.(interface{ Checkpoint() paxos.StateIs }); ok {
		c.Checkpoint = own.Checkpoint
	}
	if own := WithOwnDisk(m); own != nil {
		c.FreezePartial, c.Replaying, c.SpareBytes = own.FreezePartial, own.Replaying, ownDiskLogFactor*c.SpareBytes
	}
	if own, ok := m.(interface{ OnDisk() bool }); ok {
		c.OnDisk = own.OnDisk
	}
	if own, ok := m.(interface{ MostUnsaved() int }); ok {
		c.MostUnsaved = own.MostUnsaved()
	}
	return c
}
