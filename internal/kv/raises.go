package kv

import "paxos/internal/rsm"

// IsRaise reports whether a command's body is a Raise, the command that increases the cluster's version.
func IsRaise(body []byte) bool {
	_, body = withoutUser(body)
	return rsm.IsRaise(body)
}
