// Package snapshot stores a learner's snapshots. It makes the state machine's state durable, finds the newest intact
// snapshot after a crash, and sends and receives snapshots in parts. A snapshot that it has reported as saved survives
// a process crash, a machine crash and a power failure.
//
// The package does not interpret the state. The state machine (the store in kv, or a library user's) encodes and
// decodes it. Package learner decides when to take a snapshot and where to fetch one. Its requests are node-local
// messages (paxos/local.go), which internal/node delivers. Files are accessed through the FS of internal/disk/wal, the
// package that also holds the acceptor's journal.
//
// # Format
//
// A snapshot of slot S holds the effects of every slot up to and including S. Offsets are in bytes, integers are
// little-endian, and checksums are CRC32C.
//
//	0        64                    size-48   size
//	+--------+-------+-------+-----+---------+
//	| header | chunk | chunk | ... | trailer |
//	+--------+-------+-------+-----+---------+
//
// The header's version is 1, and its CRC covers bytes 0 to 59. The two config fields are a paxos.Stamp:
//
//	0            8         12           28              36                 44     52      60    64
//	+------------+---------+------------+---------------+------------------+------+-------+-----+
//	| "paxossnp" | version | cluster id | config number | config acceptors | slot | zeros | CRC |
//	+------------+---------+------------+---------------+------------------+------+-------+-----+
//
// A chunk holds 1 to 2^20 bytes of the state, and all chunks but the last are full. Its CRC covers its index (8 bytes,
// from 0, not stored), its length and its payload, so a chunk is valid only in its own position:
//
//	0          4     8         8+n
//	+----------+-----+---------+
//	| length n | CRC | payload |
//	+----------+-----+---------+
//
// The trailer's CRC covers its other three fields. The SHA-256 is the snapshot's digest. It covers all bytes before the
// trailer, so it identifies the cluster, the configuration, the slot and the encoded state:
//
//	0            4     8         16        48
//	+------------+-----+---------+---------+
//	| 0xffffffff | CRC | size-48 | SHA-256 |
//	+------------+-----+---------+---------+
//
// A file does not name the learner that wrote it. If the state machine encodes equal states as equal bytes, as the
// store does, learners write identical files for a slot, and one learner can continue a transfer that another began. If
// the bytes differ, for example because of map order, the transfer restarts from the beginning.
//
// # Roots
//
// The Keeper is the type that saves snapshots. A Shelf may keep most of a state in data files of its own (shelf.go).
// The Keeper then saves a root, which lists those files and holds the rest of the state as its body. A root is a
// snapshot file with this payload, in which numbers are varints, and names and notes follow their lengths:
//
//	| "root" 1 | bytes of the list | n | n × (name, size, note) | body |
//
// Learners' files differ, so they compare the SHA-256 of the header and the body. A root alone is not a backup. A
// transfer sends the files after their root (files.go).
//
// # Files
//
//	SLOT.snapshot               complete, synced and read back; the newest two are kept
//	SLOT.root                   the same for a root; it counts among the two
//	SLOT.interim                empty; marks the newest snapshot or root as one that does not count (interim.go)
//	SLOT.snapshot.tmp           being written; removed at the next start
//	offer.snapshot.tmp          see paxos.SaveOffer
//	import.snapshot.tmp         the copy of a backup, until its Skimmed state is restored
//	SLOT.snapshot.damaged       failed verification
//	SLOT-SIZE-DIGEST.incoming   partly received from another learner; survives a restart
//
// SLOT and SIZE have 16 hex digits. Write and Load use the same format on any stream: a backup is a snapshot file.
package snapshot
