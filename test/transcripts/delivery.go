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

// Deliver delivers the messages that f selects until none is left. It skips messages that the script holds back, and
// loses those on cut links. All messages for a node reach it in one turn, as in the real loop.
func (s *Runner) Deliver(f filter) {
	for range maxDeliveryRounds {
		inboxes, order := map[paxos.NodeID][]*pendingMessage{}, []paxos.NodeID{}
		var remaining []*pendingMessage
		for _, msg := range s.inTransit {
			if !f.matches(msg.Envelope) || s.isHeld(msg) {
				remaining = append(remaining, msg)
				continue
			}
			if s.cuts[link{msg.From, msg.To}] {
				s.printMessage("✕", msg.Envelope, "(lost)")
				continue
			}
			if len(inboxes[msg.To]) == 0 {
				order = append(order, msg.To)
			}
			inboxes[msg.To] = append(inboxes[msg.To], msg)
		}
		s.inTransit = remaining
		if len(order) == 0 {
			return
		}
		for _, id := range order {
			s.deliverInbox(id, inboxes[id])
		}
	}
	s.addViolation("the nodes do not stop talking")
}

// deliverInbox hands messages to their receiver: the user, the saver of snapshots (paxos.Keeper), or a node.
func (s *Runner) deliverInbox(id paxos.NodeID, inbox []*pendingMessage) {
	a := s.findNode(id)
	switch {
	case id == user:
		for _, msg := range inbox {
			s.printMessage("→", msg.Envelope, "")
			s.recordAnswer(msg.Envelope)
		}
	case id == paxos.Keeper:
		for _, msg := range inbox {
			s.saveSnapshot(msg.Envelope)
		}
	case a == nil || a.role == nil:
		for _, msg := range inbox {
			s.printMessage("✕", msg.Envelope, "(lost: it is down)")
		}
	default:
		s.turn(a, inbox, false)
	}
}

func (s *Runner) matchesHold(msg *pendingMessage) bool {
	return slices.ContainsFunc(s.holds, func(f filter) bool { return f.matches(msg.Envelope) })
}

func (s *Runner) isHeld(msg *pendingMessage) bool {
	if !s.matchesHold(msg) {
		return false
	}
	if !msg.held {
		msg.held = true
		s.printMessage("…", msg.Envelope, "(held)")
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
	s.inTransit = slices.DeleteFunc(s.inTransit, func(msg *pendingMessage) bool {
		if !f.matches(msg.Envelope) {
			return false
		}
		s.printMessage("✕", msg.Envelope, "(lost)")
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
