//go:build !unix

package ports

import "testing"

// Closed returns a local address on which nobody listens now. On this system the port cannot be reserved.
func Closed(t testing.TB) string { return Free(t) }
