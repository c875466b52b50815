//go:build release

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestDiskFilledByOtherFilesRecovers(t *testing.T) {
	for free, o := range map[int64]testcluster.Options{1.5e6: {Machines: 1}, 0: {Machines: 3},
		1: {Nodes: testcluster.OneOfEach()}} {
		o.Flags = []string{"--values=disk"}
		testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
			c := spaceCluster{cluster, t, cluster.With(paxos.ClientRole)[0], cluster.With(paxos.LearnerRole)[0]}
			c.Sleep(5 * time.Second) // until the values have moved to disk
			c.putLargeValues(270)
			for _, h := range c.With(paxos.LearnerRole) {
				h.Stop() // stopping saves a snapshot
				h.Start()
			}
			c.awaitPut("small", "v", http.StatusOK, "")
			for _, h := range c.With(paxos.LearnerRole) {
				h.FillDisk(150e6, free)
			}
			c.awaitPut("small", "v", http.StatusInsufficientStorage, "")
			c.deleteLargeValues()
			c.Logf("%v", c.Paxosctl("compact", "--keep", "1"))
			c.awaitMetric("paxos_disk_bytes", func(v float64) bool { return v < 2e6 })
			c.awaitPut("small", "v", http.StatusOK, "")
		})
	}
}

func TestSurvivorsLogTheLossOfTheLeaderOnce(t *testing.T) {
	for _, o := range []testcluster.Options{threeMachines(), tenNodes()} {
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
			c.Sleep(2 * time.Second)
			leader := c.Leader()
			survivor := c.With(paxos.ClientRole)[0]
			if survivor == leader {
				survivor = c.With(paxos.ClientRole)[1]
			}
			before := len(survivor.Log())
			leader.PowerOff()
			c.Sleep(time.Minute)
			next := c.Leader().ID(paxos.ProposerRole)
			leader.Start()
			c.Sleep(time.Minute)
			for _, line := range []string{leader.Name + " is no longer reachable", leader.Name + " is reachable again",
				"the leader is now " + string(next)} {
				if log := survivor.Log()[before:]; strings.Count(log, line) != 1 {
					t.Errorf("%q is not logged once:\n%s", line, log)
				}
			}
		})
	}
}

// With 32 MiB of memory, all callers share a budget of 4 MiB, and one response may take 6 MiB.
func TestListingWorksAtEverySizeOfMemory(t *testing.T) {
	for _, o := range []testcluster.Options{
		{Machines: 1, Flags: []string{"--values=memory"}},
		{Machines: 1, Flags: []string{"--values=disk"}},
		{Nodes: testcluster.OneOfEach(), Flags: []string{"--values=memory"}},
	} {
		o.Memory = 32 << 20
		runSpaceCluster(t, o, func(c spaceCluster) {
			if c.putLargeValues(45); len(c.listLikeAPIServer()) != 1 {
				t.Errorf("%+v: an answer that memory can hold comes in pages", o)
			}
			c.putLargeValues(130)
			sum := 0
			for _, keys := range c.listLikeAPIServer() {
				sum += keys
			}
			if output := c.Paxosctl("explain").String(); sum != 130 || strings.Contains(output, "can never fit") {
				t.Errorf("%+v: %d keys were listed:\n%s", o, sum, output)
			}
			testutil.Must(t, c.client.Consul("GET /v1/kv/large/?recurse", "").Want(413, "in pages"))
			c.awaitCtl("explain", "has refused 1 read whose answer can never fit")
			if !strings.Contains(c.client.Log(), `of the keys from \"large/\" on`) {
				t.Errorf("%+v: the refusal is not logged", o)
			}
		})
	}
}
