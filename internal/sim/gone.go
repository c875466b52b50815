package sim

import "paxos/paxos"

// This file simulates closed-port hints, by which nodes learn early that a proposer has ended. Network.Gone is the
// probability, in millionths, that a node gets such a hint. A World is one simulated run. coreHealed means that its
// phase of faults is over.

// closedPortHint is a report to the host "to" that the port of the proposer "about" is closed. It is delivered as a
// paxos.Gone message.
type closedPortHint struct {
	to, about *host
}

// reportClosedPort reports a proposer's closed port to most acceptors and client services, usually soon. A late report
// may be wrong on arrival, because a new process has started.
func (w *World) reportClosedPort(h *host) {
	n := &w.scenario.Network
	if n.Gone == 0 || h.role != paxos.ProposerRole {
		return
	}
	for _, to := range w.hosts {
		if !getsClosedPortHints(to) || w.rng.IntN(million) >= n.Gone {
			continue
		}
		after := 1 + w.rng.Int64N(tick/4)
		if w.rng.IntN(8) == 0 {
			after += w.rng.Int64N(2 * w.scenario.electionTimeout())
		}
		w.scheduleHint(closedPortHint{to, h}, after)
	}
}

func getsClosedPortHints(h *host) bool {
	return h.role == paxos.AcceptorRole || h.role == paxos.ClientRole
}

// sendFalseHints sometimes tells one host, or all, that a proposer's port is closed, although the proposer may be
// running and leading.
func (w *World) sendFalseHints() {
	if w.scenario.Network.Gone == 0 || w.coreHealed || w.rng.IntN(8) > 0 {
		return
	}
	about := w.hosts[w.scenario.Acceptors+w.rng.IntN(w.scenario.Proposers)]
	recipient := w.rng.IntN(2 * len(w.hosts))
	for _, to := range w.hosts {
		if getsClosedPortHints(to) && (recipient >= len(w.hosts) || recipient == to.number) {
			w.scheduleHint(closedPortHint{to, about}, 1+w.rng.Int64N(tick/4))
		}
	}
}

// scheduleHint schedules the delivery of a hint after a delay.
func (w *World) scheduleHint(hint closedPortHint, after int64) {
	w.hints = append(w.hints, hint)
	w.events.schedule(w.now+after, hintArrives, int32(len(w.hints)-1))
}

// deliverHint delivers a hint, unless the link is cut: a host that is cut off sees no refused connection.
func (w *World) deliverHint(hint closedPortHint) {
	if w.links[hint.to.number][hint.about.number].cuts > 0 || w.links[hint.about.number][hint.to.number].cuts > 0 {
		return
	}
	for _, p := range hint.to.processes {
		w.counts.ClosedPortHints++
		w.tracef(hint.to.id, "finds that nobody listens at %s", hint.about.id)
		w.enqueue(p, paxos.Envelope{To: hint.to.id, Message: paxos.Gone{Node: hint.about.id}})
	}
}
