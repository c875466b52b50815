//go:build release

package service_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

var threeMachines = testcluster.Options{Machines: 3}

// withTwoClusters runs a test on two clusters of three machines. The key "whose" has the value "of-a" in the first
// cluster, and "of-b" in the second.
func withTwoClusters(t *testing.T, test func(s checker, a, b []*testcluster.Host)) {
	testcluster.Run(t, threeMachines, func(t *testing.T, c *testcluster.Cluster) {
		s, other := checker{t, c}, c.NewCluster(threeMachines)
		s.awaitServing("of-a", c.Hosts...)
		s.awaitServing("of-b", other.Hosts...)
		test(s, c.Hosts, other.Hosts)
	})
}

// machinesAt returns --machines with m1, m2 and so on at the hosts.
func machinesAt(hosts ...*testcluster.Host) string {
	entries := make([]string, len(hosts))
	for i, h := range hosts {
		entries[i] = fmt.Sprintf("m%d=%s", i+1, h.HostName())
	}
	return "--machines=" + strings.Join(entries, ",")
}

func gossipOf(h *testcluster.Host) string { return h.Address(testcluster.GossipPort) }

func stop(hosts ...*testcluster.Host) {
	for _, h := range hosts {
		h.Stop()
	}
}

// checker checks which cluster a host serves.
type checker struct {
	t *testing.T
	*testcluster.Cluster
}

