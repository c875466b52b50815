package sim

import "paxos/paxos"

// rumour is a report, on its way to a host, that a proposer's port is closed.
type rumour struct {
	to, about *host
}

// closed reports a proposer's closed port to most acceptors and client services, usually soon. A late report may be
// wrong by then, because a new process has started.
func (w *World) closed(h *host) {
	n := &w.scenario.Network
	if n.Gone == 0 || h.role != paxos.ProposerRole {
		return
	}
	for _, to := range w.hosts {
		if !hearsOfTheGone(to) || w.dice.IntN(million) >= n.Gone {
			continue
		}
		after := 1 + w.dice.Int64N(tick/4)
		if w.dice.IntN(8) == 0 {
			after += w.dice.Int64N(2 * w.scenario.electionTimeout())
		}
		w.whisper(rumour{to, h}, after)
	}
}

func hearsOfTheGone(h *host) bool {
	return h.role == paxos.AcceptorRole || h.role == paxos.ClientRole
}

// slander tells one host, or all, that a proposer is gone, although it may be running and leading.
func (w *World) slander() {
	if w.scenario.Network.Gone == 0 || w.calm || w.dice.IntN(8) > 0 {
		return
	}
	about := w.hosts[w.scenario.Acceptors+w.dice.IntN(w.scenario.Proposers)]
	only := w.dice.IntN(2 * len(w.hosts))
	for _, to := range w.hosts {
		if hearsOfTheGone(to) && (only >= len(w.hosts) || only == to.number) {
			w.whisper(rumour{to, about}, 1+w.dice.Int64N(tick/4))
		}
	}
}

func (w *World) whisper(r rumour, after int64) {
	w.rumours = append(w.rumours, r)
	w.agenda.plan(w.now+after, rumourArrives, int32(len(w.rumours)-1))
}

// hearRumour delivers a rumour, unless the link is cut: a host that is cut off sees no refused connection.
func (w *World) hearRumour(r rumour) {
	if w.links[r.to.number][r.about.number].cuts > 0 || w.links[r.about.number][r.to.number].cuts > 0 {
		return
	}
	for _, p := range r.to.processes {
		w.counts.Gone++
		w.tellf(r.to.id, "finds that nobody listens at %s", r.about.id)
		w.give(p, paxos.Envelope{To: r.to.id, Message: paxos.Gone{Node: r.about.id}})
	}
}
