package kv

import (
	"paxos/internal/base/leaseid"
	"paxos/paxos"
)

// Revision counts writes. Each command that changes keys raises the store's revision by one, however many keys it
// changes. The empty store is at revision 1, as in etcd.
type Revision uint64

// LeaseID names a lease. It is written as 16 hexadecimal digits; 0 is none.
type LeaseID = leaseid.ID

// KeyValue is a key with its value and metadata. Create is the revision that created the key, and Mod is the revision
// of its last change. Version is 1 for a new key, and grows with each put.
type KeyValue struct {
	Key     string
	Value   string // any bytes
	Create  Revision
	Mod     Revision
	Version uint64
	Lease   LeaseID // 0: none
}

// EventType tells what happened to a key.
type EventType uint8

// The types of events.
const (
	PutEvent EventType = iota
	DeleteEvent
)

// Event is one change of one key. For a deletion, only Key and Mod of KV are set. Prev is the key before the change, or
// nil if the key did not exist or Prev was not requested.
type Event struct {
	Type EventType
	KV   KeyValue
	Prev *KeyValue
}

// Span is a range of keys: Key alone if End is empty, all keys from Key on if
// End is "\x00", else those from Key up to (not including) End.
type Span struct {
	Key string
	End string
}

// Prefix returns the span of all keys with a prefix. The empty prefix selects all keys.
func Prefix(prefix string) Span {
	end := []byte(prefix)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] < 0xff {
			end[i]++
			return Span{prefix, string(end[:i+1])}
		}
	}
	if prefix == "" {
		return Span{"\x00", "\x00"}
	}
	return Span{prefix, "\x00"}
}

// Put sets a key.
type Put struct {
	Key   string
	Value string
	Lease LeaseID // the key is attached to this lease; 0 detaches it
	// KeepValue and KeepLease leave the key's value or lease unchanged. The key must exist.
	KeepValue bool
	KeepLease bool
	Prev      bool // return the key as it was before
	// TTL, in place of Lease, attaches the key to a new lease, which also ends as soon as it has no key.
	TTL paxos.LogTime
}

// Delete removes the keys of a span.
type Delete struct {
	Span
	Prev bool // return the keys as they were before
}

// Range reads the keys of a span, in their order.
type Range struct {
	Span
	Limit     int      // the largest number of keys to return; 0 is no limit
	Revision  Revision // as of that revision; 0 is now
	KeysOnly  bool     // leave the values out
	CountOnly bool     // only count
	NoCount   bool     // leave Count 0, so that the read can stop at Limit
	// Sort and Filter apply before Limit. Only reads of a View and transactions of the etcd and Consul front ends
	// (Flat) may use them.
	Sort   Sort
	Filter Filter
}

// Increment adds By to a key's value, a decimal 64-bit number; a missing key
// counts as 0. It keeps the key's lease.
type Increment struct {
	Key string
	By  int64
}

// ListAppend appends Item, one JSON value, to the JSON array in a key's value. A missing key counts as the empty array.
// The key keeps its lease. Limit bounds the bytes of the new value; 0 means MaxValue.
type ListAppend struct {
	Key   string
	Item  string
	Limit int
}

// Op is one operation of a transaction; exactly one field is set.
type Op struct {
	Put       *Put
	Delete    *Delete
	Range     *Range
	Increment *Increment
	Append    *ListAppend
	Txn       *Txn
}

// Target is the field of a key that a Compare tests.
type Target uint8

// The targets.
const (
	TargetVersion Target = iota
	TargetCreate
	TargetMod
	TargetValue
	TargetLease
	// TargetDeletion is the revision at which Key was deleted. It is 0 if the key exists, or if the history has no
	// deletion of it. It needs paxos.UndoVersion.
	TargetDeletion
)

// Relation is the operator of a Compare.
type Relation uint8

// The relations.
const (
	Equal Relation = iota
	NotEqual
	Greater
	Less
)

