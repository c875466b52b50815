package serve

import (
	"errors"
	"net/url"
	"strconv"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Code identifies a kind of error, for programs. Over REST it is the last part of the problem's type.
type Code string

// These codes do not depend on the state machine, which may add its own.
const (
	BadRequest         Code = "bad-request"
	Behind             Code = "behind"    // a learner lacks slots that no acceptor has any more
	Burnt              Code = "burnt"     // the command was cancelled
	Confirmed          Code = "confirmed" // a copy of a command whose result is forgotten
	DiskFull           Code = "disk-full"
	Internal           Code = "internal"
	KeyReused          Code = "key-reused"
	Late               Code = "late" // too old for its idempotency key to be checked
	NoAnswer           Code = "no-answer"
	NoLearner          Code = "no-learner"
	NoQuorum           Code = "no-quorum"
	NotApplied         Code = "not-applied"     // the command was not applied, and never will be
	NotAppliedYet      Code = "not-applied-yet" // a learner lacks a slot
	NotInitialised     Code = "not-initialised"
	Overloaded         Code = "overloaded"
	SessionExpired     Code = "session_expired"
	Stopping           Code = "stopping"
	Stuck              Code = "stuck" // the node's loop does not respond
	TooLarge           Code = "too-large"
	Unknown            Code = "unknown" // it is unknown whether the command takes effect
	WrongCluster       Code = "wrong-cluster"
	WrongConfiguration Code = "wrong-configuration"
	WrongNode          Code = "wrong-node"
)

// Error describes why a call was refused, had no effect, or has an unknown outcome.
type Error struct {
	Code   Code
	Detail string // a sentence
	Hint   string // what to do; it may name endpoints and parameters of REST

	Command           *Command     // the command concerned, if it may be in the log
	Reason            paxos.Reason // set for NotApplied
	Answering, Needed *int         // numbers of acceptors; set for NoQuorum and similar errors
	Status            int          // the HTTP status, if another node has reported the error; otherwise 0
	Extra             any          // data that belongs to the code, such as the compacted revision
}

// Error implements error.
func (e *Error) Error() string { return e.Detail }

// NewError returns an Error.
func NewError(code Code, detail, hint string) *Error {
	return &Error{Code: code, Detail: detail, Hint: hint}
}

// Invalid returns the error for an invalid request: TooLarge if err is about a size, and otherwise BadRequest.
func Invalid(err error, hint string) *Error {
	var e *Error
	if errors.As(err, new(codec.SizeError)) || errors.As(err, &e) && e.Code == TooLarge {
		return NewError(TooLarge, err.Error(), "send less in one request")
	}
	return NewError(BadRequest, err.Error(), hint)
}

// Command names a command that was submitted, and says where it is in the log.
type Command struct {
	paxos.CommandName
	Key      string // its idempotency key, "" for none
	Slot     paxos.Slot
	Position uint32
}

// OutcomePath returns the REST path at which the command's outcome can be looked up.
func (c Command) OutcomePath() string {
	if c.Key != "" {
		return "/outcome/" + url.PathEscape(c.Key)
	}
	b := codec.AppendHex(append(make([]byte, 0, 48), "/outcome/"...), uint64(c.Session))
	return string(strconv.AppendUint(append(b, '/'), uint64(c.Sequence), 10))
}

// CodeOf returns the code of an *Error, and "" for any other error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}
