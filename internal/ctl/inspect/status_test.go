//go:build full

package inspect

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// Each case gives how many of five acceptors and three learners answer, and the expected exit code.
func TestAuditNeedsEnoughNodes(t *testing.T) {
	for _, c := range []struct{ acceptors, learners, code int }{
		{5, 3, exit.OK}, {3, 2, exit.OK}, {2, 3, exit.Unavailable}, {5, 1, exit.Unavailable}, {0, 0, exit.Unavailable},
	} {
		var r AuditResult
		for i := range 8 {
			n := AuditNode{Target: diagnose.Target{Role: paxos.AcceptorRole}, Answered: i < c.acceptors}
			if i >= 5 {
				n.Role, n.Answered = paxos.LearnerRole, i-5 < c.learners
			}
			r.Nodes = append(r.Nodes, n)
		}
		if err := new(auditCmd).verdict(r); cli.ExitCode(err) != c.code {
			t.Errorf("verdict with %d acceptors and %d learners = %v, want exit code %d",
				c.acceptors, c.learners, err, c.code)
		}
	}
}

func TestStatusExplainsTheEffectOfMissingNodes(t *testing.T) {
	ok, waits := &client.Health{Status: "ok"}, &client.Health{Status: "waiting"}
	learner := func(id paxos.NodeID, h *client.Health) diagnose.NodeStatus {
		return diagnose.NodeStatus{Target: diagnose.Target{ID: id, Role: paxos.LearnerRole}, Health: h}
	}
	status := func(leader paxos.NodeID, nodes ...diagnose.NodeStatus) diagnose.Status {
		return diagnose.Status{Leader: leader, Nodes: nodes}
	}
	for _, x := range []struct {
		st         diagnose.Status
		want, hint string // substrings
	}{
		{status("proposer1", learner("learner1", nil), learner("learner2", ok)), "", ""},
		{status("proposer1", learner("learner1", nil), learner("learner2", nil)),
			"no learner is ready: nothing can be read", "start a learner"},
		{status("proposer1", learner("learner1", waits)), "no learner is ready",
			"what the learners wait for"},
		{status("", learner("learner1", ok)), "no proposer leads: nothing can be sent",
			"a quorum of acceptors"},
		{status("", learner("learner1", nil)),
			"no proposer leads: nothing can be sent; no learner is ready", "start a learner"},
	} {
		err := checkUsable(&cli.Env{}, x.st)
		if x.want == "" && err == nil {
			continue
		}
		if err == nil || cli.ExitCode(err) != exit.Unavailable {
			t.Errorf("checkUsable(%+v) = %v, want %q", x.st, err, x.want)
			continue
		}
		if sentence, hint := cli.Describe(err); !strings.Contains(sentence, x.want) || !strings.Contains(hint, x.hint) {
			t.Errorf("checkUsable(%+v) = %q with hint %q, want %q with hint %q", x.st, sentence, hint, x.want, x.hint)
		}
	}
}