// Compare is a condition that must hold for all keys of a span, as in etcd. If the span has no keys, a condition on a
// number is tested against 0, and a condition on the value fails.
type Compare struct {
	Span
	Target   Target
	Relation Relation
	Number   uint64 // of all targets but TargetValue
	Value    string // of TargetValue
}

// Fence is a condition that holds while Lock is held with Token, the fencing token that Acquire returned.
type Fence struct {
	Lock  string
	Token Revision
}

// Txn is a transaction. It fails unless all fences hold. It executes Then if all conditions in If hold, and otherwise
// Else. A transaction that fails changes nothing.
type Txn struct {
	Fences []Fence
	If     []Compare
	Then   []Op
	Else   []Op
}

// Grant makes a lease. ID 0 lets the store choose.
type Grant struct {
	ID  LeaseID
	TTL paxos.LogTime // in ms of log time, at least MinTTL
}

// KeepAlive renews a lease for its TTL from now on.
type KeepAlive struct{ ID LeaseID }

// Renew is a KeepAlive for each of 1 to MaxRenewals leases. Its result has a Response for each: Count is the TTL in
// seconds, 0 if the lease is not renewed; More says that the user may not renew it.
type Renew struct{ IDs []LeaseID }

// Revoke ends a lease and deletes its keys, in one revision.
type Revoke struct{ ID LeaseID }

// Expire ends a lease as Revoke does, if it was renewed exactly Renewal times
// and the log's time has reached Due; else it does nothing. Learners propose
// it (docs/design/protocol.md, Time in the log); it has no session.
type Expire struct {
	ID      LeaseID
	Renewal uint64
	Due     paxos.LogTime
}

// Compact discards the history below a revision. Reads and watches of older revisions then fail. Learners set Automatic
// when they compact on their own, to bound their memory. A revision that is already compacted is then ignored, and is
// not a failure.
type Compact struct {
	Revision  Revision
	Automatic bool
}

// Queue selects locks or elections. Both are queues of contenders, and differ only in the prefix of their keys.
type Queue uint8

// The kinds of queues. Each place in a queue is a key <prefix><name>/<lease>. The key with the lowest create revision
// holds the lock or leads, and that revision is its token.
const (
	Locks Queue = iota
	Elections
)

// Acquire adds a lease's key to a queue, unless it is already there. The first key in the queue holds the lock. If
// Lease is 0 or does not exist, Acquire grants a lease with TTL.
type Acquire struct {
	Queue Queue
	Name  string
	Lease LeaseID
	TTL   paxos.LogTime
	Value string
}

// Release takes the key with this token out of a queue, and revokes its lease
// if Acquire had granted it and nothing else is attached.
type Release struct {
	Queue Queue
	Name  string
	Token Revision
}

// Proclaim changes the value of the key with this token, which must be the first in its queue.
type Proclaim struct {
	Queue Queue
	Name  string
	Token Revision
	Value string
}

// Failure says why a command, or a read, had no effect. It is an error, and
// the same at every learner.
type Failure struct {
	Code   string // one of the Fail… constants, for programs
	Detail string // a sentence; it is replicated, so rewording it changes the state's digest
}

// Error implements error.
func (f *Failure) Error() string { return f.Detail }

