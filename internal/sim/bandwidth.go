package sim

import (
	"math"
	"math/rand/v2"

	"paxos/paxos"
)

// This file models the bandwidth of links in a world (one simulated run). Links behave like the transport's streams:
// messages that carry values queue up, other messages overtake them, and the roles learn of losses and congestion.

// linkPatience is paxos.Link.Patience: the timeout for an answer on an uncongested link, in ticks.
const linkPatience = 3

// gigabit is a bandwidth that no world can saturate, in bytes per second.
const gigabit = 125_000_000

// drawBandwidth gives the links a low bandwidth in a third of the scenarios. It uses a separate random source, so that
// it does not change the seed's other choices.
func (s *Scenario) drawBandwidth() {
	s.Network.Bandwidth = gigabit
	if d := rand.New(rand.NewPCG(s.Seed, 0xba4d)); d.IntN(3) == 0 {
		s.Network.Bandwidth = int64(oneOf(d, 10, 100, 10_000) * (1000 + 2*s.Bulk))
	}
}

// transmit puts a message on its link, and returns when it arrives.
func (w *World) transmit(from, to *host, m paxos.Message, departure, delay int64) int64 {
	bandwidth := w.scenario.Network.Bandwidth
	if !m.Kind().CarriesValues() || to.machine != nil && to.inGroupWith(from) {
		return departure + delay
	}
	l := &w.links[from.number][to.number]
	l.freeAt = max(l.freeAt, departure) + int64(paxos.MessageSize(m))*second/bandwidth
	if l.freeAt-departure > tick {
		l.congestedUntil = l.freeAt
	}
	return l.freeAt + delay
}

// countLoss counts a lost message.
func (w *World) countLoss(from, to *host) {
	w.counts.MessagesLost++
	l := &w.links[from.number][to.number]
	if l.losses++; l.cuts > 0 && l.silentSince == 0 {
		l.silentSince = w.now
	}
}

// streamTimeout is the silence after which the transport ends a stream.
const streamTimeout = 2 * second

// hasStream reports whether the link is not cut, or has been cut so briefly that its stream is still open.
func (l *link) hasStream(now int64) bool {
	return l.cuts == 0 || l.silentSince == 0 || now-l.silentSince < streamTimeout
}

// linksOf returns what a host's role knows about its links. Messages that are late, or die with a process, are not
// reported, so the information is sometimes wrong.
//
// In a paxos.Link, Losses changes whenever a message may have been lost, so it also includes the index of the peer's
// process. Calm is the number of ticks since the last congestion. Room is how many more bytes the link can take.
func (w *World) linksOf(h *host) paxos.Links {
	bandwidth := w.scenario.Network.Bandwidth
	return func(id paxos.NodeID) paxos.Link {
		for _, peer := range w.byID[id] {
			out, in := &w.links[h.number][peer.number], &w.links[peer.number][h.number]
			if len(peer.processes) == 0 || !out.hasStream(w.now) || !in.hasStream(w.now) {
				continue
			}
			link := paxos.Link{Losses: int64(peer.processes[0].index+1)<<32 + out.losses + in.losses,
				Calm: math.MaxInt32, Patience: linkPatience,
				Room: int((tick - max(0, out.freeAt-w.now)) * bandwidth / second)}
			if until := max(out.congestedUntil, in.congestedUntil); until > 0 {
				link.Calm = int(max(0, w.now-until) / tick)
			}
			return link
		}
		return paxos.Link{}
	}
}
