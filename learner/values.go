package learner

import (
	"maps"

	"paxos/paxos"
)

const (
	// slowPenalty is how many votes a sender whose value was late must send, on time or not, before the learner waits
	// for it again. So a dead acceptor delays the learner only once, and a slow acceptor delays it rarely.
	slowPenalty = 24
	// slowLinkWait is how long a value may take on a link with low bandwidth (a thin link), in multiples of the link's
	// timeout for an answer (Link.Patience).
	slowLinkWait = 12
)

// sources decides from which acceptor a value is expected. Only one acceptor, the sender, attaches a large value to its
// vote. If the value of a chosen slot is late, the learner asks another voter for it.
type sources struct {
	node, neighbour paxos.NodeID // neighbour is the acceptor on the same machine, or ""
	links           paxos.Links

	senders        map[paxos.NodeID]*sender
	requestedSlot  paxos.Slot // the last slot whose value was asked for
	lateSlot       paxos.Slot // the last slot that tickValue found chosen, but without its value
	failedRequests int        // failed requests for the next value
}

// sender holds what a learner knows about an acceptor as a source of values.
type sender struct {
	highest  paxos.Slot // the highest slot in its votes
	penalty  int        // how many more votes must arrive before the learner waits for it again; see slowPenalty
	timedOut bool       // it has not voted since the learner gave up waiting on a thin link
}

func newSources(node paxos.NodeID, links paxos.Links) sources {
	return sources{node: node, neighbour: node.Neighbour(paxos.AcceptorRole), links: links,
		senders: map[paxos.NodeID]*sender{}}
}

func (s *sources) senderState(id paxos.NodeID) *sender {
	if s.senders[id] == nil {
		s.senders[id] = &sender{}
	}
	return s.senders[id]
}

func (s *sources) noteVote(from paxos.NodeID, slot paxos.Slot) {
	a := s.senderState(from)
	a.highest, a.penalty, a.timedOut = max(a.highest, slot), max(0, a.penalty-1), false
}

// senderOf returns the voter that sends a large value of a slot to this learner.
func (s *sources) senderOf(slot paxos.Slot, voters *paxos.Configuration) paxos.NodeID {
	if voters.HasVoterBeside(s.node) {
		return s.neighbour
	}
	for _, disk := range voters.Disks {
		// Tells reports whether this acceptor attaches the slot's value to its vote, if the value is large.
		if voters.Tells(disk.Acceptor, slot, true) {
			return disk.Acceptor
		}
	}
	return ""
}

// isUnderWay reports whether a slot's value, which has been missing for ticks, is probably still arriving over a thin
// link. A second copy would only delay it. Votes arrive in order, so the value cannot arrive after its sender's vote
// for the same or a later slot. The wait lasts for the link's timeout, or slowLinkWait times as long while the link is
// busy. When it ends, isUnderWay marks the sender as timed out.
func (s *sources) isUnderWay(slot paxos.Slot, c *paxos.Configuration, ticks int) bool {
	id := s.senderOf(slot, c)
	a := s.senderState(id)
	if a.highest >= slot || a.timedOut {
		return false
	}
	link := s.links.To(id)
	thin := link.IsThin()
	if id != s.neighbour {
		// If only the sender's link is thin, another voter is faster.
		thin = c.Count(func(d paxos.StoreOf) bool { return d.Acceptor != id && s.links.To(d.Acceptor).IsThin() }) > 0
	}
	waits := ticks < link.Patience || link.IsBusy() && ticks < slowLinkWait*link.Patience
	a.timedOut = thin && !waits
	return thin && waits
}

// votersForChosen returns the disks that have voted for a slot's chosen value, under any ballot. The quorum that chose
// the value is not enough: its votes may have been withdrawn, and the acceptors may since have voted for the value
// under a later ballot.
func votersForChosen(t *Tally) paxos.Voters {
	all := paxos.Voters{}
	for p, voters := range t.votes {
		if p.digest == t.chosen.digest {
			maps.Copy(all, voters)
		}
	}
	return all
}

// choose returns the acceptor to ask for a slot's value, or "". It picks from the acceptors that have voted for the
// value. It starts with the acceptor on this machine, and moves to the next acceptor after each failed request.
func (s *sources) choose(slot paxos.Slot, voted paxos.Voters, voters *paxos.Configuration) paxos.NodeID {
	var ids []paxos.NodeID
	first := 0
	for _, disk := range voters.Disks {
		if voted[disk] {
			if disk.Acceptor == s.neighbour {
				first = len(ids)
			}
			ids = append(ids, disk.Acceptor)
		}
	}
	if len(ids) == 0 {
		return ""
	}
	s.requestedSlot = slot
	return ids[(first+s.failedRequests)%len(ids)]
}

// giveUp reports whether a slot's value was asked for, and counts that request as failed.
func (s *sources) giveUp(slot paxos.Slot) bool {
	if s.requestedSlot != slot {
		return false
	}
	s.requestedSlot = 0
	s.failedRequests++
	return true
}

// awaitsValue reports whether the value of the next slot to apply is probably still arriving over a thin link.
func (l *Learner) awaitsValue() bool {
	return l.highestSeen >= l.next && l.sources.isUnderWay(l.next, l.known.Configuration, l.catchUp.behindTicks)
}

// requestValue asks a voter for a page of values, if the next slot is chosen but only its digest has arrived. If
// mayWait is true and the sender has not been late recently, the learner waits for the sender instead.
func (l *Learner) requestValue(mayWait bool) {
	t := l.open.chosenAt(l.next)
	if t == nil || l.sources.requestedSlot == l.next {
		return
	}
	voters := l.known.Configuration.Of(t.chosen.ballot.Config)
	if _, have := t.Chosen(); have || voters == nil { // without voters, pull will get it from another learner
		return
	}
	s := l.sources.senderState(l.sources.senderOf(l.next, voters))
	// The sender's value may still come if its vote for this slot has not arrived. A requested page, or a slow link,
	// may also be bringing the value.
	if mayWait && s.penalty == 0 && s.highest < l.next || l.awaitsPage() || l.awaitsValue() {
		return
	}
	if !mayWait {
		s.penalty = slowPenalty
	}
	if source := l.sources.choose(l.next, votersForChosen(t), voters); source != "" {
		l.requestPage(source)
	}
}

// tickValue asks a voter for the value of the next slot, if that slot is chosen and its value has not arrived by this
// tick. The acceptor on the same machine is often just the last one to vote, so the learner waits for it until the
// second tick.
func (l *Learner) tickValue() {
	if l.open.chosenAt(l.next) != nil {
		l.requestValue(l.sources.lateSlot != l.next && l.known.Configuration.HasVoterBeside(l.cfg.Node))
		l.sources.lateSlot = l.next
	}
}