// The codes of failures.
const (
	FailCompacted    = "compacted"       // the revision is below the history
	FailFuture       = "future-revision" // the revision is not reached yet
	FailNoLease      = "no-lease"        // there is no such lease
	FailLeaseExists  = "lease-exists"
	FailTTL          = "bad-ttl"
	FailNoKey        = "no-key"        // KeepValue or KeepLease of a missing key
	FailDuplicateKey = "duplicate-key" // one transaction would put a key twice
	FailNotANumber   = "not-a-number"
	FailOverflow     = "overflow"
	FailNotAList     = "not-a-list"
	FailTooLarge     = "value-too-large"  // a list would outgrow its limit
	FailResult       = "result-too-large" // reads in a command give more than MaxResult
	FailWork         = "too-much-work"    // a transaction looks at more than MaxWork keys
	FailKeys         = "too-many-keys"    // the table of idempotency keys is full
	FailFull         = "disk-full"        // the state is over its Limit; any lack of space has this code
	FailFenced       = "fenced"           // the lock is not held with that token
	FailNotHeld      = "not-held"         // no key with that token, or it is not the first
	FailNotAQueue    = "not-a-queue"      // an invalid name, or a foreign key in the queue

	FailQuota         = "quota-exceeded" // the command would take a prefix beyond its Quota
	FailSlowed        = "slowed"         // a prefix adds history too fast; see Result.Pause
	FailNoQuota       = "no-quota"
	FailQuotaConflict = "quota-conflict" // a new quota overlaps another one, or has its label

	FailUnauthenticated = "unauthenticated"   // the user has no valid login
	FailDenied          = "permission-denied" // the user may not do that
	FailNoUser          = "no-user"
	FailUserExists      = "user-exists"
	FailNoRole          = "no-role"
	FailRoleExists      = "role-exists"
	FailNotGranted      = "not-granted"
	// FailRootNeeded: users would be enabled without a user Root who has the role Root.
	FailRootNeeded = "root-needed"
	// FailLockedOut: afterwards nobody could log in as Root (KeepRootLogin).
	FailLockedOut = "locked-out"
	FailVersion   = "old-version"    // the cluster's version is too low
	FailUsers     = "too-many-users" // or roles, permissions of a role, or ended tokens of a user

	FailNotRevocable = "not-revocable"
	FailTwoPasswords = "two-passwords" // the user's old password is still kept
)

// Result is the state machine's answer to a command, in paxos.Outcome.Result.
type Result struct {
	Revision  Revision // of the store, after the command
	Failure   *Failure // nil if the command succeeded
	Succeeded bool     // false on a failure, and if a Txn executed Else
	Responses []Response
	Lease     *LeaseInfo
	Place     *Place
}

// Response is the result of one Op. KVs holds the keys of a Range, the previous keys of a Put or Delete with Prev, the
// new key of an Increment, or the new key of an Append without its value. Count is the number of all keys in a Range's
// span, of the keys that a Delete removed, or of the items in an Append's list.
type Response struct {
	KVs   []KeyValue
	Count int
	More  bool // a Range's Limit left keys out; the value of an Append's key is left out
	Txn   *TxnResponse
}

// TxnResponse answers a nested transaction.
type TxnResponse struct {
	Succeeded bool
	Responses []Response
}

// LeaseInfo is a lease. Due is when it expires, in log time, unless renewed.
type LeaseInfo struct {
	ID      LeaseID
	TTL     paxos.LogTime
	Due     paxos.LogTime
	Renewal uint64
	Keys    []string // attached, in order
}

// Place is a place in a queue. Token is its key's create revision. Ahead counts the places before it, so it is 0 for
// the holder.
type Place struct {
	Name  string
	Key   string
	Token Revision
	Lease LeaseID
	Value string
	Ahead int
}

// Limits bounds the commands that Check admits. A zero field selects the default.
type Limits struct {
	KeyBytes   int // default 4 KiB
	ValueBytes int // default 1 MiB
	Operations int // of a transaction, nested ones included; default 1,024
	// ListBytes, if not 0, requires each ListAppend to have a Limit from 1 to ListBytes.
	ListBytes int
	// CheckDelete, if not nil, must accept the span of each Delete.
	CheckDelete func(Span) error
}

// Bounds that hold for every log, whatever the Limits at admission were.
const (
	MaxValue      = 4 << 20     // bytes of a value
	MaxResult     = 1 << 20     // bytes of what one command reads
	MaxFlatResult = 4 << 20     // the same, of a Flat
	MaxRenewals   = 4096        // of a Renew
	MaxWork       = 1 << 20     // keys that one transaction looks at
	MaxDepth      = 8           // of nested transactions
	MaxItemDepth  = 1000        // of an item of a list
	MinTTL        = 1000        // ms
	MaxTTL        = 31536000000 // ms, a year
)
