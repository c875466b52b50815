//go:build linux

package chaos

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// model builds a model of one key from a step function. The function reports whether an answer is right in a state, and
// returns the next state.
func model[S comparable](step func(state S, in asked, out told) (bool, S)) porcupine.Model {
	return porcupine.Model{
		Partition: byKey,
		Init:      func() any { var none S; return none },
		DescribeOperation: func(in, out any) string {
			return fmt.Sprintf("%+v -> %+v", in, out)
		},
		Step: func(state, in, out any) (bool, any) {
			return step(state.(S), in.(asked), out.(told))
		},
	}
}

// registers hold a value, "" if they are not there.
var registers = model(func(state string, in asked, out told) (bool, string) {
	switch in.kind {
	case "read":
		return out.value == state, state
	case "put":
		return true, in.value
	}
	switch matches := state == in.old; {
	case out.fate == acknowledged:
		return matches, in.value
	case out.fate == declined:
		return !matches && out.value == state, state
	case matches:
		return true, in.value
	}
	return true, state
})

// lists hold items, with commas between them. An append's answer shows
// how many items there are now.
var lists = model(func(state string, in asked, out told) (bool, string) {
	if in.kind == "read" {
		return out.value == state, state
	}
	next := in.value
	if state != "" {
		next = state + "," + in.value
	}
	return out.fate == unknown && out.count == 0 || out.count == len(strings.Split(next, ",")), next
})

// counters hold a number; every increment adds one, and its answer shows the
// sum.
var counters = model(func(state int, in asked, out told) (bool, int) {
	if in.kind == "read" {
		return out.value == strconv.Itoa(state) || out.value == "" && state == 0, state
	}
	return out.fate == unknown || out.value == strconv.Itoa(state+1), state + 1
})

// lockState is a lock's last known holder, the highest token that is known to be lost, and the record that holders
// write.
type lockState struct {
	holder, lost uint64
	record       string
}

// locks is the model in which only a lock's holder may write. The history does not show when a lease expires, so a
// token may be lost at any time. But once another user holds the lock, or a token was refused or released, no write
// with that token may take effect.
var locks = model(func(state lockState, in asked, out told) (bool, lockState) {
	valid := in.token == state.holder && in.token > state.lost
	next := state
	switch {
	case in.kind == "read":
		return out.value == state.record, state
	case in.kind == "acquire":
		next.holder = out.token
		return out.token > state.holder, next
	case in.kind == "release", out.fate == declined:
		next.lost = max(state.lost, in.token)
		return true, next
	case out.fate == acknowledged:
		next.record = in.value
		return valid, next
	case valid:
		next.record = in.value
	}
	return true, next
})
