package learner

import "paxos/paxos"

// Learn messages are the fast path, but they can be lost. A learner that makes no progress therefore pulls the missing
// slots: as chosen entries from another learner, or as votes from the acceptors.

// maxBackoff is the longest interval between two pulls, in multiples of PullTicks.
const maxBackoff = 8

// shouldPull reports whether a pull is due. It backs off while no node answers, because repeated requests for a large
// page would only delay the reply. It also backs off in an idle cluster: it has asked for a while, and has heard of no
// slot that it lacks.
func (l *Learner) shouldPull() bool {
	n := l.stalled / l.cfg.PullTicks
	idle := n > maxBackoff && l.horizon < l.next
	return l.stalled%l.cfg.PullTicks == 0 && (l.answered && !idle || n&(n-1) == 0 || n%maxBackoff == 0)
}

// pull requests the slots from l.next on. It alternates between another learner and the acceptors, so that neither a
// dead learner nor a lost vote blocks progress.
func (l *Learner) pull() {
	l.attempts++
	if peers := l.otherLearners(); len(peers) > 0 && l.attempts%2 == 1 {
		l.peer++
		l.requestPage(peers[l.peer%len(peers)], l.next)
		return
	}
	c := l.known.Configuration
	if l.next < c.Lowest() {
		// The disks that chose the missing slots have left, so only a snapshot can help.
		l.fetchSnapshot(c.Lowest())
		return
	}
	for _, id := range c.ListedAcceptors() {
		l.requestPage(id, l.next)
	}
}

// sendsLarge reports whether a voter is the one that sends a large value of the next slot to this learner.
func (l *Learner) sendsLarge(voters *paxos.Configuration, id paxos.NodeID) bool {
	if voters.HasVoterBeside(l.cfg.Node) {
		return id == l.cfg.Node.Neighbour(paxos.AcceptorRole)
	}
	return voters.Tells(id, l.next, true)
}

// Only one acceptor sends a large value. An acceptor whose value is late is marked slow, and the learner
// stops waiting for its values. slowPenalty is how many votes that acceptor must send, on time or not, to clear the
// mark. So a dead acceptor delays the learner only once, and a slow acceptor delays it rarely.
const slowPenalty = 24

// requestValue asks a voter for the value of the next slot, if the slot is chosen but only its digest has arrived.
// A large value is sent by only one acceptor. If mayWait is true and that acceptor is not marked slow, the learner
// waits instead of asking. If mayWait is false, after a tick, the learner marks that acceptor slow and asks at once.
func (l *Learner) requestValue(mayWait bool) {
	t := l.open[l.next]
	if t == nil || t.chosen == nil || l.valueAsked == l.next {
		return
	}
	if _, have := t.values[t.chosen.digest]; have {
		return
	}
	voters := l.known.Configuration.Of(t.chosen.ballot.Config)
	if voters == nil {
		return // pull will get it from another learner
	}
	for _, disk := range voters.Disks {
		if id := disk.Acceptor; l.sendsLarge(voters, id) {
			if mayWait && l.slow[id] == 0 {
				return
			}
			if !mayWait {
				l.slow[id] = slowPenalty
			}
		}
	}
	for _, disk := range voters.Disks {
		if t.votes[*t.chosen][disk] {
			l.valueAsked = l.next
			l.requestPage(disk.Acceptor, l.next)
			return
		}
	}
}

// tickValue ends the wait for a value. The acceptor on the same machine is often just the last one to vote, so the
// learner waits for it until the second tick.
func (l *Learner) tickValue() {
	if t := l.open[l.next]; t != nil && t.chosen != nil {
		l.requestValue(l.valueLate != l.next && l.known.Configuration.HasVoterBeside(l.cfg.Node))
		l.valueLate = l.next
	}
}

func (l *Learner) requestPage(id paxos.NodeID, first paxos.Slot) {
	l.pulls[id] = first
	l.send(id, paxos.CatchUp{First: first})
}

