// Package crash simulates a power cut at every point at which a node changes its disk.
//
// A lifecycle ("life" in the command's output) is a sequence of operations of an acceptor or a learner on its data
// directory: it initialises, promises, accepts, rolls over segments, truncates, restarts, saves snapshots, and receives
// one in parts from another learner. The power is cut before every system call that changes the disk, and within every
// write of several sectors. Any part of the unsynced changes may survive: each version of each sector, each change of a
// name and each growth of a file, independently (ALICE, OSDI'14, section 3).
//
// The nodes' real code (internal/node, internal/disk/wal, internal/disk/snapshot, acceptor) recovers each resulting
// state. Acknowledged data must be there exactly, and a write in progress wholly or not at all. The count of starts
// must only rise, and a power cut alone must never be reported as damage. Recoveries, and the steps after them, are
// crashed too. Processes also die without a power cut, for example of a failed sync, and their successors then lose
// power.
//
// A lifecycle of the kind "packs" runs the real store, whose values move to disk at a random slot. Every recovery reads
// all values of both roots and of the twins, and compares them with a store in memory.
//
// The formats assume only that a sector of 512 bytes is written atomically (internal/disk/wal), so no crash tears a
// sector. damage.go tests violations of this, and other damage, separately: one flipped bit, one sector or one file at
// a time. The node must then recover the same state, or refuse the disk and name the file.
//
// There is no network and no second node: sim and model check whether the persisted data suffices for consensus. The
// disk is internal/disk/wal/memfs. test/chaos and internal/disk/snapshot kill real processes on real disks.
package crash
