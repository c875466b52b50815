//go:build full

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
)

// A value that is sent through one client service appears in /read of both, and in /get-values of both learners.
func TestAValueIsReadEverywhere(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		outcome, sent, problem := c.Send("client1", "teste123", harness.SendTimeout)
		if outcome != history.Acknowledged || sent.Slot == 0 {
			t.Fatalf("send: %v %+v %+v", outcome, sent, problem)
		}
		for _, node := range []paxos.NodeID{"learner1", "learner2", "client1", "client2"} {
			path := "/get-values"
			if node == "client1" || node == "client2" {
				path = "/read"
			}
			c.Within(time.Second, "the value is read at "+string(node), func() bool {
				var page client.Page
				return c.Get(node, path, &page) && len(page.Values) == 1 &&
					page.Values[0] == client.Value{Slot: sent.Slot, Position: sent.Position, Value: "teste123"}
			})
		}
		var page client.Page
		if !c.Get("client2", fmt.Sprintf("/read?slot=%d", sent.Slot), &page) || len(page.Values) != 1 ||
			page.Consistency != "stale" {
			t.Errorf("/read?slot: %+v", page)
		}
	})
}

// With one acceptor killed, sends succeed. With two killed, they are refused in time. After the restarts, no value is
// missing.
func TestAcceptorsKilled(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		sendN := func(n int) {
			for range n {
				if outcome, problem := c.SendNext(h, "client1", harness.SendTimeout); outcome != history.Acknowledged {
					t.Errorf("send: %v %+v", outcome, problem)
				}
			}
		}
		sendN(20)
		c.kill("acceptor1")
		sendN(20) // none may fail
		inFlight := c.sendUntilUnknown(h, func() { c.kill("acceptor2") })
		c.Within(2*time.Second, "the leader has noticed", func() bool {
			var l client.Leader
			return c.Get("proposer1", "/leader", &l) && !l.Leading && l.Answering == 1 && l.Leader == ""
		})
		problem := c.wantRefusedInTime(h, "urn:paxos:not-applied")
		if problem == nil || problem.Answering == nil || problem.Needed == nil || *problem.Answering != 1 ||
			*problem.Needed != 2 {
			t.Errorf("the refusal does not say how many acceptors answer and how many are needed: %+v", problem)
		}
		var page client.Page
		if !c.Get("client2", "/read", &page) || len(page.Values) < 40 {
			t.Errorf("stale reads do not answer: %+v", page)
		}
		c.CheckAlive("acceptor1", "acceptor2")
		c.start("acceptor1", "acceptor2")
		c.Within(5*time.Second, "sends succeed after the restart", func() bool { return c.SendOne(h, "client2") })
		c.resolveUnknownSend(inFlight)
		sendN(5)
		c.CheckSends(h)
	})
}

// sendUntilUnknown sends values in turn until one is not acknowledged. That send was in flight when breakQuorum ran, so
// its outcome must be reported as unknown.
func (c *driver) sendUntilUnknown(h *history.History, breakQuorum func()) *client.Problem {
	c.t.Helper()
	done := make(chan *client.Problem)
	began := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ; i++ {
			if i == 3 {
				close(began)
			}
			if outcome, problem := c.SendNext(h, "client1", harness.SendTimeout); outcome != history.Acknowledged {
				done <- problem
				return
			}
		}
	}()
	<-began
	breakQuorum()
	lost := time.Now()
	problem := <-done
	c.t.Logf("the send in flight when the quorum was lost failed after %v (bound 2s): %+v",
		time.Since(lost).Round(time.Millisecond), problem)
	if problem == nil || problem.Status != http.StatusGatewayTimeout || time.Since(lost) > 2*time.Second {
		c.t.Fatalf("the send returned %+v, want status 504 (outcome unknown) within 2s", problem)
	}
	return problem
}

