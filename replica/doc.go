// Package replica replicates a state machine of your own with Multi-Paxos. Write the three methods of [StateMachine],
// and call [Open] in each of three or five processes:
//
//	config := replica.Config{Name: "m1", Members: "m1=10.0.0.1,m2=10.0.0.2,m3=10.0.0.3", Dir: dir,
//		TLSCert: "m1.crt", TLSKey: "m1.key", TLSAuthority: "ca.crt", GossipKey: "gossip.key"} // see paxosctl certs
//	r, err := replica.Open(config, machine)
//	err = r.Init(ctx)                      // once for the cluster
//	result, err := r.Propose(ctx, command) // at any replica; applied once
//	err = r.Read(ctx, func() { … })        // linearizable, at any replica
//	err = r.Close()
//
// For a state in a database of your own, write a [DiskMachine]. [Replica.Lead] runs background work on one replica.
//
// A replica is the same assembly as a machine of the key-value store, with the same journal, snapshots, gossip, TLS and
// routes, so paxosctl operates it. It never exits, handles no signal and does not tune the runtime.
// docs/guides/replica.md is the guide, and package replicatest tests a machine.
package replica

import (
	"io"
	"time"
)

// StateMachine is the state that is replicated. A replica calls one of its methods at a time, and none during
// [Replica.Read], unless it is a [ConcurrentReader]. Your program must not change the state in any other way, and no
// method may call the replica.
//
// If a method panics, or Restore returns an error, the replica stops applying and reports a [MachineError]. It still
// votes, and loses no data. Mend the code and open the replica again. A snapshot that fails is logged and tried again.
type StateMachine interface {
	// Apply applies a command, and returns its result. It must be deterministic: all replicas must get the same state
	// and result, whatever their clocks, random numbers and map orders. It may keep command, and reuse result's memory.
	Apply(command []byte) (result []byte)
	// Snapshot writes the whole state. Equal states need not write equal bytes.
	Snapshot(io.Writer) error
	// Restore replaces the whole state with one that Snapshot wrote, at this replica or another.
	Restore(io.Reader) error
}

// TimedApplier is a StateMachine that needs to know where or when a command is applied.
type TimedApplier interface {
	// ApplyAt is called instead of Apply. Several commands may share a slot. logTime is the same at all replicas, and
	// never goes back. It counts from the cluster's start, and stands still while the cluster has no leader. About a
	// second of it is lost when a leader fails.
	ApplyAt(slot uint64, logTime time.Duration, command []byte) (result []byte)
}

// Freezer is a StateMachine whose snapshots do not pause Apply. Without it, a replica copies each snapshot into memory.
type Freezer interface {
	// Freeze quickly returns a view of the state that neither Apply nor Restore changes. The view's WriteTo must write
	// the same as Snapshot would. WriteTo is called at most once, concurrently with the other methods, and never waits
	// for them, so Apply may wait for the view. A view that is an [io.Closer] is always closed. Any other view that is
	// not needed is written to a writer that fails.
	Freeze() io.WriterTo
}

// Digester is a StateMachine whose replicas compare their states. Without it, they compare only the results.
type Digester interface {
	// Digest returns equal bytes for equal states. It is called at most about once a second. All replicas must
	// compute it in the same way: to add or change it, stop them all.
	Digest() []byte
}

// ConcurrentReader is a StateMachine or a [DiskMachine] that can be read while it applies commands, as SQLite in WAL
// mode and bbolt can. A slow read then delays no command, and a slow command no [Replica.ReadStale].
type ConcurrentReader interface {
	// ReadsBesideWrites is called once, by Open. If it returns true, the functions passed to Read and ReadStale run
	// concurrently with all methods but Restore. They must then see no part of a batch before its Commit.
	ReadsBesideWrites() bool
}
