//go:build !unix

package ports

import "testing"

// Closed gives an address of this machine at which nobody listens now. Here it
// cannot be kept from others.
func Closed(t testing.TB) string { return Free(t) }
