package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"paxos/internal/base/leaseid"
	"paxos/paxos"
)

// The types of the store's REST API. 64-bit numbers are encoded as JSON strings, and decoded from
// strings or numbers.

// LeaseID names a lease. It is written as 16 hexadecimal digits; 0 is none.
type LeaseID = leaseid.ID

// KV is a key with its value and metadata. Create and Mod are the revisions that created and last
// changed it, and Version counts its writes since Create.
type KV struct {
	// Key holds any bytes. If they are not UTF-8, KeyBase64 holds them too, and JSON has only that field.
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"`
	// Value is set if the value is UTF-8, and ValueBase64 otherwise; Text returns either. Both are
	// nil if the answer omits values.
	Value       *string      `json:"value,omitempty"`
	ValueBase64 []byte       `json:"value_base64,omitempty"`
	Create      paxos.Number `json:"create_revision"`
	Mod         paxos.Number `json:"mod_revision"`
	Version     paxos.Number `json:"version"`
	Lease       *LeaseID     `json:"lease,omitempty"`
}

// Freshness says how fresh the answer to a read is. An answer that is a raw value, not JSON, has the same fields in its
// headers.
type Freshness struct {
	// Revision is the store's revision. Applied is the first slot that the learner has not applied.
	Revision paxos.Number `json:"revision"`
	Applied  paxos.Slot   `json:"applied_watermark"`
	// Consistency is the read's guarantee. Age is the most by which the state may be out of date,
	// in milliseconds, or nil if that is unknown.
	Consistency string `json:"consistency"`
	Age         *int64 `json:"age_ms,omitempty"`
	// NotCaughtUp means that the learner has not reached a quorum since its start, and may lack any number of writes.
	NotCaughtUp bool         `json:"not_caught_up,omitempty"`
	Learner     paxos.NodeID `json:"learner"`
	// SessionToken, passed to SessionAfter, makes a later read see at least this state.
	SessionToken string `json:"session_token"`
}

// Got is a key with its value, and how fresh the read was. Client.Get returns it.
type Got struct {
	KV
	Freshness
}

// Keys is one page of a span's keys, in order.
type Keys struct {
	Keys []KV `json:"keys"`
	// Count is the number of keys in the whole span.
	Count paxos.Number `json:"count"`
	More  bool         `json:"more"`
	// Page is the token of the next page, at the same revision, or "" on the last page.
	Page string `json:"page,omitempty"`
	Freshness
}

// Written is the result of a write that is applied and on a quorum of disks.
type Written struct {
	// Revision is the store's revision after the write.
	Revision paxos.Number `json:"revision"`
	// Succeeded is false if a transaction's condition failed, so that Else was executed.
	Succeeded bool `json:"succeeded"`
	// Key is the key after a put, increment, append or swap. Only an increment returns the value.
	Key *KV `json:"key,omitempty"`
	// Count is the length of the list after an append.
	Count paxos.Number `json:"count,omitempty"`
	// Prev are the keys before the write, with WithPrev.
	Prev []KV `json:"prev,omitempty"`
	// Deleted is how many keys a delete removed.
	Deleted   paxos.Number `json:"deleted,omitempty"`
	Responses []OpAnswer   `json:"responses,omitempty"`
	Command
}

// Command identifies the command of a write, and its place in the log.
type Command struct {
	Slot     paxos.Slot      `json:"slot"`
	Position uint32          `json:"position"`
	Session  paxos.SessionID `json:"session"`
	Sequence paxos.Sequence  `json:"sequence"`
	// IdempotencyKey is "" if the write had none. Outcome is the URL path of the command's outcome.
	IdempotencyKey string       `json:"idempotency_key,omitempty"`
	Outcome        string       `json:"outcome"`
	Client         paxos.NodeID `json:"client"`
	SessionToken   string       `json:"session_token"`
}

// OpAnswer is the result of one operation of a transaction. Count is the number of keys in a range,
// or the length of the list after an append.
type OpAnswer struct {
	Keys    []KV         `json:"keys,omitempty"`
	Prev    []KV         `json:"prev,omitempty"`
	Count   paxos.Number `json:"count,omitempty"`
	More    bool         `json:"more,omitempty"`
	Deleted paxos.Number `json:"deleted,omitempty"`
	Key     *KV          `json:"key,omitempty"`
	Txn     *TxnAnswer   `json:"txn,omitempty"`
}

// TxnAnswer is the result of a nested transaction.
type TxnAnswer struct {
	Succeeded bool       `json:"succeeded"`
	Responses []OpAnswer `json:"responses"`
}

