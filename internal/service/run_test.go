package service_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestEachRoleStartsAndStopsWhenItsContextEnds(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		for _, n := range c.Hosts {
			if h := readHealth(t, start(n)); h.Role != n.Role || h.Status != "waiting" || h.Why == "" {
				t.Errorf("/health says %+v", h)
			}
			c.Sleep(5100 * time.Millisecond) // a node that waits to be initialised is ready after 5 s
			testutil.Must(t, n.Ready(), n.Do(n.Role, "GET /metrics", "").Want(http.StatusOK, `node="`+n.Name+`"`))
			n.Stop()
			lines := slices.Collect(strings.Lines(n.Log()))
			if !strings.Contains(lines[len(lines)-1], local.CleanStopMessage) {
				t.Errorf("the last line is %s", lines[len(lines)-1])
			}
			n.AwaitLog("listens on " + n.Address(testcluster.Port(n.Role)))
			n.AwaitLog("stopping")
		}
	})
}

// wantSuccessor ends the leader, and checks that another proposer leads long before its election timeout.
func wantSuccessor(t *testing.T, c *testcluster.Cluster, end func(*testcluster.Host)) *testcluster.Host {
	const timeout = "--election-timeout=5s"
	startInitialisedAcceptor(t, c, timeout)
	first := start(c.Host("proposer1"), timeout)
	c.Leader()
	second := start(c.AddHost("proposer2", paxos.ProposerRole), timeout)
	c.Until("the proposers know each other and their cluster", func() bool {
		return strings.Contains(first.Do(first.Role, "GET /gossip/nodes", "").Body, "proposer2") &&
			readHealth(t, second).Status == "ok"
	})
	if leaderAt(t, second).Leading {
		t.Fatal("two proposers lead")
	}
	began := time.Now()
	end(first)
	c.Leader()
	if took := time.Since(began); took > time.Second {
		t.Errorf("proposer2 leads after %v", took)
	}
	return second
}

func TestStoppingLeaderHandsOver(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		p := wantSuccessor(t, c, (*testcluster.Host).Stop)
		testutil.Must(t, p.Do(p.Role, "GET /view-logs?kind=handover", "").Want(http.StatusOK, `"kind":"handover"`))
	})
}

// The acceptor finds the leader's port closed.
func TestKilledLeaderIsReplacedBeforeTheElectionTimeout(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		wantSuccessor(t, c, (*testcluster.Host).Kill)
	})
}

func TestAcceptorWithADamagedDiskRunsButDoesNotVote(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		a := startInitialisedAcceptor(t, c)
		a.Stop()
		segment := a.Dir(a.Role) + "/0000000000000001.wal"
		flipBit(t, a, segment, func(int) int { return 20 })
		start(a)
		c.Await("the acceptor", func() error { return a.Do(a.Role, "GET /livez", "").Err() })
		h := readHealth(t, a)
		if h.Status != "mute" || !strings.Contains(h.Why, segment+" is damaged at byte 0") || h.Starts != 2 {
			t.Errorf("/health says %+v", h)
		}
		path, body := markedRequest(3)
		testutil.Must(t, a.Do(a.Role, "GET /readyz", "").Want(http.StatusServiceUnavailable, ""),
			a.Do(a.Role, "POST "+path, body).Want(http.StatusConflict, `"reason":"not-member"`))
	})
}

func TestCommandsThatNoLearnerCouldReadAreNotAdmitted(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		a := startInitialisedAcceptor(t, c)
		p := start(c.Host("proposer1"), "--join=", "--peers=acceptor1="+a.Address(testcluster.Port(a.Role)))
		c.Until("it leads", func() bool { return leaderAt(t, p).Leading })
		const unknown = `{"commands":[{"session":"0000000000000001","sequence":"1","body":"CQE="}]}`
		testutil.Must(t, p.Do(p.Role, "POST /propose", unknown).Want(http.StatusBadRequest, "unknown command"))
		if l := leaderAt(t, p); l.Chosen != 1 {
			t.Errorf("the chosen watermark is %d", l.Chosen)
		}
		testutil.Must(t, p.Do(p.Role, "POST /propose", `{"value":"x"}`).Err())
	})
}
