//go:build full

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"paxos/internal/base/exit"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// degradedCluster is a cluster in which one host runs, but counts as failed, for example because its disk is full.
type degradedCluster struct {
	*testcluster.Cluster
	t *testing.T
}

func runDegraded(t *testing.T, name string, o testcluster.Options, test func(degradedCluster)) {
	t.Run(name, func(t *testing.T) {
		testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) { test(degradedCluster{c, t}) })
	})
}

// withShortLog returns the options of a cluster that often truncates its log. 0 machines means ten separate nodes.
func withShortLog(machines int) testcluster.Options {
	return testcluster.Options{Machines: machines, Flags: []string{"--snapshot-slots=20", "--segment-bytes=262144"}}
}

func (c degradedCluster) wantCtl(code int, text string, args ...string) {
	c.t.Helper()
	if r := c.Paxosctl(args...); r.Code != code || !strings.Contains(r.Out+r.Err, text) {
		c.t.Fatalf("paxosctl %v: want exit code %d and %q, got %v", args, code, text, r)
	}
}

// wantCountedAsFailed checks that explain, readiness and the leader's metric all count a host's acceptor as failed.
func (c degradedCluster) wantCountedAsFailed(failed *testcluster.Host, cause string) {
	c.t.Helper()
	c.wantCtl(exit.OK, "0 more may fail", "explain")
	c.wantCtl(exit.OK, cause, "explain")
	for _, h := range c.With(paxos.AcceptorRole) {
		code, text := exit.Unavailable, "no: the quorum needs "+h.Name
		if h == failed {
			code, text = exit.OK, "yes: a quorum is left without "+h.Name
		}
		c.wantCtl(code, text, "explain", "--can-stop", h.Name)
		if err := h.Ready(); (err != nil) != (h == failed) {
			c.t.Fatalf("the readiness of %s is %v", h, err)
		}
	}
	if n := c.Leader().Metric(paxos.ProposerRole, "paxos_failures_tolerated"); n != 0 {
		c.t.Fatalf("paxos_failures_tolerated = %v, want 0", n)
	}
}

// wantTruncation writes at all client services, and checks that the acceptors with room truncate their logs.
func (c degradedCluster) wantTruncation(full *testcluster.Host) {
	c.t.Helper()
	clients := c.With(paxos.ClientRole)
	for i := range 90 {
		testutil.Must(c.t, clients[i%len(clients)].Put("k", strings.Repeat("v", 1+i%5*10_000)).Err())
	}
	c.Sleep(2 * time.Second)
	for _, h := range c.With(paxos.AcceptorRole) {
		if h != full && h.Metric(paxos.AcceptorRole, "paxos_accepted_slots") > 60 {
			c.t.Fatalf("%s does not truncate its log", h)
		}
	}
}

// wantRejoined checks that a host is healthy within seconds, and that the quorum can rely on it.
func (c degradedCluster) wantRejoined(h *testcluster.Host) {
	c.t.Helper()
	c.Sleep(6 * time.Second)
	testutil.Must(c.t, h.Ready())
	for _, role := range paxos.Roles() {
		if health, err := h.Health(role); h.Has(role) && health.Status != "ok" {
			c.t.Fatalf("the %s of %s is %q: %s (%v)", role, h, health.Status, health.Why, err)
		}
	}
	other := c.otherWith(paxos.AcceptorRole, h)
	c.wantCtl(exit.OK, "1 more may fail", "explain")
	c.wantCtl(exit.OK, "yes: a quorum is left", "explain", "--can-stop", other.Name)
	other.Kill()
	c.Await("a put", func() error { return c.otherWith(paxos.ClientRole, other).Put("k", "back").Err() })
}

// otherWith returns a host with this role, other than not.
func (c degradedCluster) otherWith(role paxos.RoleName, not *testcluster.Host) *testcluster.Host {
	hosts := c.With(role)
	if hosts[0] == not {
		return hosts[1]
	}
	return hosts[0]
}

func TestAcceptorWithAFullDiskCountsAsFailed(t *testing.T) {
	for name, machines := range map[string]int{"machines": 3, "nodes": 0} {
		runDegraded(t, name, withShortLog(machines), func(c degradedCluster) {
			full := c.With(paxos.AcceptorRole)[0]
			if machines > 0 {
				full = c.Leader()
			}
			full.SetDiskSize(1) // the disk stays full, whatever the node frees
			c.wantTruncation(full)
			c.wantTruncation(full)
			c.wantCountedAsFailed(full, "is full")
			c.wantCtl(exit.OK, "its disk is full", "status")
			testutil.Must(c.t, full.Do(paxos.AcceptorRole, "GET /health", "").Want(http.StatusOK, "bytes free"))

			other := c.otherWith(paxos.AcceptorRole, full)
			user := c.otherWith(paxos.ClientRole, other)
			other.Kill()
			c.Sleep(time.Second)
			testutil.Must(c.t, user.Put("k", "v").Want(http.StatusInsufficientStorage, "disk-full"), user.Ready(),
				user.Do(paxos.ClientRole, "DELETE /kv/k", "").Err())
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			_, err := etcdserverpb.NewKVClient(user.Etcd()).Put(ctx, &etcdserverpb.PutRequest{Key: []byte("k")})
			if took := time.Since(began); took > 4*time.Second || !strings.Contains(fmt.Sprint(err), "space exceeded") {
				c.t.Errorf("after %v, etcd's API returns %v, want space exceeded within 4s", took, err)
			}
			c.wantCtl(exit.Unavailable, "only deletes", "explain")
			other.Start()
			full.SetDiskSize(0)
			c.wantRejoined(full)
		})
	}
}

func TestNodeThatStartsOnAFullDiskWaitsForRoom(t *testing.T) {
	for name, machines := range map[string]int{"machines": 3, "nodes": 0} {
		runDegraded(t, name, withShortLog(machines), func(c degradedCluster) {
			full := c.With(paxos.AcceptorRole)[2]
			full.Kill()
			full.SetDiskSize(1)
			full.Start()
			full.AwaitLog("waits for room")
			c.Sleep(3 * time.Second)
			c.wantTruncation(full)
			c.wantCountedAsFailed(full, map[int]string{3: "make room on the disk of m3",
				0: "connection refused"}[machines])
			full.SetDiskSize(0)
			c.wantRejoined(full)
		})
	}
}

func TestFullLearnerAmongThreeStopsNoTruncation(t *testing.T) {
	o := withShortLog(0)
	o.Nodes = map[paxos.RoleName]int{paxos.LearnerRole: 3, paxos.ClientRole: 1}
	runDegraded(t, "nodes", o, func(c degradedCluster) {
		full := c.Host("learner1")
		full.SetDiskSize(1)
		c.wantTruncation(full)
		c.wantCtl(exit.OK, "learner1 has no room", "explain")
		if full.Metric(paxos.LearnerRole, "paxos_disk_full") != 1 {
			c.t.Error("paxos_disk_full is not 1")
		}
		full.SetDiskSize(0)
		c.wantRejoined(full)
	})
}
