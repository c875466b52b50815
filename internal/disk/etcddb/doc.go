// Package etcddb reads and writes the database of etcd 3.4 to 3.7: a member's file member/snap/db, or a snapshot, which
// is that file followed by its SHA-256. It is a bbolt database with these buckets, among others:
//
//	key         revision (8 bytes) | "_" | place in it (8) | "t" if it is a deletion   mvccpb.KeyValue
//	lease       id (8)                                                                 leasepb.Lease
//	authUsers   name                                                                   authpb.User
//	authRoles   name                                                                   authpb.Role
//	auth        "authEnabled"                                                          0 or 1
//	meta        "finishedCompactRev", "scheduledCompactRev"                            a revision, as in key
//
// Numbers are big-endian. paxosctl restore reads such a file, and the front end for etcd writes one.
//
// A snapshot of this store also holds data that etcd cannot store, such as locks, Consul's flags, the catalog and
// idempotency keys. kv.Split calls that data the remainder. It follows the database as an appendix, whose length is in
// the record "paxosAppendix" of the bucket meta:
//
//	| the database's pages | appendix | zeros, up to a multiple of 4096 | SHA-256 of all before |
//
// bbolt treats the appendix as unused space. So the appendix costs a restored etcd nothing, and is not in that etcd's
// snapshots.
package etcddb

import (
	"bytes"
	"encoding/binary"

	"paxos/internal/kv"
)

// The names of buckets, and of keys in them.
const (
	keyBucket, leaseBucket, metaBucket, alarmBucket = "key", "lease", "meta", "alarm"
	authBucket, usersBucket, rolesBucket            = "auth", "authUsers", "authRoles"

	authEnabled, finishedCompact, scheduledCompact = "authEnabled", "finishedCompactRev", "scheduledCompactRev"
	membersBucket, confState, appendixKey          = "members", "confState", "paxosAppendix"
)

// emptyConfState is etcd's record of its members (confState) in a database that no etcd has run on.
const emptyConfState = `{"auto_leave":false}`

const (
	revisionBytes   = 17
	millisPerSecond = 1000 // log time is in milliseconds

	// HeadBytes is how many bytes from the start of a file IsDatabase needs.
	HeadBytes = 20
)

// IsDatabase reports whether a file that begins with head has bbolt's magic number.
func IsDatabase(head []byte) bool {
	return len(head) >= HeadBytes && bytes.Equal(head[HeadBytes-4:HeadBytes], []byte("\xed\xda\x0c\xed"))
}

func revisionKey(revision kv.Revision, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), index)
}
