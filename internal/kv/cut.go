package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// FirstCommands returns a copy of v with only its first n commands, where each part of a bundle counts as one command.
// It may truncate a bundle, so that a replay of the log can end between two revisions of one slot. It does not change
// v.
func FirstCommands(v paxos.Value, n int) paxos.Value {
	for i, c := range v.Commands {
		count := CountCommands(c.Body)
		if n >= count {
			n -= count
			continue
		}
		if v.Commands = slices.Clone(v.Commands[:i]); n > 0 {
			c.Body = firstParts(c.Body, n)
			v.Commands = append(v.Commands, c)
		}
		break
	}
	return v
}

// firstParts truncates the body of a bundle to its first n parts. The bundle must have more than n.
func firstParts(body []byte, n int) []byte {
	_, bundle := withoutUser(body)
	r, parts := codec.NewReader(bundle[2:]), make(Bundle, n)
	r.Length(2, "parts")
	for i := range parts {
		parts[i] = Part{r.String("idempotency key"), r.Bytes("command")}
	}
	user := body[:len(body)-len(bundle)]
	return AppendBundle(slices.Clone(user), parts)
}
