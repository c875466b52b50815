package kv

import "paxos/internal/rsm"

// Raises reports whether a command's body is a Raise.
func Raises(body []byte) bool {
	_, body = withoutUser(body)
	return rsm.Raises(body)
}
