package kv

import "paxos/internal/rsm"

// Raises reports whether a command's body is a Raise, the command that increases the cluster's version.
func Raises(body []byte) bool {
	_, body = withoutUser(body)
	return rsm.Raises(body)
}
