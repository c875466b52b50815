//go:build !full

package ctl

import "paxos/test/support/testutil"

// The parallel tests of the quick level wait for timeouts. Those with the tag full run clusters, and keep the default.
func init() { testutil.SetParallel(6) }
