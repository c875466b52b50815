package sim

import "paxos/test/support/testutil"

// The simulator allocates much and keeps little, so the tests run the garbage collector less often.
func init() { testutil.ReduceGCFrequency() }
