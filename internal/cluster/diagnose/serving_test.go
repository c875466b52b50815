package diagnose

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// statusWithTwoClientServices returns a cluster in which proposer1 leads with a quorum. client1 reaches it, but client2
// is cut off. acceptor1 votes, but reports that its machine cannot serve.
func statusWithTwoClientServices() Status {
	node := func(id paxos.NodeID, role paxos.RoleName, h client.Health) NodeStatus {
		h.Node, h.Role, h.Cluster = id, role, paxos.ClusterID{1}
		return NodeStatus{Target: Target{ID: id, Role: role, Address: string(id) + ":1"}, Health: &h}
	}
	leads := map[string]any{"leading": true, "acceptors_answering": 1, "acceptors_needed": 1,
		"acceptors": []client.Seen{{Node: "acceptor1", Answering: true}}}
	return Status{Leader: "proposer1", Nodes: []NodeStatus{
		node("proposer1", paxos.ProposerRole, client.Health{Status: "ok", State: leads}),
		node("acceptor1", paxos.AcceptorRole, client.Health{Status: "unavailable", Serving: new(false), Why: "cut"}),
		node("learner1", paxos.LearnerRole, client.Health{Status: "ok"}),
		node("client1", paxos.ClientRole, client.Health{Status: "ok", Serving: new(true), Leader: "proposer1"}),
		node("client2", paxos.ClientRole, client.Health{Status: "unavailable", Serving: new(false), Why: "cut"}),
	}}
}

func TestExplainTrustsTheReportsOfClientServices(t *testing.T) {
	hideLeader := func(st *Status) { st.Leader, st.Nodes[0].Health = "", nil }
	for name, c := range map[string]struct {
		change   func(*Status)
		platform Platform
		want     string
	}{
		"any service":               {want: "yes, through proposer1 (ballot none); but writes fail at client2: cut"},
		"both services":             {platform: Platform{Endpoints: []string{"client1:1", "client2:1"}}, want: "yes"},
		"a load balancer's address": {platform: Platform{Endpoints: []string{"other-client2:1"}}, want: "yes"},
		"the service that is cut off": {platform: Platform{Endpoints: []string{"https://client2:1"}},
			want: "NO: proposer1 leads, but writes fail at client2: cut"},
		"the other service is silent": {change: func(st *Status) { st.Nodes[3].Health = nil }, want: "NO"},
		"only the client service reaches the leader": {change: hideLeader,
			want: "yes, through proposer1, which does not answer from here"},
		"the leader was just killed": {change: hideLeader,
			platform: Platform{State: func(paxos.NodeID) string { return "stopped" }}, want: "NO: no proposer answers"},
	} {
		st := statusWithTwoClientServices()
		if c.change != nil {
			c.change(&st)
		}
		e := Explain(st, c.platform)
		if !strings.HasPrefix(e.Writes.Sentence, c.want) || e.Writes.Possible != strings.HasPrefix(c.want, "yes") {
			t.Errorf("%s: got %+v, want %q", name, e.Writes, c.want)
		}
		if e.Quorum.Voting != 1 {
			t.Errorf("%s: the acceptor of an unavailable machine is not counted", name)
		}
	}
}
