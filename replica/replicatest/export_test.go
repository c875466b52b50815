package replicatest

import "testing"

// ShortenHangTimeout makes a call count as hanging after about a second. The test must not be parallel.
func ShortenHangTimeout(t *testing.T) {
	before := hangTicks
	t.Cleanup(func() { hangTicks = before })
	hangTicks = stallTicks
}
