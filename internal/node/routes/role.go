package routes

import (
	"context"

	"paxos/acceptor"
	"paxos/client/api"
	"paxos/internal/node"
	"paxos/internal/rsm"
	"paxos/internal/session"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// Role is the role that a node plays. Exactly one of the first four fields is set. Only the node's loop may touch that
// field, and the field Machine.
type Role struct {
	Acceptor *acceptor.Acceptor
	Proposer *proposer.Proposer
	Learner  *learner.Learner
	Session  *session.Session

	Rules rsm.Rules

	// These are nil at a node without a disk. Starts counts the node's starts, and Disk describes its disk. Leave and
	// Join are the steps of a recovery: the node leaves its old cluster, and joins the recovered one with a new disk.
	Starts func() uint64
	Disk   func() *api.Disk
	Leave  func(context.Context) error
	Join   func(cluster paxos.ClusterID, store paxos.StoreID)

	// BeginBlank makes an acceptor put its files aside, and start again with a blank disk.
	BeginBlank func(why string)
	// AwaitPoll waits until an acceptor should ask again whether its votes count, after the given kind of answer.
	AwaitPoll func(ctx context.Context, isConclusive bool)

	// These are set only for a learner. Restart restarts the learner in a recovered cluster; call it after
	// LearnerDisk.Stage has saved that cluster's state. RaiseVersion raises the cluster's version without waiting for
	// --raise-after.
	Machine        node.Machine
	Archives       *node.Archives
	LearnerDisk    *node.LearnerDisk
	Restart        func(cluster paxos.ClusterID)
	ClusterVersion func() *api.ClusterVersion
	RaiseVersion   func(context.Context) (api.ClusterVersion, error)
}

// Core returns whichever of Acceptor, Proposer, Learner and Session is set.
func (r *Role) Core() paxos.Role {
	switch {
	case r.Acceptor != nil:
		return r.Acceptor
	case r.Proposer != nil:
		return r.Proposer
	case r.Learner != nil:
		return r.Learner
	}
	return r.Session
}
