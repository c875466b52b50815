package proposer

import "paxos/paxos"

// forwarder keeps a route to the leader. A proposer that does not lead forwards the commands of client services that
// have no shorter route (docs/design/protocol.md, Broken links).
//
// An attempt is one numbered Propose of a client service. There is only ever one copy of an attempt: each proposer
// handles it at most once (see attempts), and either refuses it, queues it, or forwards it to one other proposer. So a
// refusal proves that no proposer has queued that attempt, and an attempt cannot travel in a circle.
type forwarder struct {
	proposers  []paxos.NodeID // found by gossip
	routes     paxos.Routes
	lastFinish int // the tick of the last forwarded Finish
}

// recordRoute records another proposer's route. It ignores a route that ends at this node, which may be left over from
// our own leadership.
func (f *forwarder) recordRoute(from paxos.NodeID, m paxos.Route, self paxos.NodeID) {
	if m.Leader == self {
		m.Leader = ""
	}
	f.routes.Hear(from, m)
}

func (f *forwarder) hasRoute() bool { return f.routes.Best().From != "" }

// routeFor returns the route for a sender's message, and whether there is one. A route never leads back through the
// sender (split horizon).
func (f *forwarder) routeFor(sender paxos.NodeID) (paxos.RouteReply, bool) {
	next := f.routes.Best()
	return next, next.From != "" && next.From != sender && next.Hops < paxos.MaxHops
}

// admitFinish reports whether to forward a Finish, a learner's request to get slots chosen, now. At most one passes per
// tick, so none travels in a circle.
func (f *forwarder) admitFinish(now int) bool {
	isFirst := f.lastFinish != now
	f.lastFinish = now
	return isFirst
}

// leaderProbes is how often a leader asks a proposer to which it has a stream, in multiples of Config.ProbeTicks.
// That keeps the proposer known, in case gossip drops it (see paxos.Routes.Tick).
const leaderProbes = 5

// tickRoutes asks the other proposers for their routes. The leader needs none, but asks too: that opens streams to
// the proposers that cannot open one to the leader's port.
func (p *Proposer) tickRoutes() {
	for _, id := range p.forwarder.routes.Tick(p.forwarder.proposers) {
		hasStream := p.cfg.Links.To(id).Losses != 0
		skips := p.lead != nil && hasStream && p.tick%(leaderProbes*p.cfg.ProbeTicks) != 0
		if id != p.cfg.Node && p.adoption.Done() && !skips {
			p.send(id, paxos.Locate{})
		}
	}
}

// handleLocate answers a question for our route to the leader.
func (p *Proposer) handleLocate(from paxos.NodeID) {
	m := paxos.Route{Answering: uint32(p.countAnswering()), Needed: uint32(p.quorumNeeded())}
	if p.lead != nil && p.stopping == nil {
		m.Leader, m.Chosen, m.Full = p.cfg.Node, p.proposals.Chosen, p.diskFull()
	} else if next, ok := p.nextHop(from); ok {
		m.Leader, m.Hops, m.Chosen, m.Full = next.Leader, next.Hops+1, next.Chosen, next.Full
	}
	p.send(from, m)
}

// nextHop returns the route on which to forward a sender's message, and whether there is one. A route does not count
// once a quorum of acceptors no longer hears from the leader.
func (p *Proposer) nextHop(sender paxos.NodeID) (paxos.RouteReply, bool) {
	next, ok := p.forwarder.routeFor(sender)
	return next, ok && p.phase == Following && p.stopping == nil && !p.MissesLeader()
}

// forwardPropose sends m towards the leader if its sender asks for that, and reports whether it has dealt with m.
func (p *Proposer) forwardPropose(from paxos.NodeID, m paxos.Propose) bool {
	if !m.Forward || m.Attempt == 0 || len(m.Commands) == 0 || from.IsLocal() {
		return false
	}
	next, ok := p.nextHop(from)
	if ok && !p.attempts.isStaleElseRecord(m) {
		p.attempts.forward(m.Commands[0].Session, from, next.From)
		p.send(next.From, m)
		p.emit(paxos.Event{Kind: paxos.EventPropose, Peer: from, Count: p.cfg.Counting.Of(m.Commands...)})
	}
	return ok
}

// forwardRefused sends a refusal back on the path of the session's latest attempt. If that attempt took another path,
// the refusal is lost, and the client service treats the outcome as unknown.
func (p *Proposer) forwardRefused(from paxos.NodeID, m paxos.Refused) {
	if to := p.attempts.refusalTarget(from, m); to != "" {
		p.send(to, m)
	}
}

// forwardFinish asks the leader to fill the unused slots that a learner waits for, because that learner may not reach
// the leader. Chosen slots are left out: the learner gets those from other learners.
func (p *Proposer) forwardFinish(from paxos.NodeID, m paxos.Finish) {
	if next, ok := p.nextHop(from); ok && m.Next > next.Chosen && p.forwarder.admitFinish(p.tick) {
		p.send(next.From, paxos.Finish{First: m.Next, Next: m.Next})
	}
}
