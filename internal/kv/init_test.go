package kv_test

import "paxos/test/support/testutil"

func init() { testutil.CollectRarely() }
