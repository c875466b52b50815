package sim

import "paxos/test/support/testutil"

func init() { testutil.CollectRarely() }
