// Package wal is an acceptor's stable storage: the journal of its promises and votes, the identity of its disk, and the
// lock that keeps a second process out of its data directory. Once Sync returns nil, the appended records survive a
// process crash, a machine crash and a power failure. Learners use the identity and the lock too.
//
// The package knows nothing of the protocol. A record is a kind and a payload, whose meaning belongs to the packages
// acceptor (the rules) and paxos (the encoding). Snapshots are in internal/disk/snapshot, the loop that syncs before it
// sends is in internal/node, and the simulator's disk is internal/disk/wal/memfs.
//
// # Journal format
//
// Offsets are in bytes, integers are little-endian, and checksums are CRC32C. A journal is a directory of segments,
// numbered from 1 and named %016x.wal. A segment is created at its full size, filled with zeros, and never reused:
//
//	0                512                                  size
//	+----------------+-------+-------+-----+--------------+
//	| segment header | batch | batch | ... | zero sectors |
//	+----------------+-------+-------+-----+--------------+
//
// The segment header is one sector. Its version is 1, and its CRC covers bytes 0 to 507:
//
//	0            8         12      16           32         40               48     56      508   512
//	+------------+---------+-------+------------+----------+----------------+------+-------+-----+
//	| "paxoswal" | version | zeros | cluster id | store id | segment number | size | zeros | CRC |
//	+------------+---------+-------+------------+----------+----------------+------+-------+-----+
//
// One Sync writes one batch, in whole sectors of 512 bytes. Each sector starts with a tag that is never zero: the low
// 32 bits of the batch number, then their complement.
//
//	0     8                   512   520                 1024
//	+-----+-------------------+-----+-------------------+-----+
//	| tag | 504 bytes of body | tag | 504 bytes of body | ... |
//	+-----+-------------------+-----+-------------------+-----+
//
// The body is a header of 40 bytes, length bytes of records, and zeros up to the end of the last sector:
//
//	0        8        16       24       28    32         36    40                      40+length
//	+--------+--------+--------+--------+-----+----------+-----+--------+--------+-----+-----------+
//	| number | oldest | newest | length | sum | previous | CRC | record | record | ... | zeros     |
//	+--------+--------+--------+--------+-----+----------+-----+--------+--------+-----+-----------+
//
// A record may span sectors:
//
//	0          4      5         5+n   9+n
//	+----------+------+---------+-----+
//	| length n | kind | payload | CRC |
//	+----------+------+---------+-----+
//
// Batch and record checksums start from a seed, the checksum of the cluster id and the store id. A record's CRC covers
// the length, kind and payload of every record in the batch so far, and sum repeats the last record's CRC. The header's
// CRC covers bytes 0 to 35, and previous is the header CRC of the preceding batch. So a batch cannot be mistaken for
// another batch, even another store's, and can follow only its own predecessor. The segments from oldest to newest
// existed when the batch was written, so a missing file is detected.
//
// # Recovery
//
// If power fails during a Sync, any subset of the batch's sectors may be on the disk. A batch with a sector that is
// still zero is torn. A torn batch was never acknowledged and can only be the last batch, so Open removes it. Any other
// difference from what was written is damage, even in the last batch. Open then returns a *DamageError, because an
// acceptor that has forgotten a promise or a vote must not vote. The only assumption is that sector writes are atomic.
// A disk that breaks this assumption causes a *DamageError, not a wrong vote.
//
// # Identity format
//
// The file "identity" is text of at most 1 MiB. The checksum in its last line covers the n bytes before that line:
//
//	0                                                      n           n+7            n+15      n+16
//	+------------------------------------------------------+-----------+--------------+---------+
//	| StoredIdentity as indented JSON, ending in a newline | "crc32c " | 8 hex digits | newline |
//	+------------------------------------------------------+-----------+--------------+---------+
package wal
