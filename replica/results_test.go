package replica_test

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestProposeIgnoresTheResultOfAFasterBrokenReplica(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		slow := make(chan struct{})
		var failed atomic.Int32
		for i := range 2 {
			c.machine(i).hook = func(string) []byte { <-slow; return nil }
		}
		c.machine(2).hook = func(string) []byte { failed.Add(1); return []byte("failed") }
		var callers sync.WaitGroup
		defer callers.Wait()
		defer close(slow)
		for i, call := range []struct{ key, command string }{{"", "a"}, {"", "b"}, {"k", "c"}, {"k", "c"}} {
			callers.Go(func() {
				got, err := c.replica(i%2).ProposeOnce(timeoutCtx(t, testTimeout), call.key, []byte(call.command))
				if string(got) != "1" || err != nil {
					t.Errorf("%+v at m%d: got %q, %v", call, 1+i%2, got, err)
				}
			})
		}
		c.Until("m3 has applied the commands", func() bool { return failed.Load() == 3 })
		if got := propose(t, c.replica(2), "d"); got != "failed" { // by now m3 has sent its earlier results
			t.Errorf("at m3: got %q", got)
		}
	})
}
