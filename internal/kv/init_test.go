package kv_test

import "paxos/test/support/testutil"

// These tests allocate much and keep little, so they run faster with fewer garbage collections.
func init() { testutil.ReduceGCFrequency() }
