package service

import (
	"context"
	"maps"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// sharersEvery is how often a learner asks the others for their volumes.
const sharersEvery = 30 * time.Second

// countLearnersOnVolume keeps counting the other learners whose data is on this learner's volume (file system), until
// ctx ends. They have to share its space. A learner that stops answering stays counted.
func (n *storeNode) countLearnersOnVolume(ctx context.Context, server *routes.Server) {
	sharers := map[paxos.NodeID]bool{}
	for pause := volumeEvery; sleep.For(ctx, pause); pause = min(2*pause, sharersEvery) {
		own, members := n.stateMachine.volume.Load(), n.Configuration()
		if own == nil || *own == "" {
			continue
		}
		ids := members.ListedLearners()
		for i, h := range server.Healths(ctx, paxos.LearnerRole, ids) {
			if h != nil && h.Disk != nil {
				sharers[ids[i]] = h.Disk.Volume == *own
			}
		}
		maps.DeleteFunc(sharers, func(id paxos.NodeID, shares bool) bool {
			return !shares || id == n.Settings.ID || !members.ListsLearner(id)
		})
		n.stateMachine.learnersOnVolume.Store(int64(len(sharers)))
	}
}
