//go:build !full

package ctl

import "paxos/test/support/testutil"

// Without the tag full, parallel tests mostly wait for timeouts, so more of them can run at once. Tests with that tag
// run clusters, and keep the default.
func init() { testutil.SetParallel(6) }
