package backup

import (
	"errors"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// survivingNodes returns the acceptors a, b and c and the learners l and m, of which m has applied more. The arguments
// hold one letter per node: those in blank have lost their disks, and those in silent do not answer.
func survivingNodes(blank, silent string) (nodes []diagnose.NodeStatus) {
	disks := []paxos.StoreOf{{Acceptor: "a", Store: 'a'}, {Acceptor: "b", Store: 'b'}, {Acceptor: "c", Store: 'c'}}
	config := &paxos.Configuration{At: 1, Since: 1, Set: paxos.NewSet(disks, []paxos.NodeID{"l", "m"})}
	for _, letter := range "abclm" {
		h := &client.Health{Cluster: paxos.ClusterID{7}, Configuration: config}
		n := diagnose.NodeStatus{Target: diagnose.Target{ID: paxos.NodeID(letter), Role: paxos.AcceptorRole}, Health: h}
		h.State = map[string]any{"standing": paxos.Member, "store": paxos.StoreID(letter)}
		if letter >= 'l' {
			n.Role = paxos.LearnerRole
			h.State = map[string]any{"applied_watermark": paxos.Slot(letter), "caught_up": true}
		}
		if strings.ContainsRune(blank, letter) {
			n.Health = &client.Health{State: map[string]any{"standing": paxos.Blank}}
		}
		if strings.ContainsRune(silent, letter) {
			n.Health = nil
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// blank, silent and without each hold one letter per node; without is the flag --without. source is the learner whose
// state must be recovered, and doubt says whether the plan must warn that acknowledged writes may be missing.
func TestRecoveryIsPlannedOnlyAfterAQuorumIsLost(t *testing.T) {
	for _, c := range []struct {
		name, blank, silent, without string
		code                         int
		source                       paxos.NodeID
		doubt                        bool
	}{
		{"nothing is lost", "", "", "", exit.Conflict, "", false},
		{"one disk is lost", "a", "", "", exit.Conflict, "", false},
		{"two disks are lost", "ab", "", "", exit.OK, "m", false},
		{"a learner is silent", "ab", "m", "", exit.Unavailable, "", false},
		{"a learner is given up", "ab", "m", "m", exit.OK, "l", true},
		{"no learner answers", "ab", "lm", "", exit.Unavailable, "", false},
		{"an acceptor is silent", "a", "b", "", exit.Unavailable, "", false},
		{"an unknown node is given up", "ab", "", "x", exit.Usage, "", false},
	} {
		plan, err := planRecovery(survivingNodes(c.blank, c.silent), nil, nil, nodeIDs(strings.Split(c.without, "")))
		if exitCodeOf(err) != c.code || err == nil && (plan.Source != c.source || (plan.Doubt != "") != c.doubt) {
			t.Errorf("%s: NewRecovery = %+v, %v; want exit code %d, source %q, doubt %v",
				c.name, plan, err, c.code, c.source, c.doubt)
		}
	}
}

func nodeIDs(names []string) (list []paxos.NodeID) {
	for _, name := range names {
		list = append(list, paxos.NodeID(name))
	}
	return list
}

func exitCodeOf(err error) int {
	if e, ok := errors.AsType[*exit.Error](err); ok {
		return e.Code
	}
	if err != nil {
		return exit.Failure
	}
	return exit.OK
}
