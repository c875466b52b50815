package service_test

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/service"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

var oneMachine = testcluster.Options{Machines: 1, Stopped: true}

func TestMachineAloneInitialisesItselfAndKeepsItsData(t *testing.T) {
	testcluster.Run(t, oneMachine, func(t *testing.T, c *testcluster.Cluster) {
		m := start(c.Host("m1"), "--log-format=json")
		appendValue(c, "teste123")
		c.Within(testcluster.SettleTime, "the machine to be ready", m.Ready)
		for _, probe := range []string{"GET /machine/readyz", "GET /machine/livez"} {
			testutil.Must(t, m.Do(paxos.ClientRole, probe, "").Want(http.StatusOK, "ok"))
		}
		metrics := m.Do(paxos.ClientRole, "GET /machine/metrics", "").Body
		for line, want := range map[string]int{"\ngo_goroutines ": 1, "\npaxos_loop_turns_total{": 4} {
			if got := strings.Count(metrics, line); got != want {
				t.Errorf("/machine/metrics has %q %d times, want %d", line, got, want)
			}
		}
		m.Stop()
		var stopped []string
		for line := range strings.Lines(m.Log()) {
			if _, node, found := strings.Cut(line, `"msg":"stopping","node":"`); found {
				stopped = append(stopped, node[:strings.Index(node, `"`)])
			}
		}
		if got := strings.Join(stopped, " "); got != "m1-proposer m1-client m1-learner m1-acceptor" {
			t.Errorf("the nodes stopped in the order %s", got)
		}
		m.AwaitLog("survives no lost disk")
		m.Start()
		c.Within(testcluster.SettleTime, "the value", func() error {
			return m.Do(paxos.ClientRole, "GET /read", "").Want(http.StatusOK, "teste123")
		})
		m.Stop()

		start(m, "--data="+m.Dir(paxos.AcceptorRole))
		if err := wantExit(t, m, "single node (m1-acceptor)"); !errors.Is(err, service.ErrUsage) {
			t.Errorf("in the directory of an acceptor: %v", err)
		}
	})
}

func TestMachineAloneRefusesToGrow(t *testing.T) {
	testcluster.Run(t, oneMachine, func(t *testing.T, c *testcluster.Cluster) {
		m := start(c.Host("m1"))
		const change = `{"acceptors":["m1-acceptor"],"learners":["m1-learner","m2-learner"]}`
		c.Within(testcluster.SettleTime, "a refusal with the way out", func() error {
			return cmp.Or(m.Ready(),
				m.Do(paxos.LearnerRole, "POST /members", change).Want(http.StatusConflict, "start m1 with --join"))
		})
	})
}
