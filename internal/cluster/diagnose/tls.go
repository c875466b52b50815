package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// suggestTLS names each difference between the nodes' --tls-require, and between that flag and what they enforce.
func (e *Explanation) suggestTLS() {
	var nodes []NodeStatus
	for _, n := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		nodes = append(nodes, n.NodeStatus)
	}
	if remedy := OpenNodes(nodes); remedy != "" {
		e.addRemedy("", remedy)
	}
	if difference := TLSDifference(nodes); difference != "" {
		e.addRemedy("", difference+": start all nodes with the same value")
	} else if i := slices.IndexFunc(nodes, NodeStatus.EnforcesMoreTLS); i >= 0 {
		e.addRemedy("",
			fmt.Sprintf("the nodes have --tls-require %s, but the cluster still requires %s: start them with "+
				"that value, or run paxosctl lower-tls", nodes[i].Health.TLSRequire, nodes[i].Health.TLSEnforced))
	}
}

// EnforcesMoreTLS reports whether the node enforces more than its own --tls-require.
func (n NodeStatus) EnforcesMoreTLS() bool {
	return n.Health != nil && n.Health.TLSEnforced != n.Health.TLSRequire
}

// TLSDifference says which processes have which --tls-require. It returns "" if all that answer have the same.
func TLSDifference(list []NodeStatus) string {
	groups := map[string][]paxos.NodeID{}
	for _, n := range list {
		if n.Health == nil {
			continue
		}
		value := n.Health.TLSRequire
		if n.Health.CertificateEnds.IsZero() {
			value = "no TLS"
		}
		if process := cmp.Or(paxos.NodeID(n.ID.Machine()), n.ID); !slices.Contains(groups[value], process) {
			groups[value] = append(groups[value], process)
		}
	}
	if len(groups) < 2 {
		return ""
	}
	var parts []string
	for _, value := range slices.Sorted(maps.Keys(groups)) {
		parts = append(parts, value+" at "+human.List(groups[value]))
	}
	return "--tls-require differs: " + strings.Join(parts, "; ")
}
