package replica_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

func TestProposeIgnoresTheResultOfAFasterBrokenReplica(t *testing.T) {
	t.Parallel()
	slow := make(chan struct{})
	var failed atomic.Int32
	broken := withHook(2, func(string) []byte { failed.Add(1); return []byte("failed") })
	c := replicatest.NewCluster(t, 3, func() *counts {
		m := broken()
		if m.hook == nil {
			m.hook = func(string) []byte { <-slow; return nil }
		}
		return m
	})
	var callers sync.WaitGroup
	defer callers.Wait()
	defer close(slow)
	for i, call := range []struct{ key, command string }{{"", "a"}, {"", "b"}, {"k", "c"}, {"k", "c"}} {
		callers.Go(func() {
			got, err := c.Replicas[i%2].ProposeOnce(within(t, patience), call.key, []byte(call.command))
			if string(got) != "1" || err != nil {
				t.Errorf("%+v at m%d: got %q, %v", call, 1+i%2, got, err)
			}
		})
	}
	testutil.Until(t, "m3 has applied the commands", func() bool { return failed.Load() == 3 })
	if got := propose(t, c.Replicas[2], "d"); got != "failed" { // by now m3 has sent its earlier results
		t.Errorf("at m3: got %q", got)
	}
}
