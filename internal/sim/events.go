package sim

import (
	"paxos/internal/node"
	"paxos/paxos"
)

// This file has the event queue and the network of a World (one simulated run). The core is a quorum of hosts that is
// repaired first, and must then make progress. World.object records a violation, which ends the run.

// event is a scheduled event of the world.
type event struct {
	// at is the simulated time, in microseconds.
	at    int64
	order uint64 // of two events at the same time, the one scheduled first runs first
	kind  eventKind
	index int32 // of the packet, process, user, host, fault, or hint about a closed port (gone.go)
}

type eventKind uint8

const (
	packetArrives eventKind = iota
	processTicks
	processWakes
	keeperWorks
	userActs
	answerArrives
	hostStarts
	faultBegins
	faultEnds
	discoveryRuns
	hintArrives
	wipeDue
	eventKindCount
)

// eventQueue is a 4-ary min-heap of events.
type eventQueue struct {
	heap  []event
	order uint64
}

func (q *eventQueue) schedule(at int64, kind eventKind, index int32) {
	q.order++
	e := event{at, q.order, kind, index}
	q.heap = append(q.heap, e)
	i := len(q.heap) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !before(&e, &q.heap[parent]) {
			break
		}
		q.heap[i] = q.heap[parent]
		i = parent
	}
	q.heap[i] = e
}

func before(x, y *event) bool { return x.at < y.at || x.at == y.at && x.order < y.order }

// pop removes and returns the earliest event. The queue must not be empty.
func (q *eventQueue) pop() event {
	first := q.heap[0]
	last := len(q.heap) - 1
	e := q.heap[last]
	q.heap = q.heap[:last]
	if last == 0 {
		return first
	}
	i := 0
	for {
		child := 4*i + 1
		if child >= last {
			break
		}
		for c, end := child+1, min(child+4, last); c < end; c++ {
			if before(&q.heap[c], &q.heap[child]) {
				child = c
			}
		}
		if !before(&q.heap[child], &e) {
			break
		}
		q.heap[i] = q.heap[child]
		i = child
	}
	q.heap[i] = e
	return first
}

// packet is a message in flight.
type packet struct {
	paxos.Envelope
	from      *process
	departure int64 // if the sender ends before this time, the message was never sent
	to        *host
	// pair is shared by the two copies of a duplicated message. One stream carries both, and ends with its receiving
	// process. So the second copy reaches the same process or none (proposer/queue.go relies on that).
	pair *duplicatePair
}

// duplicatePair records the process at which the first copy of a duplicated message arrived.
type duplicatePair struct{ to *process }

// send sends an envelope from a process at the time departure. The envelope may be lost, delayed or duplicated.
func (w *World) send(p *process, departure int64, e paxos.Envelope) {
	if w.drop != nil && w.drop(e) {
		return
	}
	if user, ok := w.userOf(e.To); ok {
		user.receiveAnswer(p, departure, e)
		return
	}
	for _, to := range w.byID[e.To] { // several hosts may share an id, and each has its own stream
		if !to.dormant {
			w.sendTo(p, departure, e, to)
		}
	}
}

// sendTo sends an envelope to one host. It uses the scenario's faulty network, unless both hosts are in the core or on
// one machine, or all faults are over.
func (w *World) sendTo(p *process, departure int64, e paxos.Envelope, to *host) {
	n := &w.scenario.Network
	if w.allHealed || p.host.core && to.core {
		n = &healthyNetwork
	}
	if to.machine != nil && to.inGroupWith(p.host) {
		n = &localNetwork
	}
	deaf := n.Deaf > 0 && to.role == paxos.LearnerRole && p.host.role == paxos.AcceptorRole &&
		w.rng.IntN(million) < n.Deaf
	if deaf || w.rng.IntN(million) < n.Lost {
		w.countLoss(p.host, to)
		w.traceEvent(e.From, "✗", e.To, e.Message)
		return
	}
	var pair *duplicatePair
	if n.Twice > 0 && w.rng.IntN(million) < n.Twice {
		w.counts.MessagesDuplicated++
		pair = &duplicatePair{}
		w.schedulePacket(p, departure, e, to, n, pair)
	}
	w.schedulePacket(p, departure, e, to, n, pair)
}

