package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/client/api"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// callerRows prints the callers that use the most of each resource that is running short at a node (Health.Crowded),
// and warns of reads that are too large for a node's memory. A machine's client service reports for its learner too, so
// that learner is skipped.
func (e Explanation) callerRows(row func(...any)) {
	reported := map[paxos.NodeID]bool{}
	for _, n := range slices.Concat(e.Clients, e.Learners) {
		if n.Health == nil || reported[n.ID] {
			continue
		}
		reported[n.ID.Neighbour(paxos.LearnerRole)] = true
		if r := n.Health.RefusedReads; r != nil {
			row(fmt.Sprintf("warning: %s has refused %s whose answer can never fit into memory, the last of %q at %s "+
				"UTC; its log names the keys: give the nodes more memory, or let that program read with a limit", n.ID,
				human.Count(r.Count, "read"), r.Caller, r.Last.UTC().Format(time.TimeOnly)))
		}
		for _, share := range n.Health.Crowded {
			var callers []string
			for _, c := range share.Heaviest {
				callers = append(callers, fmt.Sprintf("%q (%d %%)", c.Name, c.Percent))
			}
			row(fmt.Sprintf("heaviest callers at %s, by %s (%d waiting): %s", n.ID, share.Name, share.Waiting,
				strings.Join(callers, ", ")))
			if share.Full {
				limit := "memory"
				if share.Name == "files" {
					limit = "ulimit -n"
				}
				row(fmt.Sprintf("warning: %s is out of room for new connections, and refuses their reads and writes: "+
					"make the heaviest caller close some, or raise the node's %s", n.ID, limit))
			}
		}
	}
}

// lacksConnections reports whether a client service has no room for new connections. callerRows warns of that.
func (e Explanation) lacksConnections() bool {
	return slices.ContainsFunc(e.Clients, func(n Node) bool {
		return n.Health != nil && slices.ContainsFunc(n.Health.Crowded, func(s api.Share) bool { return s.Full })
	})
}
