package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// spaceCluster is a cluster with small packs and a short journal, for tests of memory and disk limits.
type spaceCluster struct {
	*testcluster.Cluster
	t               *testing.T
	client, learner *testcluster.Host
}

func runSpaceCluster(t *testing.T, o testcluster.Options, test func(spaceCluster)) {
	o.Flags = append(o.Flags, "--snapshot-bytes=4194304")
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		test(spaceCluster{c, t, c.With(paxos.ClientRole)[0], c.With(paxos.LearnerRole)[0]})
	})
}

func (c spaceCluster) awaitMetric(metric string, ok func(float64) bool) {
	c.t.Helper()
	c.Within(2*time.Minute, metric, func() error {
		if v := c.learner.Metric(paxos.LearnerRole, metric); !ok(v) {
			c.Sleep(time.Second / 2)
			return fmt.Errorf("it is %v", v)
		}
		return nil
	})
}

func (c spaceCluster) awaitPut(key, value string, status int, text string) {
	c.t.Helper()
	c.Within(2*time.Minute, "a put of "+key, func() error { return c.client.Put(key, value).Want(status, text) })
}

// putLargeValues puts n values of 100 KB.
func (c spaceCluster) putLargeValues(n int) {
	for i := range n {
		c.awaitPut(fmt.Sprint("large/", i), strings.Repeat("v", 100_000), http.StatusOK, "")
	}
}

func (c spaceCluster) awaitCtl(command, text string) {
	c.t.Helper()
	c.Until(command+" says "+text, func() bool { return strings.Contains(c.Paxosctl(command).String(), text) })
}

func (c spaceCluster) deleteLargeValues() {
	testutil.Must(c.t, c.client.Do(paxos.ClientRole, "DELETE /kv/large/?prefix", "").Err())
}

// A single learner stores each value twice, in a pack and its twin. So it allows a sixth of its disk for values.
func TestStoredLimitAllowsForTwinPacks(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(), Flags: []string{"--values=disk"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.learner.SetDiskSize(6e9)
		c.awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v == 1e9 })
	})
}

func TestFullMemoryErrorExplainsHowToMoveToDisk(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(),
		Flags: []string{"--values=memory", "--state-limit-bytes=1000000"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.putLargeValues(10)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "--values disk")
		c.awaitCtl("explain", "--values disk")
	})
}