// healthyNetwork is how messages travel between healed hosts.
var healthyNetwork = Network{Least: 500, Most: 5_000}

// schedulePacket draws a delay and schedules the arrival of one copy of a message. One message in 64 also passes
// through the codec.
func (w *World) schedulePacket(p *process, departure int64, e paxos.Envelope, to *host, n *Network,
	pair *duplicatePair) {
	delay := n.Least + w.rng.Int64N(n.Most-n.Least+1)
	if n.Late > 0 && w.rng.IntN(million) < n.Late {
		w.counts.MessagesDelayed++
		delay += w.rng.Int64N(n.LateMost)
	}
	if slow := w.links[p.host.number][to.number].slow; slow > 0 {
		delay += w.rng.Int64N(slow)
	}
	if w.rng.IntN(64) == 0 {
		e = w.encodeAndDecode(p, e)
	}
	var i int32
	if last := len(w.freePackets) - 1; last >= 0 {
		i = w.freePackets[last]
		w.freePackets = w.freePackets[:last]
	} else {
		i = int32(len(w.packets))
		w.packets = append(w.packets, packet{})
	}
	w.packets[i] = packet{Envelope: e, from: p, departure: departure, to: to, pair: pair}
	w.events.schedule(w.transmit(p.host, to, e.Message, departure, delay), packetArrives, i)
}

// encodeAndDecode passes a message through its binary form, to test the codec.
func (w *World) encodeAndDecode(p *process, e paxos.Envelope) paxos.Envelope {
	if e.Message.Kind() == paxos.KindLocal {
		return e
	}
	b := paxos.AppendEnvelope(nil, e)
	decoded, err := paxos.DecodeEnvelope(b)
	if err != nil {
		w.object("codec", p.host.id, 0, "%T cannot be read back: %v", e.Message, err)
		return e
	}
	return decoded
}

// deliverPacket delivers packet i to its host. If the host runs two processes, one of them gets the packet.
func (w *World) deliverPacket(i int32) {
	pkt := w.packets[i]
	w.packets[i] = packet{}
	w.freePackets = append(w.freePackets, i)
	h := pkt.to
	if pkt.from.ended && pkt.from.endedAt < pkt.departure || w.links[pkt.from.host.number][h.number].cuts > 0 ||
		len(h.processes) == 0 || h.processes[0].isMessageBlocked(pkt.Message) {
		w.countLoss(pkt.from.host, h)
		w.traceEvent(pkt.From, "✗", h.id, pkt.Message)
		return
	}
	w.links[pkt.from.host.number][h.number].silentSince = 0
	p := h.processes[0]
	if len(h.processes) > 1 {
		p = h.processes[w.rng.IntN(len(h.processes))]
	}
	if pkt.pair != nil {
		if pkt.pair.to == nil {
			pkt.pair.to = p
		} else if p = pkt.pair.to; p.ended {
			w.counts.MessagesLost++
			return
		}
	}
	w.takeMissedTicks(p)
	w.openStream(pkt.from, p)
	w.counts.Messages++
	w.traceEvent(p.host.id, "←", pkt.From, pkt.Message)
	if p.proposer != nil && pkt.from.host.role == paxos.AcceptorRole {
		p.recordAnswer(pkt.From, pkt.Message)
	}
	w.enqueue(p, pkt.Envelope)
}

// enqueue puts a message into a process's inbox. The process handles it at once, unless it is busy.
func (w *World) enqueue(p *process, e paxos.Envelope) {
	w.takeMissedTicks(p)
	if len(p.inbox) >= inboxSize {
		w.counts.MessagesLost++
		return
	}
	p.inbox = append(p.inbox, node.Item{Envelope: e})
	if w.now >= p.busyUntil {
		w.turn(p, 0)
	}
}

// inboxSize limits the messages that wait for a paused process, as a real node's inbox does.
const inboxSize = 4096
