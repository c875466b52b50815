package store

import (
	"errors"
	"strconv"
	"strings"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// The store uses these error codes, and those of the state machine's failures (kv.FailCompacted and the others).
const (
	ConditionFailed serve.Code = "condition-failed"
	NoLease         serve.Code = kv.FailNoLease
	NotHeld         serve.Code = kv.FailNotHeld
	TooManyLogins   serve.Code = "too-many-logins"
)

// CurrentOf returns the key's current state from an error with the code ConditionFailed, or nil.
func CurrentOf(e *serve.Error) *kv.KeyValue {
	current, _ := e.Extra.(*kv.KeyValue)
	return current
}

// CompactedOf returns the first revision of the history if e has the code kv.FailCompacted, and otherwise 0.
func CompactedOf(e *serve.Error) kv.Revision {
	compacted, _ := e.Extra.(kv.Revision)
	return compacted
}

// overQuota marks an error with the code serve.DiskFull that concerns only one prefix.
type overQuota struct{}

// isStoreFull reports whether a write was refused because the whole store, and not a quota, lacks room.
func isStoreFull(err error) bool {
	e, ok := errors.AsType[*serve.Error](err)
	return ok && e.Code == serve.DiskFull && e.Extra != overQuota{}
}

const nothingChanged = "nothing was changed"

// hints say what to do after a failure of the state machine.
var hints = map[string]string{
	kv.FailCompacted:    "read the present state, and go on from its revision",
	kv.FailNoLease:      "it has ended, or never existed; grant a new lease",
	kv.FailLeaseExists:  "omit the id, and the store chooses one",
	kv.FailNotAQueue:    "keys below locks/ and elections/ are reserved for the queues of locks and elections",
	kv.FailFenced:       "nothing was changed; the former holder of the lock must stop",
	kv.FailDuplicateKey: "nothing was changed; write each key only once in a transaction",
	kv.FailKeys: "it was not applied now; send it without an idempotency key or, " +
		"if its outcome is needed for at most ten minutes, with a key that begins with " + paxos.CallKeyPrefix,
	kv.FailFull: "nothing was changed; delete keys (writes resume below 95 % of the limit, once the deletions are " +
		"compacted), or give the learners more room",
	kv.FailQuota: "nothing was changed; delete keys below that prefix (paxosctl usage PREFIX shows the largest), or " +
		"ask for a larger quota",
	kv.FailSlowed:        "nothing was changed; write less often, or ask for a larger quota",
	kv.FailNoQuota:       "nothing was changed; paxosctl quota list shows the quotas",
	kv.FailQuotaConflict: "nothing was changed; paxosctl quota list shows the quotas",
	kv.FailWork:          "nothing was changed; split it into smaller requests",
	kv.FailResult:        "nothing was changed; ask for less: set a limit, or read only the keys",
	kv.FailFuture:        "", kv.FailNotHeld: "",
	kv.FailUnauthenticated: "nothing was changed; log in: curl -u NAME, paxosctl login, or a certificate with the " +
		"user's name",
	kv.FailDenied: "nothing was changed; see paxosctl user get NAME, " +
		"and ask a user with the role root for the permission",
	kv.FailRootNeeded: "nothing was changed; run paxosctl user add root, then paxosctl user grant-role root root",
	kv.FailLockedOut: "nothing was changed; first give root a password with paxosctl user passwd root, or start " +
		"the nodes with TLS",
	kv.FailNotRevocable: "nothing was changed; to end the certificate, replace the authority: see paxosctl certs " +
		"renew --help",
	kv.FailTwoPasswords: "nothing was changed; wait until the old password ends, or end it now: set the password " +
		"without keeping the old one",
	kv.FailVersion:    "nothing was changed; paxosctl version says what is missing",
	kv.FailUserExists: nothingChanged, kv.FailNoUser: nothingChanged, kv.FailRoleExists: nothingChanged,
	kv.FailNoRole: nothingChanged, kv.FailNotGranted: nothingChanged, kv.FailUsers: nothingChanged,
	kv.FailNoKey: nothingChanged, kv.FailNotANumber: nothingChanged, kv.FailNotAList: nothingChanged,
	kv.FailOverflow: nothingChanged,
	kv.FailTTL:      nothingChanged, kv.FailTooLarge: nothingChanged,
}

// FailureError converts a failure of the state machine to an error with a hint.
func FailureError(f *kv.Failure) *serve.Error {
	hint, known := hints[f.Code]
	if !known {
		return serve.NewError("not-done", f.Detail, nothingChanged)
	}
	switch f.Code { // programs know these refusals as those of a full store and of an overloaded one
	case kv.FailQuota:
		return &serve.Error{Code: serve.DiskFull, Detail: f.Detail, Hint: hint, Extra: overQuota{}}
	case kv.FailSlowed:
		return serve.NewError(serve.Overloaded, f.Detail, hint)
	}
	// The catalog of services stores its keys under an internal prefix. Remove that prefix from a quoted key, because
	// rights are granted on the name without it.
	return serve.NewError(serve.Code(f.Code), strings.Replace(f.Detail, quotedCatalog, `"`, 1), hint)
}

var quotedCatalog = strings.TrimSuffix(strconv.Quote(kv.Catalog.Key("")), `"`)
