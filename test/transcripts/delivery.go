package transcripts

import (
	"slices"

	"paxos/paxos"
)

// pendingMessage is a message in transit.
type pendingMessage struct {
	paxos.Envelope
	held bool // the transcript has already shown it as held
}

// link is one direction between two nodes.
type link struct{ from, to paxos.NodeID }

// filter selects messages by sender, receiver and kind. An empty field matches all.
type filter struct {
	from, to []paxos.NodeID
	twoWay   bool
	kinds    []string
	text     string // the filter as written in the script
}

func (f filter) matches(e paxos.Envelope) bool {
	if len(f.kinds) > 0 && !slices.Contains(f.kinds, e.Message.Kind().String()) {
		return false
	}
	forward := matchesNode(f.from, e.From) && matchesNode(f.to, e.To)
	return forward || f.twoWay && matchesNode(f.from, e.To) && matchesNode(f.to, e.From)
}

func matchesNode(list []paxos.NodeID, id paxos.NodeID) bool {
	return len(list) == 0 || slices.Contains(list, id)
}

// links returns the links that a filter covers.
func (f filter) links() []link {
	var list []link
	for _, a := range f.from {
		for _, b := range f.to {
			list = append(list, link{a, b})
			if f.twoWay {
				list = append(list, link{b, a})
			}
		}
	}
	return list
}

// maxDeliveryRounds is how many rounds of messages may follow one another before Deliver reports that the nodes never
// stop sending.
const maxDeliveryRounds = 1000

// Deliver delivers the messages that f selects until none is left. All messages for a node reach it in one turn, as in
// the real loop.
func (s *Runner) Deliver(f filter) {
	for range maxDeliveryRounds {
		inboxes, order := map[paxos.NodeID][]*pendingMessage{}, []paxos.NodeID{}
		var remaining []*pendingMessage
		for _, l := range s.inTransit {
			if !f.matches(l.Envelope) || s.isHeld(l) {
				remaining = append(remaining, l)
				continue
			}
			if s.cuts[link{l.From, l.To}] {
				s.printMessage("✕", l.Envelope, "(lost)")
				continue
			}
			if len(inboxes[l.To]) == 0 {
				order = append(order, l.To)
			}
			inboxes[l.To] = append(inboxes[l.To], l)
		}
		s.inTransit = remaining
		if len(order) == 0 {
			return
		}
		for _, id := range order {
			s.arrive(id, inboxes[id])
		}
	}
	s.addViolation("the nodes do not stop talking")
}

func (s *Runner) arrive(id paxos.NodeID, inbox []*pendingMessage) {
	a := s.findNode(id)
	switch {
	case id == user:
		for _, l := range inbox {
			s.printMessage("→", l.Envelope, "")
			s.recordAnswer(l.Envelope)
		}
	case id == paxos.Keeper:
		for _, l := range inbox {
			s.saveSnapshot(l.Envelope)
		}
	case a == nil || a.role == nil:
		for _, l := range inbox {
			s.printMessage("✕", l.Envelope, "(lost: it is down)")
		}
	default:
		s.turn(a, inbox, false)
	}
}

func (s *Runner) matchesHold(l *pendingMessage) bool {
	return slices.ContainsFunc(s.holds, func(f filter) bool { return f.matches(l.Envelope) })
}

func (s *Runner) isHeld(l *pendingMessage) bool {
	if !s.matchesHold(l) {
		return false
	}
	if !l.held {
		l.held = true
		s.printMessage("…", l.Envelope, "(held)")
	}
	return true
}

// roundTrip encodes and decodes an envelope, as a real connection does, so that two nodes never share memory. Local
// messages have no encoding, and are returned unchanged.
func (s *Runner) roundTrip(e paxos.Envelope) paxos.Envelope {
	if e.Message.Kind() == paxos.KindLocal {
		return e
	}
	got, err := paxos.DecodeEnvelope(paxos.AppendEnvelope(nil, e))
	if err != nil {
		s.addViolation("%s sends what cannot be read: %v", e.From, err)
	}
	return got
}

// Drop discards the messages in transit that f selects.
func (s *Runner) Drop(f filter) {
	s.inTransit = slices.DeleteFunc(s.inTransit, func(l *pendingMessage) bool {
		if !f.matches(l.Envelope) {
			return false
		}
		s.printMessage("✕", l.Envelope, "(lost)")
		return true
	})
}

// Repeat duplicates the last delivered message that f selects, and reports whether there was one.
func (s *Runner) Repeat(f filter) bool {
	for _, e := range slices.Backward(s.delivered) {
		if f.matches(e) {
			s.inTransit = append(s.inTransit, &pendingMessage{Envelope: e})
			s.printMessage("↻", e, "(again on its way)")
			return true
		}
	}
	return false
}
