package client

import (
	"time"

	"paxos/internal/http/calls"
)

// StreamAtOnce makes the first command open a stream.
func (c *Client) StreamAtOnce() { c.commands.Store(streamFrom) }

// Exported for tests.
const (
	StreamFrom  = streamFrom
	NoStreamFor = calls.NoStreamPause
	IdleLimit   = calls.IdleTimeout
)

// GuardEvery sets how often holders check their locks, until the test ends.
func GuardEvery(t interface{ Cleanup(func()) }, every time.Duration) {
	usual := guardEvery
	t.Cleanup(func() { guardEvery = usual })
	guardEvery = every
}

// RenewAfter is exported for tests.
var RenewAfter = renewAfter
