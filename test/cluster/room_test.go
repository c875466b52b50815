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

// roomyCluster is a cluster with small packs and a short journal.
type roomyCluster struct {
	*testcluster.Cluster
	t               *testing.T
	client, learner *testcluster.Host
}

func runRoomy(t *testing.T, o testcluster.Options, test func(roomyCluster)) {
	o.Flags = append(o.Flags, "--snapshot-bytes=4194304")
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		test(roomyCluster{c, t, c.With(paxos.ClientRole)[0], c.With(paxos.LearnerRole)[0]})
	})
}

func (c roomyCluster) await(metric string, holds func(float64) bool) {
	c.t.Helper()
	c.Within(2*time.Minute, metric, func() error {
		if v := c.learner.Metric(paxos.LearnerRole, metric); !holds(v) {
			c.Sleep(time.Second / 2)
			return fmt.Errorf("it is %v", v)
		}
		return nil
	})
}

func (c roomyCluster) awaitPut(key, value string, status int, text string) {
	c.t.Helper()
	c.Within(2*time.Minute, "a put of "+key, func() error { return c.client.Put(key, value).Want(status, text) })
}

// fill puts n values of 100 KB.
func (c roomyCluster) fill(n int) {
	for i := range n {
		c.awaitPut(fmt.Sprint("large/", i), strings.Repeat("v", 100_000), http.StatusOK, "")
	}
}

func (c roomyCluster) awaitCtl(command, text string) {
	c.t.Helper()
	c.Until(command+" says "+text, func() bool { return strings.Contains(c.Paxosctl(command).String(), text) })
}

func (c roomyCluster) deleteAll() {
	testutil.Must(c.t, c.client.Do(paxos.ClientRole, "DELETE /kv/large/?prefix", "").Err())
}

func TestRoomOfAVolumeIsSharedByTwins(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(), Flags: []string{"--values=disk"}}
	runRoomy(t, o, func(c roomyCluster) {
		c.learner.SetDiskSize(6e9)
		c.await("paxos_stored_limit_bytes", func(v float64) bool { return v == 1e9 })
	})
}

func TestFullMemoryErrorExplainsHowToMoveToDisk(t *testing.T) {
	o := testcluster.Options{Nodes: testcluster.OneOfEach(),
		Flags: []string{"--values=memory", "--state-limit-bytes=1000000"}}
	runRoomy(t, o, func(c roomyCluster) {
		c.fill(10)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "--values disk")
		c.awaitCtl("explain", "--values disk")
	})
}
