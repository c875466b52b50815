//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// listLikeAPIServer pages through a range as a kube-apiserver does, and returns the number of keys in each page.
func (c spaceCluster) listLikeAPIServer() (pages []int) {
	request := &pb.RangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0"), Limit: 10_000}
	for more := true; more; {
		page, err := pb.NewKVClient(c.client.Etcd()).Range(c.t.Context(), request, grpc.MaxCallRecvMsgSize(1<<30))
		testutil.Must(c.t, err)
		if more = int(page.Count) > len(page.Kvs); more != page.More {
			c.t.Fatalf("%d of %d keys, and more is %v", len(page.Kvs), page.Count, page.More)
		}
		pages = append(pages, len(page.Kvs))
		request.Key, request.Revision = append(page.Kvs[len(page.Kvs)-1].Key, 0), page.Header.Revision
	}
	return pages
}

func TestLearnersOnOneVolumeShareIt(t *testing.T) {
	runSpaceCluster(t, testcluster.Options{Machines: 3, Flags: []string{"--values=disk"}}, func(c spaceCluster) {
		for _, h := range c.Hosts {
			h.SetDiskSize(9e9)
			h.SetVolume("one")
		}
		c.awaitMetric("paxos_stored_limit_bytes", func(v float64) bool { return v == 1e9 })
	})
}

func TestMemberAddRefusesALearnerThatIsTooSmall(t *testing.T) {
	runWithDriver(t, tenNodes(), func(_ *testing.T, c *driver) {
		c.putNumbered(0, 100)
		small := c.cluster.AddHost("learner3", paxos.LearnerRole)
		small.Flags = append(small.Flags, "--state-limit-bytes=65536")
		small.Start()
		c.cluster.Sleep(2 * time.Second)
		c.awaitCtl("member add learner3", exit.Conflict, "--state-limit-bytes allows 65536 at learner3")
		small.Kill()
		if code, out := c.ctl("member add learner3"); code == exit.OK {
			c.t.Fatalf("a learner that has just crashed was added: %s", out)
		}
		c.putNumbered(100, 101)

		small.Flags = append(small.Flags, "--state-limit-bytes=1000000")
		small.Start()
		c.awaitCtl("member add learner3", exit.OK, "complete")
		c.putNumbered(101, 102)
	})
}

func TestLimitOfALearnerDoesNotKeepItFromLeaving(t *testing.T) {
	o := testcluster.Options{Nodes: map[paxos.RoleName]int{paxos.LearnerRole: 3}, Flags: []string{"--values=disk"}}
	runHintScenario(t, o, func(c *driver) {
		c.asSpaceCluster().putLargeValues(10)
		c.restart("--stored-limit-bytes=500000", "learner3")
		c.asSpaceCluster().awaitPut("small", "v", http.StatusInsufficientStorage, "learner3")
		c.mustCtl("member remove learner3")
		c.remove("learner3")
	})
}

func TestFullStoreMayReplaceAMachine(t *testing.T) {
	o := testcluster.Options{Machines: 3, Flags: []string{"--values=memory", "--state-limit-bytes=1000000"}}
	runSpaceCluster(t, o, func(c spaceCluster) {
		c.putLargeValues(10)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "")
		c.Host("m3").Kill()
		c.AddHost("m4", "").Start()
		c.Sleep(2 * time.Second)
		if r := c.Paxosctl("member", "replace", "m3=m4"); r.Code != exit.OK {
			t.Error(r)
		}
	})
}

func TestHealthIndicatorsFollowTheMembers(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		c.add("m4")
		ready := func(name paxos.NodeID, status int, text string) {
			c.cluster.Await(fmt.Sprint(name, "'s readiness"), func() error {
				return c.host(name).Do(paxos.AcceptorRole, "GET /machine/readyz", "").Want(status, text)
			})
		}
		ready("m4", http.StatusServiceUnavailable, "is not a member")
		c.kill("m3")
		c.mustCtl("member replace m3=m4")
		ready("m4", http.StatusOK, "ok")
		c.cluster.Within(time.Minute, "etcd's list without m3", func() error {
			list, err := pb.NewClusterClient(c.host("m1").Etcd()).MemberList(t.Context(), &pb.MemberListRequest{})
			if err == nil && (len(list.Members) != 3 || strings.Contains(list.String(), "m3")) {
				return fmt.Errorf("it is %v", list)
			}
			return err
		})
	})
}

func TestMetricsPortNeedsNoTLS(t *testing.T) {
	for _, o := range []testcluster.Options{{Machines: 1}, {Nodes: testcluster.OneOfEach()}} {
		o.TLS, o.Flags = true, []string{"--metrics-listen=0.0.0.0:2381"}
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
			for path, want := range map[string]int{"livez": 200, "readyz": 200, "metrics": 200, "health": 404} {
				for _, h := range c.Hosts {
					response, err := c.HTTP.Get("http://" + h.Address(2381) + "/" + path)
					testutil.Must(t, err)
					if testutil.Must(t, response.Body.Close()); response.StatusCode != want {
						t.Errorf("/%s of %s: %s", path, h, response.Status)
					}
				}
			}
		})
	}
}

func TestAccidentalTLSFlagsCanBeRemoved(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Host("m1")
		flags := h.Flags
		h.Stop()
		h.Flags = append(flags[:len(flags):len(flags)], h.IssueCertificate(authority.New(t))...)
		h.Start()
		c.Sleep(10 * time.Second)
		output := c.Paxosctl("explain", "--endpoints", c.Host("m2").URL(testcluster.Port(paxos.ClientRole))).String()
		if !strings.Contains(output, "without --tls-cert, --tls-key and --tls-ca") ||
			strings.Contains(output, "  start m1") {
			t.Error(output)
		}
		h.Stop()
		h.Flags = flags
		h.Start()
		c.AwaitReady()
		testutil.Must(t, h.Put("k", "v").Err())
	})
}

func TestFullDiskIsNeverReportedAsOverload(t *testing.T) {
	runSpaceCluster(t, testcluster.Options{Machines: 1}, func(c spaceCluster) {
		c.learner.FillDisk(100e9, 100e6)
		c.awaitPut("small", "v", http.StatusInsufficientStorage, "")
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				r := c.client.Put(fmt.Sprint("k", i), strings.Repeat("v", 100_000))
				if err := r.Want(http.StatusInsufficientStorage, "disk"); err != nil {
					t.Errorf("%.200v", err)
				}
			})
		}
		callers.Wait()
	})
}

func TestHintsNeverAdviseStartingARunningMachine(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
		c.Net.Block(testcluster.UserIP, netip.AddrPortFrom(c.Host("m2").IP, 5001))
		if output := c.Paxosctl("explain").String(); strings.Contains(output, "start m2") ||
			!strings.Contains(output, "m2 runs, but m2-learner") {
			t.Error(output)
		}
	})
}
