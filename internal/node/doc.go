// Package node runs a role in a loop: receive, step, persist, send. Each turn steps all queued messages, appends their
// records to the journal, syncs once, and only then sends. So no promise or vote leaves a node before it is durable.
// Only Loop.Turn implements this order, and the simulator runs the same Turn.
//
// The package makes no Paxos decisions: proposer, acceptor, learner and internal/session do. It opens no socket:
// internal/node/transport has the streams between nodes. It reaches files only through internal/disk/wal and
// internal/disk/snapshot (see Disk and LearnerDisk). internal/node/assembly puts these parts together.
package node
