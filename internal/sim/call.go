package sim

import (
	"fmt"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/paxos"
)

// call is one operation of a user, with all that the checkers need to know about it.
type call struct {
	user         int
	number       int
	kind         callKind
	key          string // of the store
	value        string // the value written or read
	old          string // the value that a swap expects
	body         []byte
	begun        int64
	ended        int64 // 0 while the outcome is unknown
	status       callStatus
	swapped      bool // a swap took effect
	tries        int
	maxAge       int64      // of a bounded read, 0: it is linearizable
	askedAt      int64      // when a read was requested, on the learner's clock
	lease        kv.LeaseID // the lease that the call keeps alive
	server       *process
	deadline     int64       // when the user gives up the current try
	applied      bool        // set once any learner has applied the call
	keyCancelled bool        // its idempotency key was burnt first
	bundled      bool        // the last try was the second command of a bundle
	position     logPosition // where the call took effect
	conditional  bool        // a swap in a bundle; it has no idempotency key there, so it is tried only once
}

type callKind uint8

const (
	put callKind = iota
	swap
	remove
	read
	appendTo
	grant
	keepAlive
	cancelThenAppend
	programCommand // a command of a Program
	quotaCommand   // see makeQuotaCall
	callKinds
)

type callStatus uint8

const (
	pending callStatus = iota // no outcome is known; at the end of a run it stays unknown
	done
	notApplied
)

// String describes a call for the trace.
func (c *call) String() string {
	what := [callKinds]string{"puts", "swaps", "removes", "reads", "appends", "grants",
		"keeps alive", "burns, then appends", "proposes", "tries a quota"}[c.kind]
	switch c.kind {
	case put:
		what += fmt.Sprintf(" %s=%.12s", c.key, c.value)
	case swap:
		what += fmt.Sprintf(" %s from %.12q to %.12s", c.key, c.old, c.value)
	case remove, read:
		what += " " + c.key
	}
	return fmt.Sprintf("call %d %s", c.number, what)
}

// part returns c as a part of a bundle, which is one command that carries several.
func (c *call) part() kv.Part {
	if c.conditional {
		return kv.Part{Body: c.body}
	}
	return kv.Part{Key: c.idempotencyKey(), Body: c.body}
}

// idempotencyKey returns a key that is unique to the call. Half of the keys look like those of a client library.
func (c *call) idempotencyKey() string {
	name := fmt.Sprintf("%d-%d", c.user, c.number)
	if c.number%2 == 0 {
		return paxos.CallKeyPrefix + name
	}
	return name
}

// maxAge returns the maximum age that a user's read allows, given the call's number. The age is in nanoseconds on the
// clock of a process. It is 0 for a linearizable read.
func (s *Scenario) maxAge(call int) int64 {
	if call%2 == 0 {
		return 0
	}
	return s.MaxAge * int64(time.Microsecond)
}

// In a world with quotas, some calls set and remove two quotas. One has room for all keys that the users work on. The
// other is tight, and the remaining calls run into it. These calls have no idempotency key, and only checkQuota judges
// them, beside the checkers that compare the learners' states and results.

const tightPrefix = "tenant/"

// makeQuotaCall makes c one of these calls. It draws no random number, so the rest of the world stays as it is.
func (u *user) makeQuotaCall(c *call) {
	key := fmt.Sprint(tightPrefix, c.number%5)
	var command any = kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: strings.Repeat("-", c.number%7*100)}}}}
	switch u.w.counts.QuotaCalls++; u.w.counts.QuotaCalls % 12 {
	case 1:
		command = kv.Quota{Prefix: tightPrefix, Bytes: kv.MinQuotaBytes, Keys: 2}
	case 2:
		command = kv.Quota{Prefix: "k", Bytes: 1 << 30}
	case 7:
		command = kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix(tightPrefix)}}}}
	case 11:
		command = kv.RemoveQuota{Prefix: []string{tightPrefix, "k"}[c.number%2]}
	}
	c.kind, c.body = quotaCommand, kv.Encode(command)
}
