package store

import (
	"context"

	"paxos/internal/kv"
	"paxos/paxos"
)

// All front ends read keys with queries, each of which is answered from a single state. internal/store/learners sends a
// query to a learner, whose Reader answers it.

// QueryKind is the type of a query. Its numbers are sent between nodes: never reuse one.
type QueryKind byte

// The kinds of queries. The comments on the fields of Query and Answer say which kinds use them.
const (
	// QueryStatus asks for the state's size, and whether the caller may read Span, if that is set.
	QueryStatus QueryKind = iota
	// QueryRead executes a transaction that only reads.
	QueryRead
	// QueryHistory returns the events of Span from Revision on.
	//
	// If values are on disk, a large revision may be split. An answer with a Position has only a part of the revision
	// Next. Ask for the rest with that Position, or for the whole revision with a size limit in WholeBytes. If the
	// values exceed that limit, the answer has Gap set, and no events.
	QueryHistory
	// QueryFeed is the long poll that supplies a node's watchers. It waits briefly until the store reaches Revision, or
	// the users' revision exceeds UsersRevision. It returns the events from Revision on that the caller may read, or
	// Gap.
	QueryFeed
	QueryLease  // returns one lease, or none
	QueryLeases // returns all leases, with only their ids
	QueryHash   // returns a checksum of the keys at Revision; only root may ask
	QueryUsers  // returns the names of all users
	QueryUser   // returns the names of a user's roles
	QueryRoles  // returns the names of all roles
	QueryRole   // returns the permissions of a role
)

var queryVerbs = [...]string{"status", "read", "watch", "feed", "lease-get", "lease-list", "hash", "user-list",
	"user-get", "role-list", "role-get"}

// String returns the kind's verb in the audit log.
func (k QueryKind) String() string { return queryVerbs[k] }

// maxReadBytes limits the keys and values that one Read returns.
const maxReadBytes = 256 << 20

// Query is a request to a learner. Set only the fields that its kind uses.
type Query struct {
	Kind     QueryKind
	Span     kv.Span     // the keys that the caller must be allowed to read: for Status, History and a Page
	Revision kv.Revision // for History, Feed and Hash

	// For Read.
	Txn kv.Flat
	// Separator lets the learner skip keys, if Txn asks only for the keys of a prefix (see readFolders).
	Separator string
	PageBytes int // see Page.Bytes; 0 if the query is not a Page

	// For History and Feed. Set the last three only after an earlier answer has had OnDisk set.
	Prev          bool   // include the previous values
	HiddenKeys    bool   // only for History: include hidden keys, such as those of locks
	UsersRevision uint64 // only for Feed: the Answer.UsersRevision that the caller knows
	Wanted        *Wanted
	Position      int // only for History: see kv.EventPage
	WholeBytes    int // only for History: ask for one whole revision, whose values may have this size

	// For Lease.
	Lease     kv.LeaseID
	LeaseKeys bool // include the lease's keys

	Name string // of the User or the Role
}

// RangeQuery is a query for one range.
func RangeQuery(r *kv.Range) *Query {
	return &Query{Kind: QueryRead, Txn: kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Range: r}}}}}
}

// OnlyKey returns the key of a query that asks for one key as it is now, and for nothing else. Such a query needs no
// frozen state, and AnswerOfKey answers it.
func (q *Query) OnlyKey() (key string, only bool) {
	r, only := q.OnlyRange()
	r.Limit = 0 // a limit makes no difference to one key
	return r.Key, only && r == kv.Range{Span: kv.Span{Key: r.Key}}
}

// OnlyRange returns the range of a query that asks for nothing else.
func (q *Query) OnlyRange() (r kv.Range, only bool) {
	t := &q.Txn
	if q.Kind != QueryRead || len(t.Fences)+len(t.If)+len(t.Else) > 0 || len(t.Then) != 1 || t.Then[0].Range == nil {
		return r, false
	}
	return *t.Then[0].Range, true
}

// Command returns the encoded transaction of a query that reads keys, and otherwise nil.
func (q *Query) Command() []byte {
	if q.Kind != QueryRead {
		return nil
	}
	return kv.Encode(q.Txn)
}

// Answer is a learner's answer to a Query. Of the fields about the state, AnswerOfKey sets only Revision and Applied.
type Answer struct {
	Revision      kv.Revision
	Applied       paxos.Slot
	Compacted     kv.Revision
	UsersRevision uint64 // counts the changes of users and rights
	UsersEnabled  bool
	OnDisk        bool // the state's values are on disk

	// For Read.
	Succeeded bool // the transaction's conditions hold
	Responses []kv.Response

	// For History and Feed.
	Events   []kv.Event
	Next     kv.Revision // the first revision that the answer does not cover
	Gap      bool        // the events below Next are omitted
	Position int         // only with OnDisk

	StateBytes  uint64          // for Status
	Checksum    uint64          // for Hash
	Leases      []Lease         // for Lease and Leases
	Names       []string        // for Users, User and Roles
	Permissions []kv.Permission // for Role

	// Source is not in the binary form. A learner in another process sends the age in a header.
	Source Source
}

// Querier answers queries: a Reader in the same process, or learners elsewhere.
type Querier interface {
	Query(context.Context, Read, *Query) (Answer, error)
}
