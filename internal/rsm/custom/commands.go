package custom

import (
	"errors"
	"fmt"
	"io"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// This file encodes the four commands that a user's state machine adds to those of package rsm. Numbers are varints.
// The last two commands need paxos.LeadVersion.
//
//	bundle:              | version | 64 | count | count × (length | command) |
//	check:               | version | 65 |
//	bundle with Options: | version | 66 | term | life of keys | bundle |
//	Claim:               | version | 67 | term | holder | duration | from paxos.TasksVersion on, if any: task |
//
// The result of a bundle has one part for each command: | Status | length | result |. That of a Claim has one part.
//
// A bundle is a list of the user's commands. A Claim asks to lead a task of the user's program for a time, under a
// fencing token called a term.
const (
	opBundle  = 64
	opCheck   = 65
	opOptions = 66
	opClaim   = 67
)

// Stamp is a command that only advances the log time. Every release can read it: it expires a session that cannot
// exist.
var Stamp = rsm.Encode(rsm.ExpireSession{})

// checkpointBody is the check command, which makes every learner take a checkpoint, a digest of its state (see
// Machine.Checkpoint). Learners propose it.
var checkpointBody = []byte{rsm.BodyVersion, opCheck}

const (
	// MaxParts is the maximum number of commands in a bundle.
	MaxParts = 1024
	// MaxResultBytes is the size of the largest result that reaches its caller.
	MaxResultBytes = 4 << 20
	// Once a bundle's results reach fullResultBytes, its remaining commands are deferred, so that the results fit into
	// a message.
	fullResultBytes = 512 << 10
)

// Status is the outcome of one command of a bundle.
type Status byte

// A bundle with an idempotency key has one command, so it is never Deferred.
const (
	Applied      Status = iota
	ResultLost          // it was applied, but its result is larger than MaxResultBytes
	Deferred            // it was not applied, because the results before it were large; send it again
	NoRoomForKey        // it was not applied, because too many idempotency keys are remembered
	NotLeading          // it was not applied, because its term is not the current one
)

// Bundle returns the body of a command that applies commands in order.
func Bundle(commands ...[]byte) []byte {
	size := 8
	for _, c := range commands {
		size += 4 + len(c)
	}
	return codec.PutList(append(make([]byte, 0, size), rsm.BodyVersion, opBundle), commands, codec.PutBytes[[]byte])
}

// Options apply to all commands of a bundle.
type Options struct {
	Term uint64 // if not 0, the commands take effect only while a Claim of any task holds this term
	// KeyLife is how long idempotency keys are remembered. It applies to a bundle with such a key, and becomes
	// rsm.Bounds.KeyLife, for earlier keys too.
	KeyLife paxos.LogTime
}

// Wrap returns the body of a bundle with these options.
func (o Options) Wrap(bundle []byte) []byte {
	if o == (Options{}) {
		return bundle
	}
	return append(codec.PutUint(codec.PutUint([]byte{rsm.BodyVersion, opOptions}, o.Term), o.KeyLife), bundle...)
}

// unwrap is the inverse of Options.Wrap. bundle is nil if body is another command.
func unwrap(body []byte) (o Options, bundle []byte) {
	if hasOp(body, opOptions) {
		r := codec.NewReader(body[2:])
		if o = (Options{r.Uint("term"), paxos.LogTime(r.Uint("life of keys"))}); !r.Failed() {
			body = r.Rest()
		}
	}
	if !hasOp(body, opBundle) {
		return o, nil
	}
	return o, body
}

func isBundle(c paxos.Command) bool { return hasOp(c.Body, opBundle) || hasOp(c.Body, opOptions) }

func isCheckpoint(c paxos.Command) bool { return string(c.Body) == string(checkpointBody) }

func hasOp(body []byte, op byte) bool {
	return len(body) > 2 && body[0] == rsm.BodyVersion && body[1] == op
}

// eachCommand calls f for each command of a bundle.
func eachCommand(body []byte, f func(command []byte)) error {
	r := codec.NewReader(body[2:])
	n := r.Length(1, "commands")
	if n == 0 || n > MaxParts {
		r.Fail("the number of commands")
	}
	for ; n > 0 && !r.Failed(); n-- {
		if command := r.Bytes("command"); !r.Failed() {
			f(command)
		}
	}
	return r.End(rsm.ErrUnknownCommand)
}

func appendResult(b []byte, status Status, result []byte) []byte {
	return codec.PutBytes(append(b, byte(status)), result)
}

// EachResult calls f for each part of a bundle's result. The parts share the memory of results.
func EachResult(results []byte, f func(Status, []byte)) error {
	r := codec.NewReader(results)
	for r.Len() > 0 && !r.Failed() {
		if status, result := Status(r.Enum(int(NotLeading), "status")), r.Bytes("result"); !r.Failed() {
			f(status, result)
		}
	}
	return r.End(rsm.ErrFormat)
}

// decode returns a Claim or a command of package rsm, or nil for a valid bundle or check.
func decode(c *paxos.Command, maxBytes int) (command any, traits rsm.Traits, err error) {
	_, bundle := unwrap(c.Body)
	switch {
	case isCheckpoint(*c):
		return nil, rsm.Traits{Idempotent: true}, nil
	case hasOp(c.Body, opClaim):
		command, err = decodeClaim(c.Body)
		return command, traits, err
	case bundle == nil:
		command, err = rsm.Decode(c.Body)
		return command, rsm.TraitsOf(command), err
	}
	largest := 0
	err = eachCommand(bundle, func(command []byte) {
		traits.Parts, largest = traits.Parts+1, max(largest, len(command))
	})
	if err == nil && largest > maxBytes {
		err = TooLarge(largest, maxBytes)
	}
	return nil, traits, err
}

// TooLarge returns the error for a command that exceeds the limit.
func TooLarge(bytes, limit int) error {
	return codec.Oversize("the command has %d bytes, and --max-value-bytes allows %d", bytes, limit)
}

// Rules returns the rules for a cluster whose commands have at most maxBytes.
func Rules(maxBytes int) rsm.Rules {
	return rsm.Rules{
		Count: func(body []byte) int {
			_, bundle := unwrap(body)
			if bundle == nil {
				return 1
			}
			r := codec.NewReader(bundle[2:])
			return r.Length(1, "commands")
		},
		Check: func(c paxos.Command) error {
			_, traits, err := decode(&c, maxBytes)
			if err == nil && c.Key != "" && traits.Parts != 1 {
				return errors.New("an idempotency key needs a bundle of one command")
			}
			return err
		},
		AddsNoData: func(body []byte) bool {
			_, bundle := unwrap(body)
			return bundle == nil // a user's command may add data
		},
		IsRaise: rsm.IsRaise,
		NoOp:    checkpointBody,
		ReadState: func(r io.Reader) (paxos.State, error) {
			s, err := Skim(r)
			if err != nil {
				return nil, fmt.Errorf("the state of a program's own machine: %w", err)
			}
			return s, nil
		},
	}
}