// Txn is an atomic transaction. It executes Then if all conditions in If are true, and Else
// otherwise. It is refused unless all Fences hold.
//
// Build conditions with [Exists], [Missing], [ValueIs] and [Unchanged]. Build the operations of
// both branches with [ThenPut], [ThenGet], [ThenDelete] and the like.
type Txn struct {
	Fences []Fence     `json:"fences,omitempty"`
	If     []Condition `json:"if,omitempty"`
	Then   []Operation `json:"then,omitempty"`
	Else   []Operation `json:"else,omitempty"`
}

// Fence holds while the lock is held with that token.
type Fence struct {
	Lock  string       `json:"lock"`
	Token paxos.Number `json:"token"`
}

// Condition compares one field of a key, or of every key in a span. Set exactly one of Value,
// ValueBase64, Version, Create, Mod and Lease. A missing key has no value, and 0 in the other
// fields.
type Condition struct {
	KeySpan
	// Is is "=" (the default), "!=", "<" or ">".
	Is          string        `json:"is,omitempty"`
	Value       *string       `json:"value,omitempty"`
	ValueBase64 []byte        `json:"value_base64,omitempty"`
	Version     *paxos.Number `json:"version,omitempty"`
	Create      *paxos.Number `json:"create_revision,omitempty"`
	Mod         *paxos.Number `json:"mod_revision,omitempty"`
	Lease       *LeaseID      `json:"lease,omitempty"`
}

// KeySpan selects one key, all keys with a prefix, or the keys from Key up to but excluding End.
// See [One], [Prefix] and [From]. Key and End hold any bytes. Leave the base64 fields empty, here
// and in operations: the Client sets them.
type KeySpan struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"`
	Prefix    bool   `json:"prefix,omitempty"`
	End       string `json:"end,omitempty"`
	EndBase64 Bytes  `json:"end_base64,omitempty"`
}

// Operation is one operation of a transaction; exactly one field is set.
type Operation struct {
	Put       *PutOp       `json:"put,omitempty"`
	Delete    *DeleteOp    `json:"delete,omitempty"`
	Range     *RangeOp     `json:"range,omitempty"`
	Increment *IncrementOp `json:"increment,omitempty"`
	Append    *AppendOp    `json:"append,omitempty"`
	Txn       *Txn         `json:"txn,omitempty"`
}

// PutOp sets a key. With KeepValue it changes only the lease, and with KeepLease only the value.
type PutOp struct {
	Key         string   `json:"key"`
	KeyBase64   Bytes    `json:"key_base64,omitempty"`
	Value       *string  `json:"value,omitempty"`
	ValueBase64 []byte   `json:"value_base64,omitempty"`
	Lease       *LeaseID `json:"lease,omitempty"`
	KeepValue   bool     `json:"keep_value,omitempty"`
	KeepLease   bool     `json:"keep_lease,omitempty"`
	Prev        bool     `json:"prev,omitempty"`
}

// DeleteOp removes keys.
type DeleteOp struct {
	KeySpan
	Prev bool `json:"prev,omitempty"`
	// All confirms an empty prefix, or a range with an empty Key. Without it such a delete is refused.
	All bool `json:"all,omitempty"`
}

// UnmarshalJSON rejects unknown fields.
func (o *DeleteOp) UnmarshalJSON(b []byte) error {
	type fields DeleteOp // lacks this method
	return paxos.StrictJSON(b, (*fields)(o))
}

// RangeOp reads keys.
type RangeOp struct {
	KeySpan
	Limit     int          `json:"limit,omitempty"`
	Revision  paxos.Number `json:"revision,omitempty"`
	KeysOnly  bool         `json:"keys_only,omitempty"`
	CountOnly bool         `json:"count_only,omitempty"`
}

// IncrementOp adds By to a number; a missing key counts as 0.
type IncrementOp struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"`
	By        int64  `json:"by,string"`
}

// UnmarshalJSON accepts By as a string or a number.
func (o *IncrementOp) UnmarshalJSON(b []byte) error {
	var in struct {
		Key       string          `json:"key"`
		KeyBase64 Bytes           `json:"key_base64"`
		By        json.RawMessage `json:"by"`
	}
	if err := paxos.StrictJSON(b, &in); err != nil {
		return err
	}
	by, err := ParseInt(in.By)
	*o = IncrementOp{in.Key, in.KeyBase64, by}
	return err
}

