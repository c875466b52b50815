package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// stranger is a process of another cluster that this cluster's nodes have seen in gossip.
type stranger struct {
	Name    paxos.NodeID    `json:"name"`
	Cluster paxos.ClusterID `json:"cluster"`
	Gossip  string          `json:"gossip"`
	// CalledBy lists the nodes or machines that have the stranger's address as a gossip seed, and so try to join there.
	CalledBy []paxos.NodeID `json:"called_by,omitempty"`
}

// findStrangers merges the strangers that the nodes report.
func findStrangers(st Status) (all []stranger) {
	for _, n := range st.Nodes {
		if n.Health == nil {
			continue
		}
		for _, s := range n.Health.Strangers {
			at := slices.IndexFunc(all, func(o stranger) bool { return o.Gossip == s.Gossip && o.Cluster == s.Cluster })
			if at < 0 {
				at, all = len(all), append(all, stranger{Name: s.Name, Cluster: s.Cluster, Gossip: s.Gossip})
			}
			if s.Seed {
				caller := cmp.Or(paxos.NodeID(n.ID.Machine()), n.ID)
				all[at].CalledBy = paxos.Union(all[at].CalledBy, []paxos.NodeID{caller})
			}
		}
	}
	slices.SortFunc(all, func(a, b stranger) int {
		return cmp.Or(cmp.Compare(a.Cluster.String(), b.Cluster.String()), cmp.Compare(a.Gossip, b.Gossip))
	})
	return all
}

// strangerRows names each stranger, and says which cluster has the wrong address in its settings.
func (e *Explanation) strangerRows(row func(...any)) {
	called := false
	for _, s := range e.Strangers {
		text := fmt.Sprintf("stranger: %s at %s belongs to cluster %s, and is ignored", human.Cell(string(s.Name)),
			human.Cell(s.Gossip), s.Cluster)
		if len(s.CalledBy) > 0 {
			called = true
			text += fmt.Sprintf("; %s %s a member at that address: check --machines, --join and --data on both sides",
				human.List(s.CalledBy), human.Plural(len(s.CalledBy), "expects", "expect"))
		}
		row(text)
	}
	if len(e.Strangers) > 0 && !called {
		row("stranger: one of them expects a member at an address of this cluster: paxosctl explain there names it")
	}
}
