package learner

import "paxos/paxos"

// These handlers get the slots that a learner has missed, as catchup.go decides, and send slots to other learners. A
// pull is a CatchUp request, and a page is the batch of slots in its answer. Another learner answers with chosen
// entries, an acceptor with its votes. l.next is the first slot that is not applied yet.
//
// After old copies of disks were put back, nodes may have different logs. So slots are taken only from a node whose
// history is trusted. A history identifies a log: it lists which leader wrote which run of slots (see vouching).

// tickCatchUp counts a tick, and pulls if a pull is due. While the next slot is known to exist but is not applied, it
// also asks the proposers to finish it, once every FinishTicks.
func (l *Learner) tickCatchUp() {
	l.catchUp.tick(l.highestSeen >= l.next)
	l.tickValue()
	l.tickDamagedValue()
	if l.catchUp.isDue(l.highestSeen >= l.next) {
		l.pull()
	}
	if l.catchUp.stalledTicks%l.cfg.FinishTicks == 0 && l.highestSeen >= l.next {
		l.requestFinish()
	}
}

// pull requests the slots from l.next on, unless they are on their way. It alternates between asking another learner
// for entries, and asking all acceptors for votes.
func (l *Learner) pull() {
	if l.awaitsPage() || l.isFetching() {
		return
	}
	if source := l.catchUp.nextSource(l.otherLearners()); source != "" {
		l.requestPage(source)
		return
	}
	c := l.known.Configuration
	if l.next < c.Lowest() {
		// The disks that chose the missing slots have left, so only a snapshot can help.
		l.fetchSnapshot(c.Lowest())
		return
	}
	for _, id := range c.ListedAcceptors() {
		if !l.catchUp.awaitsVotes(id, l.tick) {
			l.requestVotes(id, l.next)
		}
	}
	if l.sources.giveUp(l.next) {
		l.requestValue(false)
	}
}

// awaitsPage reports whether a requested page is still expected, so that no other node should be asked for values.
func (l *Learner) awaitsPage() bool {
	return l.catchUp.awaitsPage(l.isLearner(l.catchUp.page.To), l.tick)
}

// awaitsFirstPage reports whether a page is expected, and no learner was asked twice for the missing slot. Later pulls
// do not count, because one of them may be open whenever a Finish is due.
func (l *Learner) awaitsFirstPage() bool {
	return l.awaitsPage() && l.catchUp.behindPulls <= pullsToAskAll*len(l.otherLearners())
}

// isFetching reports whether the next slot is on its way: in a snapshot, in a page, or with a vote. It is also true
// while the learner waits for a snapshot to be saved, because it could not apply more slots then.
func (l *Learner) isFetching() bool {
	return l.download.IsMoving(l.tick) || l.awaitsPage() && l.catchUp.isPageUseful() || l.awaitsValue() ||
		l.saver.AwaitsKeeper()
}

// requestPage asks a learner or an acceptor for the values from l.next on. It sets page.chosen if it knows that slot
// l.next is chosen, which is so when an acceptor is asked for that slot's missing value.
func (l *Learner) requestPage(id paxos.NodeID) {
	c := &l.catchUp
	if c.page = c.newRequest(id, l.next, l.tick); l.isLearner(id) {
		c.pulls[id] = c.page // its answer is accepted even after another node was asked
	} else {
		c.page.chosen = l.sources.requestedSlot == l.next
	}
	l.send(id, paxos.CatchUp{First: l.next})
}

// requestVotes asks an acceptor for its votes from slot first on, with digests in place of the values.
func (l *Learner) requestVotes(id paxos.NodeID, first paxos.Slot) {
	l.catchUp.pulls[id] = l.catchUp.newRequest(id, first, l.tick)
	l.send(id, paxos.CatchUp{First: first, Digests: true})
}

// requestFinish asks the proposers to get a value chosen in every slot from l.next to l.highestSeen. To do so, the
// leader sends values that are already chosen to all acceptors again, which is costly. So until the first pulls are
// answered or overdue, requestFinish sends an empty range, which asks the proposers to fill only the unused slots below
// its end.
func (l *Learner) requestFinish() {
	if l.isFetching() {
		return
	}
	m := paxos.Finish{First: l.next, Next: l.highestSeen + 1}
	if c := &l.catchUp; c.behindTicks < l.cfg.FinishTicks || c.behindPulls < pullsToAskAll ||
		l.awaitsFirstPage() || c.awaitsFirstVotes(l.known.Configuration.ListedAcceptors(), l.tick) {
		m.First = m.Next
	}
	l.sendAll(l.peers.Proposers, m)
	l.emit(paxos.Event{Kind: paxos.EventFinish, Slot: l.next, Count: int(l.highestSeen + 1 - l.next)})
}

