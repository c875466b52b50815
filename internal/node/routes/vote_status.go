package routes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/acceptor"
	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// An acceptor cannot tell from its own disk that the other nodes ignore its votes: the disk may be an older copy, or
// belong to another cluster. So it asks the learners and proposers, and is not ready while any of them refuses it.
const (
	askTimeout = time.Second // for the nodes of one role to answer
	// The acceptor polls fast while it is unconfirmed or refused, and otherwise as Role.AwaitPoll says.
	fastPollInterval = 250 * time.Millisecond
)

// voteStatus says whether the other nodes count the votes of an acceptor's disk. They do not count those of a clone, a
// disk that was copied or rolled back to an older state.
type voteStatus struct {
	// confirmed is true if a learner has seen this process, or if the disk became a member during this run.
	confirmed bool
	refusal   string // why the votes do not count, and the remedy; "" if they do
	// isReplaceable is true if the disk is a clone, and a quorum answers a learner without it.
	isReplaceable bool
	// isComplete is true if all learners and proposers that gossip lists have answered.
	isComplete bool
}

// proposerHealth is the part of a proposer's /health that describes the acceptors.
type proposerHealth struct {
	Cluster paxos.ClusterID `json:"cluster"`
	State   api.RoleState   `json:"state"`
}

// trackVoteStatus keeps an acceptor's s.voteStatus up to date until ctx ends. A clone can never vote again. So, like an
// acceptor with a damaged disk, it restarts blank once the cluster has run without it for --heal-after.
func (s *Server) trackVoteStatus(ctx context.Context) {
	for neededAt := time.Now(); ctx.Err() == nil; {
		var own acceptor.Status
		if s.Loop.Inspect(ctx, func() { own = s.role.Acceptor.Status() }) != nil {
			return
		}
		now := voteStatus{confirmed: true}
		if own.Standing == paxos.Member {
			now = s.askVoteStatus(ctx, &own)
		}
		before := s.voteStatus.Load()
		now.confirmed = now.confirmed || before.confirmed
		if s.voteStatus.Store(&now); now.refusal != before.refusal && now.refusal != "" {
			s.Log.Warnf("this acceptor's votes do not count: %s", now.refusal)
		}
		if !now.isReplaceable {
			neededAt = time.Now()
		} else if after := s.Settings.HealAfter; after > 0 && time.Since(neededAt) >= after {
			s.role.BeginBlank("its disk was rolled back or copied, and the cluster has run without it for --heal-after")
		}
		if now.refusal != "" || !now.confirmed && time.Since(s.Started) < clusterTimeout {
			sleep.For(ctx, fastPollInterval)
		} else {
			s.role.AwaitPoll(ctx, now.confirmed && now.isComplete)
		}
	}
}

// askVoteStatus asks the learners and the proposers whether they count this acceptor's votes. It asks the learners
// first, because GET /members makes them survey the acceptors, so that they hear from this process.
func (s *Server) askVoteStatus(ctx context.Context, own *acceptor.Status) voteStatus {
	known := s.links.Gossip.Of
	limited, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	learners := getFromAll[api.Membership](limited, s.links.Hub, paxos.LearnerRole, known(paxos.LearnerRole),
		"/members")
	limited, cancel = context.WithTimeout(ctx, askTimeout)
	defer cancel()
	proposers := getFromAll[proposerHealth](limited, s.links.Hub, paxos.ProposerRole, known(paxos.ProposerRole),
		"/health")
	s.rememberLives(own.Cluster, learners)
	status := deriveVoteStatus(s.Settings.ID, own, learners, proposers)
	if len(learners)+len(proposers) == 0 {
		status.refusal = strangersRefusal(own.Cluster, s.strangers())
	} else {
		status.isComplete = !slices.Contains(learners, nil) && !slices.Contains(proposers, nil)
	}
	return status
}

// rememberLives stores the paxos.Life of each disk, its counts of starts and records, as the learners have seen it.
// That includes disks that the learners refuse, because a clone may look consistent again after a later start.
func (s *Server) rememberLives(own paxos.ClusterID, learners []*api.Membership) {
	for _, m := range learners {
		if m == nil || m.Cluster != own || m.Configuration == nil || s.links.Hub.Memory == nil {
			continue
		}
		for _, d := range m.Disks {
			if m.Configuration.Lists(d.StoreOf) {
				s.links.Hub.Memory.Remember(paxos.Remembered{Disk: d.StoreOf, Life: d.Life})
			}
		}
	}
}

// hearsQuorum reports whether enough disks answer a learner as members to elect a leader. Lead is that quorum's size.
func hearsQuorum(m *api.Membership) bool {
	c := m.Configuration
	return c != nil && c.Complete() && c.Lead() <= c.Count(func(disk paxos.StoreOf) bool {
		return slices.ContainsFunc(m.Disks, func(d api.SeenDisk) bool {
			return d.StoreOf == disk && d.Standing == paxos.Member
		})
	})
}

// strangersRefusal is for an acceptor that finds no learner or proposer. A stranger is a node of another cluster. If
// one of the nodes that the acceptor tries to join (a seed) is a stranger, strangersRefusal returns the reason why the
// votes do not count, and otherwise "".
func strangersRefusal(own paxos.ClusterID, strangers []api.Stranger) string {
	at := slices.IndexFunc(strangers, func(s api.Stranger) bool { return s.Seed })
	if at < 0 {
		return ""
	}
	return fmt.Sprintf("this disk is a member of cluster %s, but only nodes of cluster %s answer, such as %s at %s; "+
		"check --join, or start it with its own disk or with a new data directory, and keep this disk", own,
		strangers[at].Cluster, strangers[at].Name, strangers[at].Gossip)
}

// deriveVoteStatus derives a voteStatus from the answers of the learners and proposers. A silent node's answer is nil.
func deriveVoteStatus(id paxos.NodeID, own *acceptor.Status, learners []*api.Membership,
	proposers []*proposerHealth) (status voteStatus) {
	var clusters []paxos.ClusterID
	cloneReason := ""
	for _, m := range learners {
		if m == nil {
			continue
		}
		if clusters = append(clusters, m.Cluster); m.Cluster != own.Cluster {
			continue
		}
		// A learner whose configuration is not yet in the log sends no surveys, so do not wait for it to hear this
		// disk.
		status.confirmed = status.confirmed || m.Configuration != nil && m.Configuration.At == 0
		for _, d := range m.Disks {
			if d.Acceptor == id && d.Store == own.Store {
				if status.confirmed = true; d.Standing == paxos.Mute {
					cloneReason, status.isReplaceable = d.Why, status.isReplaceable || hearsQuorum(m)
				}
			}
		}
	}
	for _, p := range proposers {
		if p == nil || p.Cluster.IsZero() {
			continue
		}
		clusters = append(clusters, p.Cluster)
		for _, seen := range p.State.Acceptors {
			if p.Cluster == own.Cluster && seen.Node == id && seen.Cloned != "" {
				cloneReason = seen.Cloned
			}
		}
	}
	switch {
	case cloneReason != "":
		status.refusal = fmt.Sprintf("its disk was rolled back or copied (%s); start it with a new data directory, "+
			"and keep the old one until the other nodes have admitted the new one", cloneReason)
	case len(clusters) > 0 && !slices.Contains(clusters, own.Cluster):
		status.refusal = fmt.Sprintf("this disk is a member of cluster %s, but the learners and proposers belong to "+
			"cluster %s; start it with its own disk or with a new data directory, and keep this disk", own.Cluster,
			clusters[0])
	}
	return status
}
