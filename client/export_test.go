package client

import (
	"time"

	"paxos/internal/wire/calls"
)

// StreamAtOnce makes the first command open a stream.
func (c *Client) StreamAtOnce() { c.writeStreams.calls.Store(firstStreamedCall) }

// These constants are exported for tests: the number of the command that opens a stream, the pause before an address
// that refused a stream is asked again, and the time after which an idle stream is closed.
const (
	StreamFrom  = firstStreamedCall
	NoStreamFor = calls.NoStreamPause
	IdleLimit   = calls.IdleTimeout
)

// SetMonitorInterval sets how often holders check their locks, until the test ends.
func SetMonitorInterval(t interface{ Cleanup(func()) }, every time.Duration) {
	usual := monitorInterval
	t.Cleanup(func() { monitorInterval = usual })
	monitorInterval = every
}

// RenewAfter is exported for tests.
var RenewAfter = renewAfter