// handleVoted counts a page of one acceptor's votes. Only a quorum of votes makes a value chosen. It ignores a late or
// duplicate page, unless the page has a value that was asked for, or may come from an acceptor's second disk. After a
// page that was expected, it fetches a snapshot if the acceptor has truncated the next slot, or else asks for any
// further votes.
func (l *Learner) handleVoted(from paxos.NodeID, m paxos.Voted) {
	c, disk := l.known.Configuration, paxos.StoreOf{Acceptor: from, Store: m.Store}
	if !l.checkVoter(from, m.Store, m.Life) || !l.trustsHistory(l.vouching.histories[disk]) {
		return
	}
	// If two disks of one acceptor are listed, both answer the same request.
	twoDisks := len(c.ListedDisks()) > len(c.ListedAcceptors())
	// A request for values (a page) is tracked apart from the requests for digests only (pulls).
	hasValues := len(m.Votes) > 0 && m.Votes[0].Value != nil
	isPage := (hasValues || len(m.Votes) == 0) && l.catchUp.matchPage(from, m.First)
	isPull := !isPage && l.catchUp.matchPull(from, m.First)
	if isPage || isPull || twoDisks || hasValues && m.First == l.sources.requestedSlot {
		l.countAll(disk, m.Votes)
	}
	switch {
	case !isPage && !isPull:
	case m.Floor > l.next:
		l.fetchSnapshot(m.Floor)
	case isPull && m.More && m.Next > m.First && m.Next < l.next+maxAhead:
		l.requestVotes(from, m.Next)
	}
}

// handleChosen applies a page of chosen entries from another listed learner.
func (l *Learner) handleChosen(from paxos.NodeID, m paxos.Chosen) {
	l.catchUp.matchPage(from, m.First)
	if !l.isLearner(from) || !l.catchUp.matchPull(from, m.First) || !l.trustsHistory(m.History) {
		return
	}
	l.vouching.notePeer(m.History)
	// The sender may have slots that the acceptors have lost. Only the slots below limit are safe to take.
	limit := l.vouching.limitFor(m.History, l.highestSeen, l.tick)
	if m.Watermark = min(m.Watermark, limit); m.Watermark > 0 {
		l.highestSeen = max(l.highestSeen, m.Watermark-1)
	}
	for i := 0; i < len(m.Entries) && m.Entries[i].Slot < limit; i++ {
		l.learn(&m.Entries[i])
	}
	before := l.next
	if l.advance(); l.next > before {
		l.following.source = from
	}
	if m.Floor > l.next {
		l.pull() // the sender no longer has the slot; try the acceptors
	}
	if n := len(m.Entries); n > 0 {
		l.emit(paxos.Event{Kind: paxos.EventCatchUp, Peer: from, Slot: m.First, Count: n})
		if l.next > before && l.next < m.Watermark && !l.awaitsPage() && !l.isFetching() {
			l.requestPage(from)
			l.catchUp.page.chosen = true
		}
	}
}

// learn records an entry that another learner has seen chosen.
func (l *Learner) learn(e *paxos.Entry) {
	v := paxos.Vote{Slot: e.Slot, Ballot: e.Ballot, Digest: e.Value.Digest(), Value: &e.Value}
	if e.Slot >= l.next {
		t := l.open.getOrCreate(e.Slot)
		l.noteFinding(t.Learn(v), t, v)
	} else if applied, kept := l.log.digest(e.Slot); kept && applied != v.Digest {
		l.failTwoValues(applied, v)
	}
}

// handleCatchUp sends a page of entries. Another learner gets an empty page until a quorum has vouched for this
// learner's history by storing it.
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

// KeepLog keeps the entries from slot first on for an archive, as long as they take at most bytes of memory. If first
// is 0, it keeps none.
func (l *Learner) KeepLog(first paxos.Slot, bytes int) {
	l.log.archiveFrom, l.log.archiveBytes = first, bytes
}

// Floor returns the first slot whose entry is in memory.
func (l *Learner) Floor() paxos.Slot { return l.log.floor }
