// Package query defines the queries that all front ends send to a learner, their answers, and the binary forms of both.
// Each answer is read from a single state.
//
// The package does not choose a learner: internal/store/learners sends a query to one, where Learner answers it.
package query

import (
	"context"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// Kind is the type of a query. Its numbers are sent between nodes: never reuse one.
type Kind byte

// The kinds of queries. Each comment names the fields of Query that the kind uses, then the fields of Answer that it
// sets.
const (
	Status Kind = iota // Span, if set, must be readable for the caller. Sets Number to the state's bytes
	// Read executes Txn, which is read-only, and sets Succeeded and Responses. A Page adds Span and WholeBytes. If Txn
	// asks only for the keys of a prefix, Name may be a separator: the learner then skips keys (see readFolders).
	Read
	// History returns the Events of Span from Revision on, with their previous values if Prev is set. It also sets
	// Next. If Keys is set, it includes hidden keys, such as those of locks.
	//
	// If values are on disk, a large revision may be split. An answer with a Position has only a part of the revision
	// Next. Ask for the rest with that Position, or for the whole revision with a size limit in WholeBytes. If the
	// values exceed that limit, the answer has Gap set, and no events.
	History
	// Feed is the long poll that supplies a node's watchers. It waits briefly until the store reaches Revision, or the
	// users' revision exceeds Users. It sets Next, and either the Events from Revision on that the caller may read, or
	// Gap.
	Feed
	Lease  // Lease and Keys. Sets Leases to that lease, or to none
	Leases // Sets Leases to all leases, with only their ids
	Hash   // Revision. Sets Number to a checksum of the keys at that revision. Only root may ask
	Users  // Sets Names to all users
	User   // Name of a user. Sets Names to the user's roles
	Roles  // Sets Names to all roles
	Role   // Name of a role. Sets Permissions
)

var kindNames = [...]string{"status", "read", "watch", "feed", "lease-get", "lease-list", "hash", "user-list",
	"user-get", "role-list", "role-get"}

// String returns the kind's verb in the audit log.
func (k Kind) String() string { return kindNames[k] }

// MaxReadBytes limits the keys and values that one Read returns.
const MaxReadBytes = 256 << 20

// Query is a request to a learner. The comments on the kinds say which fields each kind uses.
type Query struct {
	Kind     Kind
	Txn      kv.Flat
	Span     kv.Span
	Revision kv.Revision
	Prev     bool
	Users    uint64
	Lease    kv.LeaseID
	Keys     bool
	Name     string

	// These are set only in the query of a Page, or after an earlier answer has had OnDisk set.
	Wanted     *Wanted // for History and Feed
	Position   int     // see kv.EventPage
	WholeBytes int
}

// Range is a query for one range.
func Range(r *kv.Range) *Query {
	return &Query{Kind: Read, Txn: kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Range: r}}}}}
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
	if q.Kind != Read || len(t.Fences)+len(t.If)+len(t.Else) > 0 || len(t.Then) != 1 || t.Then[0].Range == nil {
		return r, false
	}
	return *t.Then[0].Range, true
}

// Command returns the encoded transaction of a query that reads keys, and otherwise nil.
func (q *Query) Command() []byte {
	if q.Kind != Read {
		return nil
	}
	return kv.Encode(q.Txn)
}

// Answer is a learner's answer to a Query. Of the fields about the state, AnswerOfKey sets only Revision and Applied.
type Answer struct {
	Revision     kv.Revision
	Applied      paxos.Slot
	Compacted    kv.Revision
	Users        uint64 // counts the changes of users and rights
	UsersEnabled bool

	Succeeded   bool
	Responses   []kv.Response
	Events      []kv.Event
	Next        kv.Revision // the first revision that the answer does not cover
	Gap         bool        // the events below Next are omitted
	Leases      []store.Lease
	Names       []string
	Permissions []kv.Permission
	Number      uint64

	OnDisk   bool // the state's values are on disk
	Position int  // only with OnDisk

	// Source is not in the binary form. A learner in another process sends the age in a header.
	Source store.Source
}

// Source answers queries: a Learner in the same process, or learners elsewhere.
type Source interface {
	Query(context.Context, store.Read, *Query) (Answer, error)
}
