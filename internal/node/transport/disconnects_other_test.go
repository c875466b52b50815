//go:build !linux

package transport

import "testing"

func fullListener(t *testing.T) string {
	t.Skip("the behaviour of a full backlog is known only for Linux")
	return ""
}