// awaitOutput repeats a command of paxosctl until it succeeds and prints want.
func (s checker) awaitOutput(h *testcluster.Host, want string, args ...string) {
	s.t.Helper()
	s.Within(testutil.Patience, fmt.Sprintf("%q to print %q", args, want), func() error {
		if r := h.Paxosctl(args...); r.Code != 0 || !strings.Contains(r.Out+r.Err, want) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// awaitServing waits until each host accepts a put and answers a read. It fails at once if a host returns the other
// cluster's value.
func (s checker) awaitServing(value string, hosts ...*testcluster.Host) {
	s.t.Helper()
	for _, h := range hosts {
		s.Until(h.HostName()+" serves "+value, func() bool {
			s.checkReads(value, h)
			return h.Put("whose", value).Err() == nil && s.checkReads(value, h)
		})
	}
}

// checkReads reads the key linearizably, stale and by prefix, and fails the test if it gets the other cluster's value.
// It reports whether all reads were answered.
func (s checker) checkReads(value string, h *testcluster.Host) (answered bool) {
	s.t.Helper()
	answered = true
	for _, query := range []string{"", "&consistency=stale", "&prefix=true"} {
		r := h.Get("whose?timeout=300ms" + query)
		if r.Want(http.StatusOK, "of-") == nil && !strings.Contains(r.Body, value) {
			s.t.Fatalf("%s answers %q with %v, want %s", h.IP, query, r, value)
		}
		answered = answered && r.Err() == nil
	}
	return answered
}

// checkBackupCluster checks that a backup taken at h is of h's own cluster.
func (s checker) checkBackupCluster(h *testcluster.Host) {
	s.t.Helper()
	s.awaitOutput(h, readHealth(s.t, h).Cluster.String(), "backup", "-o", "json",
		filepath.Join(s.t.TempDir(), "backup"))
}

func TestClustersStayApartAfterAWrongAddress(t *testing.T) {
	withTwoClusters(t, func(s checker, a, b []*testcluster.Host) {
		b[0].Stop()
		wrong := start(b[0], machinesAt(b[0], b[1], a[2]))
		s.awaitServing("of-b", b...)
		s.awaitServing("of-a", a...)
		s.checkBackupCluster(a[0])
		a[2].AwaitLog("stranger m1 at " + gossipOf(wrong))
		s.awaitOutput(a[0], "stranger: m1 at "+gossipOf(wrong), "explain")
		s.awaitOutput(b[1], "m1 expects a member at that address", "explain")

		// With an empty directory, the machine can find its own cluster only by its name.
		wrong.Stop()
		own := wrong.CopyDisk()
		wrong.Wipe()
		wrong.Start()
		s.awaitServing("of-b", wrong)
		s.awaitServing("of-a", a...)

		wrong.Stop()
		wrong.ReplaceDisk(own)
		start(wrong, machinesAt(b...))
		s.awaitServing("of-b", b...)
		s.awaitServing("of-a", a...)
	})
}

func TestClustersStayApartAfterAWrongAddressBeforeInit(t *testing.T) {
	testcluster.Run(t, threeMachines, func(t *testing.T, c *testcluster.Cluster) {
		s, a, b := checker{t, c}, c.Hosts, c.NewCluster(testcluster.Options{Machines: 3, Stopped: true}).Hosts
		s.awaitServing("of-a", a...)
		start(b[0], machinesAt(b[0], b[1], a[2])).AwaitLog("has its own m1 at " + gossipOf(a[0]))
		b[1].Start()
		b[2].Start()
		s.awaitOutput(b[1], "", "init")
		s.awaitServing("of-b", b...)
		s.awaitServing("of-a", a...)
	})
}

// A client service has no disk, so only its seeds can tell it that the learner at a fixed address belongs to another
// cluster.
func TestClustersStayApartAfterAWrongPeerWhileTheSeedsAreSlow(t *testing.T) {
	testcluster.Run(t, oneMachine, func(t *testing.T, c *testcluster.Cluster) {
		s, a, b := checker{t, c}, start(c.Host("m1")), start(c.NewCluster(oneMachine).Host("m1"))
		s.awaitServing("of-a", a)
		s.awaitServing("of-b", b)
		client := c.AddHost("client1", paxos.ClientRole)
		c.SetLink(client, a, memnet.Link{Delay: 250 * time.Millisecond})
		start(client, "--peers=m1-learner="+b.Address(testcluster.Port(paxos.LearnerRole)))
		for began := time.Now(); time.Since(began) < 2*time.Second; c.Sleep(20 * time.Millisecond) {
			s.checkReads("of-a", client)
		}
		c.Heal()
		s.awaitServing("of-a", client)
	})
}

func TestClustersStayApartOnASwappedDirectory(t *testing.T) {
	withTwoClusters(t, func(s checker, a, b []*testcluster.Host) {
		// After this wrong setting, the directory has had the same two other seeds as the first cluster's m1.
		b[0].Stop()
		s.awaitServing("of-b", start(b[0], machinesAt(b[0], a[1], a[2])))
		stop(a[0], b[0])
		wrong, own := a[0], a[0].CopyDisk()
		for _, roles := range [][]paxos.RoleName{nil, {paxos.LearnerRole}} {
			wrong.ReplaceDisk(b[0].Disk, roles...)
			wrong.Start()
			// If only the learner's directory is wrong, the learner exits as soon as it hears from the acceptors.
			what := "the learner to refuse reads or end, and to name both clusters"
			s.Within(testcluster.SettleTime, what, func() error {
				r := wrong.Do(paxos.LearnerRole, "GET /kv/whose?consistency=stale", "")
				if r.Status == 0 && roles != nil && strings.Contains(wrong.Log(), "the acceptors to cluster") {
					return nil
				}
				return r.Want(http.StatusServiceUnavailable, "its seeds belong to cluster")
			})
			s.checkReads("of-a", wrong)
			wrong.Stop()
			wrong.ReplaceDisk(own, roles...)
		}
		wrong.Start()
		s.awaitServing("of-a", a...)
	})
}

func TestClustersStayApartOnASwappedDirectoryThatItsClusterReaches(t *testing.T) {
	withTwoClusters(t, func(s checker, a, b []*testcluster.Host) {
		stop(a[0], b[0], b[1])
		wrong, logged := a[0], len(a[0].Log())
		start(b[1], machinesAt(wrong, b[1], b[2]))
		wrong.ReplaceDisk(b[0].Disk)
		wrong.Start()
		s.Until("m2 reaches it", func() bool { return strings.Contains(wrong.Log()[logged:], "m2-acceptor joined") })
		if r := wrong.Paxosctl("put", "whose", "of-a", "--timeout", "2s"); r.Code == 0 || s.checkReads("of-a", wrong) {
			s.t.Errorf("a machine serves the other cluster: %+v", r)
		}
		s.awaitServing("of-b", b[1], b[2])
	})
}

func TestClustersStayApartAtAReusedAddress(t *testing.T) {
	withTwoClusters(t, func(s checker, a, b []*testcluster.Host) {
		stop(a[0], b[0])
		a[0].Disk, b[0].Disk = b[0].Disk, a[0].Disk
		moved := start(a[0], machinesAt(a[0], b[1], b[2]))
		s.awaitServing("of-b", moved, b[1], b[2])
		s.awaitServing("of-a", a[1], a[2])
		s.checkBackupCluster(a[1])
		s.awaitOutput(a[1], "stranger: m1 at "+gossipOf(moved), "explain")
		header := "Paxos-Cluster: " + readHealth(s.t, a[1]).Cluster.String()
		for _, path := range []string{"/kv/whose", "/watch?key=whose", "/snapshot", "/health"} {
			if r := moved.Do(paxos.LearnerRole, "GET "+path, "", header); r.Status != http.StatusConflict {
				s.t.Errorf("%s for another cluster: %v", path, r)
			}
		}

		// With the other cluster's settings, the directory must not lead the machine back to its own cluster.
		moved.Stop()
		swapped := start(b[0])
		swapped.AwaitLog("stranger m2 at " + gossipOf(b[1]))
		s.awaitServing("of-b", b[1], b[2])
		if s.checkReads("of-b", swapped) {
			s.t.Error("a machine serves with the other cluster's directory")
		}

		swapped.Stop()
		a[0].Disk, b[0].Disk = b[0].Disk, a[0].Disk
		start(a[0], machinesAt(a...))
		start(b[0], machinesAt(b...))
		s.awaitServing("of-a", a...)
		s.awaitServing("of-b", b...)
	})
}

func TestGrownClusterOutlivesItsFirstMachine(t *testing.T) {
	testcluster.Run(t, oneMachine, func(t *testing.T, c *testcluster.Cluster) {
		s, m1, m2, m3 := checker{t, c}, c.Host("m1"), c.AddHost("m2", ""), c.AddHost("m3", "")
		s.awaitServing("of-a", start(m1))
		m1.Stop()
		start(m1, "--join="+gossipOf(m2))
		c.Start()
		s.awaitOutput(m1, "", "member", "add", "m2", "m3")
		stop(m1, m3)
		s.awaitServing("of-a", m2, start(m3))

		// One intact peers.json is enough, and a damaged file does not prevent a start.
		stop(m2, m3)
		testutil.Must(t, m3.Disk.Put(m3.Dir(paxos.AcceptorRole)+"/peers.json", nil))
		s.awaitServing("of-a", start(m2), start(m3))
	})
}
