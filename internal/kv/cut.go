package kv

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// FirstCommands returns a value with only the first n commands of users in v, as Commands counts them. It may cut a
// bundle. A replay of the log thus ends between two revisions of one slot. It does not change v.
func FirstCommands(v paxos.Value, n int) paxos.Value {
	for i, c := range v.Commands {
		count := Commands(c.Body)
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

// firstParts cuts the body of a bundle that has more than n parts.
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
