//go:build full

package replica_test

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"paxos/replica"
	"paxos/test/support/testutil"
)

func TestDivergenceOfAllReplicasExplainsHowToKeepTheState(t *testing.T) {
	t.Parallel()
	machines := 0
	create := func() *counter {
		machines++
		c, results := newCounter(), map[string][]byte{"random": fmt.Append(nil, machines)}
		c.hook = func(command string) []byte { return results[command] }
		return c
	}
	advice := regexp.MustCompile("open all replicas on new directories" + `.* paxosctl restore (\S+)`)
	runCluster(t, withReplicas(3, "--snapshot-slots=8"), create, func(t *testing.T, c cluster[*counter]) {
		for range 30 {
			propose(t, c.replica(0), "a")
		}
		_, _ = c.replica(0).Propose(timeoutCtx(t, time.Second), []byte("random")) // it may stop before it answers
		for i := range c.Hosts {
			c.Within(10*time.Second, "the divergence", func() error {
				if err := c.replica(i).Err(); !errors.Is(err, replica.ErrDiverged) || !advice.MatchString(err.Error()) {
					return fmt.Errorf("replica %d: %v", i, err)
				}
				return nil
			})
		}
		for _, h := range c.Hosts {
			h.Stop()
		}
		c.Hosts[0].Start()
		err := c.Hosts[0].Wait()
		named := advice.FindStringSubmatch(fmt.Sprint(err))
		if named == nil {
			t.Fatalf("the next Open: %v", err)
		}
		backup, err := c.Hosts[0].Disk.Content(named[1])
		testutil.Must(t, err)
		restoreOnNewDisks(t, c.Cluster, backup)
		propose(t, c.replica(1), "a")
		for i := range c.Hosts {
			wantCount(t, c, i, "a", 31)
			wantCount(t, c, i, "random", 1)
		}
	})
}
