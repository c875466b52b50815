package session

import (
	"fmt"

	"paxos/paxos"
)

// Problem says why a client service cannot get commands applied.
type Problem string

const (
	NoCluster  Problem = "no-cluster"  // no quorum of acceptors has named the cluster yet
	NoProposer Problem = "no-proposer" // no proposer answers
	NoQuorum   Problem = "no-quorum"   // too few acceptors answer
	NoLeader   Problem = "no-leader"   // enough acceptors answer, but no leader is in reach
	NoLearner  Problem = "no-learner"  // no learner reports, or none applies what is chosen
	OldVersion Problem = "old-version" // the cluster is still below paxos.OldestVersion
)

// Contact says whether a command would be applied now. The session keeps it up to date even while idle.
type Contact struct {
	// Problem is "" if the session has recently heard from a leader that has a quorum, and from a learner.
	Problem Problem `json:"problem,omitempty"`
	// Leader is the reachable leader, or "". Via is the proposer that forwards commands to it, or "" if none is needed.
	Leader paxos.NodeID `json:"leader,omitempty"`
	Via    paxos.NodeID `json:"via,omitempty"`
	// Answering and Needed count acceptors. They explain NoCluster and NoQuorum.
	Answering int `json:"acceptors_answering,omitempty"`
	Needed    int `json:"acceptors_needed,omitempty"`
	// Full means that the leader admits only commands that free space.
	Full bool `json:"full,omitempty"`
}

// OK reports whether there is no problem.
func (c Contact) OK() bool { return c.Problem == "" }

// Why describes the problem, or returns "".
func (c Contact) Why() string {
	switch c.Problem {
	case NoCluster:
		return "the cluster is not known yet: " + paxos.DescribeShortfall(c.Answering, c.Needed)
	case NoProposer:
		return "no proposer answers"
	case NoQuorum:
		return "no quorum is in reach: " + paxos.DescribeShortfall(c.Answering, c.Needed)
	case NoLeader:
		return "no leader is in reach, directly or through another proposer"
	case NoLearner:
		return "no learner in reach applies the chosen slots"
	case OldVersion:
		return fmt.Sprintf("the cluster is not yet raised to version %d", paxos.OldestVersion)
	}
	return ""
}

// contactProbes is how long a reply counts as recent, in multiples of ProbeTicks. That is longer than an ordinary
// election.
const contactProbes = 10

// contactState is the evidence behind Contact.
type contactState struct {
	leader paxos.RouteReply // the latest route to a leader
	// caughtUp is the last tick at which a learner made progress, or had applied all slots known to be chosen.
	caughtUp int
}

// tickContact sends the probes that are due. A probe is a Locate, which asks a proposer for its route to the leader.
func (s *Session) tickContact() {
	proposers := s.routes.Tick(s.directory.Proposers)
	if s.cfg.ProbeTicks == 0 || !s.adoption.Done() {
		return
	}
	for _, id := range proposers {
		s.send(id, paxos.Locate{})
	}
	s.followRoute()
	if s.applied >= s.contacts.leader.Chosen {
		s.contacts.caughtUp = s.tick
	}
}

func (s *Session) handleRoute(from paxos.NodeID, m paxos.Route) {
	s.routes.Hear(from, m)
	s.followRoute()
	if s.routes.Best().From == from {
		s.leader = m.Leader
	}
}

// followRoute records the best route to the leader. If that is a new route through a forwarding proposer, the commands
// that were sent on the old route are resent without waiting for their timeouts. After a period without a leader, the
// commands that a link has lost are resent too.
func (s *Session) followRoute() {
	best, old := s.routes.Best(), s.contacts.leader
	if best.From == "" {
		return
	}
	s.contacts.leader = best
	if best.Hops > 0 && old.From != "" && old.From != best.From {
		s.handleGone(old.From)
	} else if best.Tick-old.Tick > 2*s.cfg.ProbeTicks && s.cfg.Links.To(best.From).Losses != 0 {
		s.resendSoon(func(p *pendingCommand) bool { return !s.cfg.Links.HasKept(p.request, s.tick) })
	}
}

// LacksRoom reports whether the leader last said that no quorum has disk space.
func (s *Session) LacksRoom() bool { return s.routes.Best().Full }

func (s *Session) isRecent(tick int) bool { return s.tick-tick < contactProbes*s.cfg.ProbeTicks }

func (s *Session) contact() Contact {
	if !s.adoption.Done() {
		return Contact{Problem: NoCluster, Answering: s.countAnswering(), Needed: s.cfg.Seeds.Quorum()}
	}
	route := s.contacts.leader
	if route.From == "" || !s.isRecent(route.Tick) {
		return s.explainNoLeader()
	}
	c := Contact{Problem: NoLearner, Leader: route.Leader, Full: route.Full}
	if route.Hops > 0 {
		c.Via = route.From
	}
	for _, report := range s.learners {
		if s.isRecent(report.tick) && s.isRecent(s.contacts.caughtUp) {
			c.Problem = ""
		}
	}
	if c.OK() && s.isClusterOld() {
		c.Problem = OldVersion
	}
	return c
}

// explainNoLeader describes the cluster as seen by the proposer that hears most acceptors.
func (s *Session) explainNoLeader() Contact {
	c := Contact{Problem: NoProposer}
	for _, reply := range s.routes.Replies() {
		if s.isRecent(reply.Tick) && int(reply.Answering) >= c.Answering {
			c = Contact{Problem: NoLeader, Answering: int(reply.Answering), Needed: int(reply.Needed)}
		}
	}
	if c.Answering < c.Needed {
		c.Problem = NoQuorum
	}
	return c
}
