//go:build linux

package chaos

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// newModel builds the model of one key for the linearizability checker, from a step function. The function reports
// whether an answer is right in a state, and returns the next state.
//
// An operation is acknowledged, is declined because its condition failed, or has an unknown outcome.
func newModel[S comparable](step func(state S, in opInput, out opOutput) (bool, S)) porcupine.Model {
	return porcupine.Model{
		Partition: byKey,
		Init:      func() any { var none S; return none },
		DescribeOperation: func(in, out any) string {
			return fmt.Sprintf("%+v -> %+v", in, out)
		},
		Step: func(state, in, out any) (bool, any) {
			return step(state.(S), in.(opInput), out.(opOutput))
		},
	}
}

// registerModel models a key that holds one value, or "" if the key does not exist. An operation that is neither a read
// nor a put is a swap, which writes in.value only if the key holds in.old.
var registerModel = newModel(func(state string, in opInput, out opOutput) (bool, string) {
	switch in.kind {
	case "read":
		return out.value == state, state
	case "put":
		return true, in.value
	}
	switch matches := state == in.old; {
	case out.outcome == acknowledged:
		return matches, in.value
	case out.outcome == declined:
		return !matches && out.value == state, state
	case matches:
		return true, in.value
	}
	return true, state
})

// listModel models a list of items, separated by commas. An append's output has the new number of items.
var listModel = newModel(func(state string, in opInput, out opOutput) (bool, string) {
	if in.kind == "read" {
		return out.value == state, state
	}
	next := in.value
	if state != "" {
		next = state + "," + in.value
	}
	return out.outcome == unknown && out.count == 0 || out.count == len(strings.Split(next, ",")), next
})

// counterModel models a number. Every increment adds one, and its output has the sum.
var counterModel = newModel(func(state int, in opInput, out opOutput) (bool, int) {
	if in.kind == "read" {
		return out.value == strconv.Itoa(state) || out.value == "" && state == 0, state
	}
	return out.outcome == unknown || out.value == strconv.Itoa(state+1), state + 1
})

// lockState holds the fencing token of a lock's last known holder, the highest token that is known to have lost the
// lock, and the record: the value that holders write.
type lockState struct {
	holder, lost uint64
	record       string
}

// lockModel models a lock whose record only the holder may write. The history does not show when a lease expires, so a
// token may be lost at any time. But once another user holds the lock, or a token was refused or released, no write
// with that token may take effect.
var lockModel = newModel(func(state lockState, in opInput, out opOutput) (bool, lockState) {
	valid := in.token == state.holder && in.token > state.lost
	next := state
	switch {
	case in.kind == "read":
		return out.value == state.record, state
	case in.kind == "acquire":
		next.holder = out.token
		return out.token > state.holder, next
	case in.kind == "release", out.outcome == declined:
		next.lost = max(state.lost, in.token)
		return true, next
	case out.outcome == acknowledged:
		next.record = in.value
		return valid, next
	case valid:
		next.record = in.value
	}
	return true, next
})