// ParseInt parses a signed 64-bit integer from a JSON string or number.
func ParseInt(b []byte) (int64, error) {
	text := string(b)
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.40q is not a whole number from -9223372036854775808 to 9223372036854775807", text)
	}
	return n, nil
}

// AppendOp adds Item, a JSON value, to a JSON array; a missing key counts as [].
type AppendOp struct {
	Key       string `json:"key"`
	KeyBase64 Bytes  `json:"key_base64,omitempty"`
	Item      any    `json:"item"`
}

// Lease describes a lease. Its keys are deleted when it ends.
type Lease struct {
	ID LeaseID `json:"lease"`
	// TTL is the granted time to live, and Remaining the learner's estimate of the time left, both
	// in milliseconds.
	TTL       int64    `json:"ttl_ms"`
	Remaining int64    `json:"remaining_ms"`
	Keys      []string `json:"keys,omitempty"`
	// KeysBase64 holds the keys that are not UTF-8, in JSON only. A Client returns all keys in Keys.
	KeysBase64 []Bytes `json:"keys_base64,omitempty"`
	// KeysHidden reports that Keys is empty because the caller may not read all of the lease's keys.
	KeysHidden bool `json:"keys_hidden,omitempty"`
}

// Leased is the result of granting, renewing or revoking a lease.
type Leased struct {
	Lease
	Revision paxos.Number `json:"revision"`
	Command
}

// Leases lists leases.
type Leases struct {
	Leases []LeaseID `json:"leases"`
	// LogTime is the clock by which leases expire, at the last applied command. Release 7 omits it.
	LogTime paxos.Number `json:"log_time_ms,omitempty"`
	Freshness
}

// Place is an entry in the queue of a lock or an election. Held reports whether it holds the lock or leads.
type Place struct {
	Name string `json:"name"`
	Key  string `json:"key"`
	Held bool   `json:"held"`
	// Token is the fencing token, which grows with every new holder.
	Token paxos.Number `json:"token"`
	Lease LeaseID      `json:"lease"`
	Value string       `json:"value"`
	// Ahead counts the places before this one, including the holder.
	Ahead int `json:"ahead"`
}

// Placed is the result of a write to a lock or an election.
type Placed struct {
	Place
	Revision paxos.Number `json:"revision"`
	Command
}

// Queue lists the holder and the waiters of a lock or an election.
type Queue struct {
	Name   string  `json:"name"`
	Holder *Place  `json:"holder"` // nil if there is none
	Queue  []Place `json:"queue"`  // the waiters, next first
	Freshness
}

// KeyEvent is one change of a key in a watch.
type KeyEvent struct {
	Type string `json:"type"` // "put" or "delete"
	KV
	Prev *KV `json:"prev,omitempty"`
}

// Changes holds all changes of one revision in the watched span (the REST event "change").
//
// With [WatchInitial] it may instead hold current keys (the event "present"). They appear as puts,
// and Revision is the revision at which they were read.
type Changes struct {
	Revision paxos.Number `json:"revision"`
	Present  Present      `json:"present,omitempty"` // "" for changes
	Events   []KeyEvent   `json:"events"`
}

// Present marks the [Changes] that carry the current keys for [WatchInitial].
type Present string

// PresentBegin comes first and has no events: clear your copy of the keys. Any number of
// PresentKeys follow, with the keys. PresentEnd comes last and has no events; the changes after its
// revision follow.
const (
	PresentBegin Present = "begin"
	PresentKeys  Present = "keys"
	PresentEnd   Present = "end"
)

// Progress reports that a watch has sent all changes up to Revision (the REST event "progress").
type Progress struct {
	Revision paxos.Number `json:"revision"`
	Learner  paxos.NodeID `json:"learner"`
}

// Resync is the last event of a watch whose history was compacted. Read the keys, then watch from
// the read's revision + 1.
type Resync struct {
	Revision  paxos.Number `json:"revision"`
	Compacted paxos.Number `json:"compacted"`
	Hint      string       `json:"hint"`
}

// Text returns the value, whether or not it is UTF-8. It returns "" if the answer omits values.
func (k KV) Text() string {
	if k.Value != nil {
		return *k.Value
	}
	return string(k.ValueBase64)
}

// Int parses the value as a decimal int64, the format of Client.Increment.
func (k KV) Int() (int64, error) {
	n, err := strconv.ParseInt(k.Text(), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the value of %q is not a decimal 64-bit number", k.Key)
	}
	return n, nil
}

// ErrNoKey means that a key is missing or empty.
var ErrNoKey = errors.New("a key is needed, and it must not be empty")