// matchRequest reports whether a page answers the latest request to its sender, and if so clears that request.
// A late or duplicate reply must not start a second chain of pages.
func (l *Learner) matchRequest(from paxos.NodeID, first paxos.Slot) bool {
	asked, ok := l.pulls[from]
	if !ok || asked != first {
		return false
	}
	delete(l.pulls, from)
	l.answered = true
	return true
}

// handleVoted counts a page of one acceptor's votes. Only a quorum of votes makes a value chosen.
func (l *Learner) handleVoted(from paxos.NodeID, m paxos.Voted) {
	if !l.checkVoter(from, m.Store, m.Life) {
		return
	}
	// If two disks of one acceptor are listed, both answer the same request.
	c, disk := l.known.Configuration, paxos.StoreOf{Acceptor: from, Store: m.Store}
	if !l.trusts(l.vouching.histories[disk]) {
		return
	}
	twoDisks := len(c.ListedDisks()) > len(c.ListedAcceptors())
	expected := l.matchRequest(from, m.First)
	if expected || twoDisks {
		l.countAll(disk, m.Votes)
	}
	if !expected {
		return
	}
	if m.Floor > l.next {
		l.fetchSnapshot(m.Floor)
		return
	}
	if m.More && m.First != l.valueAsked && m.Next > m.First && m.Next < l.next+maxAhead {
		l.requestPage(from, m.Next)
	}
}

// handleChosen applies a page of chosen entries from another listed learner.
func (l *Learner) handleChosen(from paxos.NodeID, m paxos.Chosen) {
	if !l.isLearner(from) || !l.matchRequest(from, m.First) || !l.trusts(m.History) {
		return
	}
	if m.History.End() > l.vouching.peer.End() {
		l.vouching.peer = m.History
	}
	limit := l.limitFor(m.History)
	if m.Watermark = min(m.Watermark, limit); m.Watermark > 0 {
		l.horizon = max(l.horizon, m.Watermark-1)
	}
	for _, e := range m.Entries {
		if e.Slot >= limit {
			break
		}
		digest := e.Value.Digest()
		if e.Slot < l.next {
			if applied, kept := l.log.digest(e.Slot); kept && applied != digest {
				l.failTwoValues(e.Slot, applied, proposalID{e.Ballot, digest}, &e.Value)
			}
			continue
		}
		t := tallyOf(l.open, e.Slot)
		t.values[digest] = e.Value
		l.choose(e.Slot, t, proposalID{e.Ballot, digest})
	}
	before := l.next
	l.advance()
	if l.next > before {
		l.following.source = from
	}
	if m.Floor > l.next {
		l.pull() // the sender no longer has the slot; try the acceptors
	}
	if n := len(m.Entries); n > 0 {
		l.emit(paxos.Event{Kind: paxos.EventCatchUp, Peer: from, Slot: m.First, Count: n})
		if l.next > before && l.next < m.Watermark {
			l.requestPage(from, l.next)
		}
	}
}

// handleCatchUp sends a page of entries. Another learner gets an empty page until the history is vouched for.
func (l *Learner) handleCatchUp(from paxos.NodeID, m paxos.CatchUp) {
	reply := paxos.Chosen{First: m.First}
	if from.IsLocal() || l.isVouched() {
		reply.Watermark, reply.Floor, reply.Entries = l.next, l.log.floor, l.Chosen(m.First, l.cfg.PageBytes)
		if !from.IsLocal() {
			reply.History = l.history().For(m.First)
		}
	}
	l.send(from, reply)
}

// Chosen returns the applied entries from slot first on, up to the given size; the first entry always fits.
// It returns nil if first is below Floor.
func (l *Learner) Chosen(first paxos.Slot, bytes int) []paxos.Entry {
	return l.log.page(max(first, 1), bytes)
}

// Floor returns the first slot whose entry is in memory.
func (l *Learner) Floor() paxos.Slot { return l.log.floor }
