package store

import (
	"errors"
	"net/url"
	"strconv"

	"paxos/internal/base/codec"
	"paxos/kv"
	"paxos/paxos"
)

// Code says what went wrong, for programs. Over REST it ends the problem's type.
type Code string

// The codes of errors that do not come from the state machine, whose codes
// (kv.FailNoLease and the others) are used as they are.
const (
	BadRequest         Code = "bad-request"
	Behind             Code = "behind" // a learner lacks slots that no acceptor has any more
	Burnt              Code = "burnt"
	ConditionFailed    Code = "condition-failed"
	Confirmed          Code = "confirmed"
	DiskFull           Code = "disk-full"
	Internal           Code = "internal"
	KeyReused          Code = "key-reused"
	Late               Code = "late"
	NoAnswer           Code = "no-answer"
	NoLearner          Code = "no-learner"
	NoLease            Code = kv.FailNoLease
	NoQuorum           Code = "no-quorum"
	NotApplied         Code = "not-applied"     // and never will be
	NotAppliedYet      Code = "not-applied-yet" // a learner lacks a slot
	NotHeld            Code = kv.FailNotHeld
	NotInitialised     Code = "not-initialised"
	Overloaded         Code = "overloaded"
	SessionExpired     Code = "session_expired"
	Stopping           Code = "stopping"
	Stuck              Code = "stuck"
	TooLarge           Code = "too-large"
	TooManyLogins      Code = "too-many-logins"
	Unknown            Code = "unknown" // whether the command takes effect
	WrongCluster       Code = "wrong-cluster"
	WrongConfiguration Code = "wrong-configuration"
	WrongNode          Code = "wrong-node"
)

// Error is why a call was refused, had no effect, or has no certain outcome.
type Error struct {
	Code   Code
	Detail string // a sentence
	Hint   string // what to do; it may name endpoints and parameters of REST

	Command           *Command     // the command that it is about, if it may be in the log
	Current           *kv.KeyValue // of ConditionFailed: the key as it is, if there is one
	Compacted         kv.Revision  // of kv.FailCompacted: the history begins there
	Reason            paxos.Reason // of NotApplied
	Answering, Needed *int         // of NoQuorum and the like: acceptors
}

// Error implements error.
func (e *Error) Error() string { return e.Detail }

func failed(code Code, detail, hint string) *Error {
	return &Error{Code: code, Detail: detail, Hint: hint}
}

// Invalid says what is wrong with a request: its size, or something else.
func Invalid(err error, hint string) *Error {
	var e *Error
	if size := kv.SizeError(""); errors.As(err, &size) || errors.As(err, &e) && e.Code == TooLarge {
		return failed(TooLarge, err.Error(), "send less in one request")
	}
	return failed(BadRequest, err.Error(), hint)
}

// Command names a command that was submitted, and says where it is in the log.
type Command struct {
	paxos.CommandName
	Key      string // its idempotency key, "" for none
	Slot     paxos.Slot
	Position uint32
}

// OutcomePath is where to ask over REST what became of the command.
func (c Command) OutcomePath() string {
	if c.Key != "" {
		return "/outcome/" + url.PathEscape(c.Key)
	}
	b := codec.AppendHex(append(make([]byte, 0, 48), "/outcome/"...), uint64(c.Session))
	return string(strconv.AppendUint(append(b, '/'), uint64(c.Sequence), 10))
}
