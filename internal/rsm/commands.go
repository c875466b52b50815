package rsm

import (
	"errors"
	"fmt"
	"io"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// The body of a command begins with BodyVersion and the number of its operation. This package uses the
// operation numbers below, and an Application may use all others. Logs on disk contain the numbers, so never reuse one.
const (
	BodyVersion = 1

	opOpen          = 4
	opExpireSession = 5
	opTouch         = 15
	opConfigure     = 17
	opHold          = 18
	opRaise         = 19
)

var (
	// ErrUnknownCommand is wrapped by the error for a command that this release cannot read. The learner must stop.
	ErrUnknownCommand = errors.New("unknown command")
	// ErrFormat is wrapped by the errors for malformed states, results and operands.
	ErrFormat = errors.New("malformed binary form")
)

// Open opens the session of its command. The commands of a session that is not open have no effect.
type Open struct{}

// Touch does nothing but keep its session open.
type Touch struct{}

// ExpireSession closes a session that has been idle for a day of log time. Learners propose this command. Used is the
// time of the last use that the learner saw: if the session was used again since then, the command does nothing.
type ExpireSession struct {
	Session paxos.SessionID
	Used    paxos.LogTime
}

// Raise sets the cluster's version, which decides the formats that nodes may write. It does nothing unless Version is
// the current version plus one. Learners propose this command once every node runs a release that can read Version.
type Raise struct {
	Version paxos.Number
	// IfEmpty makes the command do nothing if a user has ever changed the state. This release never sets
	// the field, but must still apply the commands in older logs that have it set.
	IfEmpty bool
}

// Encode returns the body of an Open, Touch, ExpireSession, Raise, paxos.Configure or paxos.Hold, or else nil. A
// Configure changes the members, and a Hold reports that a learner has a snapshot that the change needs.
func Encode(command any) []byte {
	switch c := command.(type) {
	case Open:
		return []byte{BodyVersion, opOpen}
	case Touch:
		return []byte{BodyVersion, opTouch}
	case ExpireSession:
		return codec.PutUint(codec.PutID([]byte{BodyVersion, opExpireSession}, c.Session), c.Used)
	case Raise:
		return codec.PutBool(codec.PutUint([]byte{BodyVersion, opRaise}, c.Version), c.IfEmpty)
	case paxos.Configure:
		return c.Append([]byte{BodyVersion, opConfigure})
	case paxos.Hold:
		return c.Append([]byte{BodyVersion, opHold})
	}
	return nil
}

// Decode is the strict inverse of Encode.
func Decode(body []byte) (command any, err error) {
	if len(body) < 2 || body[0] != BodyVersion {
		return nil, fmt.Errorf("%w: a body of %d bytes that does not begin with version %d", ErrUnknownCommand,
			len(body), BodyVersion)
	}
	r := codec.NewReader(body[2:])
	switch body[1] {
	case opOpen:
		command = Open{}
	case opTouch:
		command = Touch{}
	case opExpireSession:
		command = ExpireSession{paxos.SessionID(r.ID("session")), paxos.LogTime(r.Uint("time of use"))}
	case opRaise:
		command = Raise{paxos.Number(r.Uint("version")), r.Bool("if empty")}
	case opConfigure:
		command = paxos.ReadConfigure(&r)
	case opHold:
		command = paxos.ReadHold(&r)
	default:
		return nil, fmt.Errorf("%w: operation %d", ErrUnknownCommand, body[1])
	}
	if err := r.End(ErrFormat); err != nil {
		return nil, fmt.Errorf("%w: operation %d: %w", ErrUnknownCommand, body[1], err)
	}
	// paxos.Reads is the newest cluster version that this release can read.
	if raise, ok := command.(Raise); ok && raise.Version > paxos.Reads {
		return nil, &paxos.NewerError{What: "the log from here on", Version: raise.Version}
	}
	return command, nil
}

// IsRaise reports whether body is that of a Raise.
func IsRaise(body []byte) bool { return len(body) > 1 && body[1] == opRaise }

// TraitsOf returns the traits of one of this package's commands, or zero for any other command.
func TraitsOf(command any) Traits {
	switch command.(type) {
	case Open:
		return Traits{Opens: true}
	case ExpireSession, Raise, paxos.Configure, paxos.Hold:
		return Traits{Idempotent: true}
	}
	return Traits{}
}

// Rules holds what a node must know about an application's commands and states without running its state machine.
// Only learners run the machine, but other nodes, such as proposers, also count and check commands.
type Rules struct {
	// Count returns how many user commands are bundled in a body.
	Count paxos.Counting
	// AddsNoData reports whether a command stores no new data. Only such commands are accepted while disks are full.
	AddsNoData func(body []byte) bool
	// IsRaise reports whether a command raises the cluster's version.
	IsRaise func(body []byte) bool
	// Check returns an error for a command that the machine could not read, or that is too large.
	Check func(paxos.Command) error
	// NoOp is the body of an idempotent command that does not change the users' data. A learner proposes it when it
	// needs the log to advance by a slot.
	NoOp []byte
	// ReadState decodes a state that the state's WriteTo method has encoded.
	ReadState func(io.Reader) (paxos.State, error)
}
