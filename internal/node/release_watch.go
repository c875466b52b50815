package node

import (
	"fmt"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// ReleaseGrace is how long a ReleaseWatch observes before it decides. A learner of an earlier release raises a new
// cluster step by step, reports its version up to a second late, and may be too busy to answer.
const ReleaseGrace = 5 * time.Second

// LearnerReport is what a node knows of another learner at one moment.
type LearnerReport struct {
	ID        paxos.NodeID
	Health    *api.Health // nil if the learner has not answered
	HasStream bool        // a stream proves that the learner runs and can read paxos.OldestVersion
}

// ReleaseWatch finds out whether an earlier release keeps the cluster below paxos.OldestVersion. It may do so on
// purpose, so that its operator can go back. A node of this release then neither raises the cluster nor runs in it.
// The zero value is ready to use.
type ReleaseWatch struct {
	lastSeenOld time.Time // when an earlier release was last seen; at first, the time of the first reports

	oldLearner paxos.NodeID // a learner of an earlier release that has caught up, or ""
	version    paxos.Number // the cluster version that oldLearner reports
	since      time.Time    // when oldLearner first reported that version
}

// Judge takes the latest reports on all other learners. It returns true if no earlier release holds the cluster back,
// false if it needs further reports, and an error if the node must exit.
//
// The node must exit if a learner of an earlier release has caught up, and the cluster's version has then stayed too
// low, without rising, for ReleaseGrace. A learner that does not answer is awaited for at most ReleaseGrace, and only
// if it has a stream or was that old learner.
func (w *ReleaseWatch) Judge(reports []LearnerReport, now time.Time) (isClear bool, _ error) {
	if w.lastSeenOld.IsZero() {
		w.lastSeenOld = now
	}
	isClear = true
	for _, r := range reports {
		if r.Health == nil {
			isAwaited := (r.HasStream || r.ID == w.oldLearner) && now.Sub(w.lastSeenOld) < ReleaseGrace
			isClear = isClear && !isAwaited
			continue
		}
		v := r.Health.ClusterVersion
		if v == nil || v.Oldest >= paxos.OldestVersion || v.Version >= paxos.OldestVersion {
			continue
		}
		// A learner that has not caught up may be replaying the first slots of a newer cluster. If it also has no
		// stream, it runs a release that this release refuses, and counts as absent.
		state, _ := api.DecodeRoleState(r.Health.State) // a state that cannot be read has not caught up
		if !state.CaughtUp && !r.HasStream {
			continue
		}
		if isClear, w.lastSeenOld = false, now; !state.CaughtUp {
			continue
		}
		if w.oldLearner == "" || v.Version > w.version {
			w.oldLearner, w.version, w.since = r.ID, v.Version, now
		} else if now.Sub(w.since) >= ReleaseGrace {
			return false, fmt.Errorf("the cluster has version %d, and %s runs an earlier release; this release "+
				"joins only from version %d on. Start the earlier release here again. If that is release %[3]d, "+
				"run paxosctl version --raise, and repeat the upgrade; from an older one, stop all nodes, "+
				"replace them all, and start them", w.version, r.ID, paxos.OldestVersion)
		}
	}
	return isClear, nil
}
