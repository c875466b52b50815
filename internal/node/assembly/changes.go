package assembly

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/internal/node/routes"
	"paxos/paxos"
)

const changeCheckInterval = 500 * time.Millisecond

// changeLog logs each change of the leader, and of a peer's reachability, once.
type changeLog struct {
	log    *logrus.Entry
	leader paxos.NodeID
	misses map[string]int // for each process that was ever reached, the checks since it was last reached
}

// logChanges logs the changes that this process sees, until ctx ends. In a machine, only the node that answers for the
// machine's health logs them.
func (r *instance) logChanges(ctx context.Context, server *routes.Server) error {
	if r.machine != nil && (routes.HostHealth{Host: r.machine}).ReportingNode().ID != r.settings.ID {
		return nil
	}
	changes, own := changeLog{log: r.Log, misses: map[string]int{}}, processOf(r.settings.ID)
	return every(ctx, changeCheckInterval, func() error {
		var reached []string
		for _, id := range r.hub.Streams() {
			if processOf(id) != own {
				reached = append(reached, processOf(id))
			}
		}
		if j := server.Judge(ctx); ctx.Err() == nil {
			changes.logPeerChanges(reached)
			changes.logLeaderChange(j)
		}
		return nil
	})
}

func processOf(id paxos.NodeID) string { return cmp.Or(id.Machine(), string(id)) }

func (c *changeLog) logLeaderChange(j routes.WriteStatus) {
	switch {
	case j.Leader == c.leader:
	case j.Leader == "":
		c.log.Warnf("%s is no longer known to lead: %s", c.leader, j.Obstacle)
	default:
		c.log.Infof("the leader is now %s", j.Leader)
	}
	c.leader = j.Leader
}

// missesUntilLost is how many checks in a row must miss a peer. Streams reopen, for example when a node learns its
// cluster.
const missesUntilLost = 2

func (c *changeLog) logPeerChanges(reached []string) {
	for peer := range c.misses {
		if slices.Contains(reached, peer) {
			continue
		}
		if c.misses[peer]++; c.misses[peer] == missesUntilLost {
			c.log.Warnf("%s is no longer reachable", peer)
		}
	}
	for _, peer := range reached {
		if c.misses[peer] >= missesUntilLost {
			c.log.Infof("%s is reachable again", peer)
		}
		c.misses[peer] = 0
	}
}
