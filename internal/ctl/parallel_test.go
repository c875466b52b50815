//go:build !full

package ctl

import "paxos/test/support/testutil"

// The parallel tests of the quick tier wait for timeouts. Those of the full tier run clusters, and keep the default.
func init() { testutil.SetParallel(6) }
