//go:build full

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// checkLargePacketLoss drops large packets to ("in") or from ("out") a host while the cluster is idle. The host must
// count as failed, and recover after the repair.
func (c degradedCluster) checkLargePacketLoss(h *testcluster.Host, directions string) {
	for _, other := range c.Except(h) {
		if strings.Contains(directions, "in") {
			c.SetLink(other, h, memnet.Link{DropsFrom: 1400})
		}
		if strings.Contains(directions, "out") {
			c.SetLink(h, other, memnet.Link{DropsFrom: 1400})
		}
	}
	c.Sleep(10 * time.Second)
	leader, value := c.Leader(), strings.Repeat("v", 4000)
	for range 4 {
		err := h.Ready()
		if err == nil || !strings.Contains(err.Error(), "MTU") || leader == h || c.Leader() != leader {
			c.t.Fatalf("the leader is %s, and was %s; readiness of %s = %v; want a stable leader and an MTU error",
				c.Leader(), leader, h, err)
		}
		if h.Has(paxos.AcceptorRole) {
			c.wantCountedAsFailed(h, "check the MTU in both")
		} else {
			c.wantCtl(exit.OK, "check the MTU in both", "explain")
		}
		c.Sleep(2300 * time.Millisecond)
	}
	user := c.otherWith(paxos.ClientRole, h)
	testutil.Must(c.t, user.Put("k", value).Err(), user.Get("k").Want(http.StatusOK, value))
	if began := time.Now(); h.Has(paxos.ClientRole) {
		testutil.Must(c.t, h.Put("k", value).Want(http.StatusServiceUnavailable, "MTU"),
			h.Get("k").Want(http.StatusServiceUnavailable, "MTU"))
		_, etcd := etcdserverpb.NewKVClient(h.Etcd()).Put(c.t.Context(), &etcdserverpb.PutRequest{Key: []byte("k")})
		consul := h.Consul("PUT /v1/kv/k", value).Err()
		if took := time.Since(began); etcd == nil || consul == nil || took > 100*time.Millisecond {
			c.t.Errorf("after %v, etcd's API returns %v, and Consul's %v; want immediate errors", took, etcd, consul)
		}
	}
	c.Heal()
	c.wantRejoined(h)
}

func TestExplainNamesALinkThatLosesLargePackets(t *testing.T) {
	runDegraded(t, "nodes", testcluster.Options{}, func(c degradedCluster) {
		c.SetLink(c.Leader(), c.Host("acceptor1"), memnet.Link{DropsFrom: 1400})
		c.Sleep(10 * time.Second)
		c.wantCtl(exit.OK, "acceptor1 runs, but "+c.Leader().Name+" does not hear it", "explain")
	})
}
