package diagnose

import (
	"cmp"
	"slices"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// versionNodes lists the nodes that run one version of the program.
type versionNodes struct {
	version string
	nodes   []paxos.NodeID
}

func (e *Explanation) groupByVersion() (list []versionNodes) {
	for _, nodes := range [][]Node{e.Proposers, e.Acceptors, e.Learners, e.Clients} {
		for _, x := range nodes {
			if x.Health == nil {
				continue
			}
			version := cmp.Or(x.Health.Version, "unknown")
			at := slices.IndexFunc(list, func(v versionNodes) bool { return v.version == version })
			if at < 0 {
				at, list = len(list), append(list, versionNodes{version: version})
			}
			list[at].nodes = append(list[at].nodes, x.ID)
		}
	}
	return list
}

func (e *Explanation) versionRows(row func(...any)) {
	list := e.groupByVersion()
	for _, v := range list {
		nodes := human.List(v.nodes)
		if len(list) == 1 {
			nodes = "all nodes that answer"
		}
		row("version: " + v.version + ", of " + nodes)
	}
}