// wantRefusedInTime sends one value without a quorum. The send must fail within two seconds, with a problem of the
// given type unless kind is "".
func (c *driver) wantRefusedInTime(h *history.History, kind string) *client.Problem {
	c.t.Helper()
	began := time.Now()
	outcome, problem := c.SendNext(h, "client1", harness.SendTimeout)
	took := time.Since(began)
	if outcome == history.Acknowledged || problem == nil {
		c.t.Errorf("without a quorum: %v %+v", outcome, problem)
		return nil
	}
	c.t.Logf("without a quorum: status %d after %v (bound 2s): %s", problem.Status, took.Round(time.Millisecond),
		problem.Detail)
	if took > 2*time.Second || kind != "" && problem.Type != kind {
		c.t.Errorf("the send failed after %v with %+v, want %q within 2s", took, problem, kind)
	}
	return problem
}

// resolveUnknownSend looks up the outcome of an unknown send, and burns it if no learner has seen it. Afterwards the
// send is applied once, or never will be.
func (c *driver) resolveUnknownSend(problem *client.Problem) {
	c.t.Helper()
	var o client.Outcome
	if !c.Get("client1", problem.Outcome, &o) {
		c.t.Fatalf("GET %s failed", problem.Outcome)
	}
	first := o.Status
	request, err := http.NewRequest(http.MethodDelete, c.At("client1", problem.Outcome), nil)
	c.must(err)
	response, err := c.HTTP.Do(request)
	c.must(err)
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	c.must(err)
	c.must(json.Unmarshal(b, &o))
	c.t.Logf("the unknown send was %s; after DELETE: %s", first, o.Status)
	if o.Status != "applied" && o.Status != "burnt" {
		c.t.Errorf("after DELETE: %s", b)
	}
	if first == "applied" && o.Status != "applied" {
		c.t.Errorf("it was applied, and DELETE says %s", o.Status)
	}
}

func TestAllAcceptorsStoppedAndStarted(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		load := c.StartSenders(h, 4)
		c.Within(5*time.Second, "200 values are in", func() bool { return h.Count(history.Acknowledged) >= 200 })
		c.kill(c.IDs(paxos.AcceptorRole)...)
		load.Stop()
		c.CheckAlive(c.IDs(paxos.AcceptorRole)...)
		c.start(c.IDs(paxos.AcceptorRole)...)
		c.wantRecovery(h)
	})
}

func TestAllTenKilledUnderLoad(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		load := c.StartSenders(h, 8)
		c.Within(5*time.Second, "500 values are in", func() bool { return h.Count(history.Acknowledged) >= 500 })
		c.kill()
		load.Stop()
		c.start()
		c.wantRecovery(h)
	})
}

// wantRecovery waits for the first successful send without operator action, and checks the history.
func (c *driver) wantRecovery(h *history.History) {
	c.t.Helper()
	c.Within(5*time.Second, "sends succeed after the restart", func() bool { return c.SendOne(h, "client1") })
	c.CheckSends(h)
}

// A new disk does not vote in place of a lost disk until a configuration in the log admits it. A second init changes
// nothing.
func TestALostDiskNeverVotes(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		var before client.Health
		if !c.Get("acceptor2", "/health", &before) {
			t.Fatal("acceptor2 has no /health")
		}
		for _, id := range c.IDs(paxos.AcceptorRole) {
			c.wantInitRefused(id, before.Cluster)
		}
		c.loseDisks("acceptor1")
		var h client.Health
		c.Within(2*time.Second, "acceptor1 knows that its disk is lost", func() bool {
			return c.Get("acceptor1", "/health", &h) && h.Status == "waiting" && h.Cluster == before.Cluster
		})
		t.Logf("acceptor1: %s", h.Why)
		c.kill("acceptor3")
		if outcome, _,
			problem := c.Send("client1", "with a lost disk", harness.SendTimeout); outcome == history.Acknowledged {
			t.Errorf("a lost disk voted: %+v", problem)
		}
		c.wantInitRefused("acceptor1", before.Cluster)
	})
}

func (c *driver) wantInitRefused(id paxos.NodeID, cluster paxos.ClusterID) {
	c.t.Helper()
	status, b, err := c.Post(id, "/init", struct{}{})
	c.must(err)
	var m struct{ Progress, Current string }
	if err := json.Unmarshal(b, &m); err != nil || m.Progress != "already" || m.Current != cluster.String() {
		c.t.Errorf("a second init at %s: %d %s", id, status, b)
	}
}
