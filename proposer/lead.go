package proposer

import (
	"slices"

	"paxos/paxos"
)

// These handlers run phase 2, whose rules are in phase2.go. The leader queues commands (handlePropose), proposes a
// batch of them for each slot (sendAccepts), and counts the votes until the slot is chosen (handleAccepted). Votes are
// counted per disk: an acceptor's id and its store id.

// maxAcceptBytes is the size at which an Accept with several proposals is split.
const maxAcceptBytes = 1 << 20

// handlePropose queues the commands of m, or refuses them and names the leader. Unless the refusal is marked
// Uncertain, no Accept was sent for the commands, so the client may report "not applied".
func (p *Proposer) handlePropose(from paxos.NodeID, m paxos.Propose) {
	if p.attempts.isStaleElseRecord(m) {
		return // admitting a late duplicate could contradict an earlier refusal
	}
	w := waiter{from, m.Attempt}
	if why := p.refusalReason(from, m.Commands); why != paxos.NoReason {
		names := make([]paxos.CommandName, len(m.Commands))
		for i, c := range m.Commands {
			names[i] = c.Name()
		}
		// A command that is pending from an earlier attempt may still be chosen.
		p.refuse(w, names, why, slices.ContainsFunc(names, p.queue.isPending))
		return
	}
	p.queue.push(p.admit(m.Commands, w), w)
	p.emit(paxos.Event{Kind: paxos.EventPropose, Peer: from, Count: p.cfg.Counting.Of(m.Commands...)})
}

// refusalReason returns why to refuse all commands of a message, or paxos.NoReason.
func (p *Proposer) refusalReason(from paxos.NodeID, commands []paxos.Command) paxos.Reason {
	// A proposer that has just started does not yet know how many acceptors answer.
	knowsAnswering := !p.election.justBeganFollowing(p.tick) || p.election.followingSince > 0
	switch leads := p.lead != nil; {
	case p.stopping != nil && (leads || !p.stopping.isHold()):
		return paxos.Stopping
	// With a route to a leader, our own count says nothing about the quorum.
	case !leads && knowsAnswering && p.countAnswering() < p.quorumNeeded() && !p.forwarder.hasRoute():
		return paxos.NoQuorum
	case !leads:
		return paxos.NotLeading
	case !p.queue.hasRoom(from, commands, p.cfg.MaxWaiting, p.cfg.MaxWaitingBytes):
		return paxos.Overloaded
	}
	return paxos.NoReason
}

// admit returns the commands that may be queued, and refuses the rest. While no quorum has room,
// it admits only commands that free space or are already pending, so that the cluster can recover.
// This is the only place that refuses part of a message: a delete must pass even if it arrives with writes.
func (p *Proposer) admit(commands []paxos.Command, w waiter) []paxos.Command {
	if !p.diskFull() {
		return commands
	}
	var admitted []paxos.Command
	var refused []paxos.CommandName
	for _, c := range commands {
		if p.queue.isPending(c.Name()) || p.cfg.AddsNoData(c) {
			admitted = append(admitted, c)
		} else {
			refused = append(refused, c.Name())
		}
	}
	if len(refused) > 0 {
		p.refuse(w, refused, paxos.DiskFull, false)
	}
	return admitted
}

// diskFull reports whether a write needs the vote of a nearly full disk.
func (p *Proposer) diskFull() bool {
	return p.cfg.AddsNoData != nil && p.lead.needsFullDisk(p.voters, p.isAnsweringLeader)
}

// skipsFullDisk reports whether a disk gets no proposals, because it is nearly full and a quorum has room. The disk
// keeps the rest of its room for the deletes and renewals that need its vote if another acceptor fails.
func (p *Proposer) skipsFullDisk(disk paxos.StoreOf) bool {
	return p.lead.full[disk] && p.cfg.AddsNoData != nil && !p.diskFull()
}

func (p *Proposer) refuse(to waiter, names []paxos.CommandName, why paxos.Reason, uncertain bool) {
	p.send(to.sender, paxos.Refused{Attempt: to.attempt, Commands: names, Reason: why, Uncertain: uncertain,
		Leader: p.leader(), Answering: uint32(p.countAnswering()), Needed: uint32(p.quorumNeeded())})
	p.emit(paxos.Event{Kind: paxos.EventRefused, Peer: to.sender, Count: len(names), Reason: why})
}

// sendAccepts is phase 2a. It sends every proposal that is due, several slots per Accept.
func (p *Proposer) sendAccepts() {
	if !p.proposals.HasUnsent() && p.queue.len() == 0 {
		return
	}
	var batch []paxos.Proposal
	size, room, requests := 0, p.flow.room(p.voters, p.skipsFullDisk), p.flow.newRequests(p.voters, p.skipsFullDisk,
		p.tick)
	send := func() {
		if len(batch) > 0 {
			p.sendVoters(paxos.Accept{Ballot: p.ballot, Chosen: p.proposals.Chosen, Proposals: batch})
			p.emit(paxos.Event{Kind: paxos.EventAccept, Ballot: p.ballot, Slot: batch[0].Slot, Count: len(batch)})
			batch, size = nil, 0
		}
	}
	for p.lead.maySend(room) {
		proposal, waiters, ok := p.nextProposal(room)
		if !ok {
			break
		}
		inflight := p.lead.addInflight(proposal, waiters, requests, p.tick)
		if inflight == nil {
			continue // already in flight, with the same value and ballot
		}
		room -= inflight.size
		// An Accept holds only consecutive slots, because its event describes a range.
		if n := len(batch); n > 0 && (size+inflight.size > maxAcceptBytes || proposal.Slot != batch[n-1].Slot+1) {
			send()
		}
		batch = append(batch, proposal)
		size += inflight.size
	}
	send()
}

// nextProposal returns the next proposal and the waiters for its commands, or false if none is due. A waiter is a
// sender that awaits the outcome of a command, and room is how many bytes flow control still allows. The values that
// phase 1 dictated come first. Then queued commands fill new slots. Within the window a command never waits for an
// earlier slot: client services form the batches.
func (p *Proposer) nextProposal(room int) (_ paxos.Proposal, waiters []waiter, ok bool) {
	switch {
	case p.proposals.HasUnsent():
		ok = len(p.lead.inflight) < repeatWindow
	case p.queue.len() > 0 && p.hasRoomInWindow():
		var commands []paxos.Command
		commands, waiters = p.queue.take(p.cfg.MaxBatch, min(p.cfg.MaxBatchBytes, room))
		p.proposals.Append(p.newValue(commands))
		ok = true
	}
	if !ok {
		return paxos.Proposal{}, nil, false
	}
	return p.proposals.Take(), waiters, true
}

// hasRoomInWindow reports whether the next free slot is less than Window slots ahead of the chosen watermark (α in
// Paxos Made Simple, section 3).
func (p *Proposer) hasRoomInWindow() bool {
	return p.proposals.Next < p.proposals.Chosen+paxos.Slot(p.cfg.Window)
}

// newValue returns a value for the end of the log. Its Author identifies our ballot (see paxos.History). If the value
// has a large body, Checksums makes its digest cheaper (see paxos.Digest). Each of the two fields is set only if the
// cluster's version has it.
func (p *Proposer) newValue(commands []paxos.Command) paxos.Value {
	if p.lead.author == 0 && p.hasVersion(paxos.HistoryVersion) {
		p.lead.author = p.ballot.Author()
	}
	v := paxos.Value{Time: p.lead.logTime(p.tick, p.cfg.TickMillis), Commands: commands, Author: p.lead.author}
	v.Checksums = v.Author != 0 && v.HasLargeBody() && p.hasVersion(paxos.ChecksumsVersion)
	return v
}

func (p *Proposer) hasVersion(v paxos.Number) bool {
	return p.cfg.Version != nil && p.cfg.Version() >= v
}

// handleAccepted counts the votes of phase 2b, and tells everyone who sent a command where it was chosen.
func (p *Proposer) handleAccepted(from paxos.NodeID, m paxos.Accepted) {
	disk := paxos.StoreOf{Acceptor: from, Store: m.Store}
	if !p.recordReply(disk, m.Life, m.Ballot) || !p.voters.Has(disk) {
		return
	}
	for _, slot := range p.proposals.Add(disk, m, p.voters.IsWriteQuorum) {
		inflight := p.lead.removeInflight(slot)
		p.emit(paxos.Event{Kind: paxos.EventChosen, Ballot: p.ballot, Slot: slot,
			Count: p.cfg.Counting.Of(inflight.value.Commands...)})
		p.flow.delays.Note(p.tick - inflight.firstSent)
		for i, w := range inflight.waiters {
			c := &inflight.value.Commands[i]
			placed := paxos.Placed{Session: c.Session, Sequence: c.Sequence, Slot: slot, Position: uint32(i)}
			p.pendingReplies[w.sender] = append(p.pendingReplies[w.sender], placed)
			for _, other := range p.queue.retriesOf(c.Name()) {
				if other.sender != w.sender {
					p.pendingReplies[other.sender] = append(p.pendingReplies[other.sender], placed)
				}
			}
			p.queue.forget(c.Name())
		}
	}
}

// handleHeard handles an acceptor's reply to a heartbeat.
func (p *Proposer) handleHeard(e *paxos.Envelope, m paxos.Heard) {
	if disk := (paxos.StoreOf{Acceptor: e.From, Store: m.Store}); p.recordReply(disk, m.Life, m.Ballot) {
		p.lead.full[disk] = m.Full
		p.readiness.record(disk, e.At, p.adoption.Configuration, p.tick)
	}
}

// recordReply reports whether a reply counts for the ballot that we lead. If so, it records that the
// disk is alive.
func (p *Proposer) recordReply(disk paxos.StoreOf, life paxos.Life, ballot paxos.Ballot) bool {
	if !p.messageCounts(disk, life) || p.phase != Leading || !p.proposals.IsFor(ballot) {
		return false
	}
	p.noteAlive(disk)
	return true
}

func (p *Proposer) noteAlive(disk paxos.StoreOf) {
	if p.phase == Leading {
		p.lead.lastHeard[disk] = p.tick
	}
	p.stats.noteContact(disk.Acceptor, p.tick)
}

// isAnsweringLeader reports whether a disk counts as answering the ballot that we lead.
func (p *Proposer) isAnsweringLeader(disk paxos.StoreOf) bool {
	at, heard := p.lead.lastHeard[disk]
	return heard && (p.tick-at < p.cfg.ElectionTicks || p.flow.isSlowButReachable(disk.Acceptor, at, p.tick))
}

// handleNack handles an acceptor's refusal of our ballot. A leader or candidate that learns of a
// higher ballot steps down at once.
func (p *Proposer) handleNack(from paxos.NodeID, m paxos.Nack) {
	if m.Ballot != p.ballot || p.phase == Following || !p.isAcceptor(from) || p.trust.disputes(from) {
		return
	}
	p.flow.noteRefusal(from, p.tick)
	switch m.Reason {
	case paxos.Preempted:
		p.election.noteBallot(m.Promise)
		// Keep our ballot if the higher one belongs to the next configuration. That configuration's new acceptors
		// may have died, and then nobody could lead in it.
		if p.ballot.Less(m.Promise) && m.Promise.Config == p.ballot.Config {
			p.stepDown(paxos.Preempted)
		}
	case paxos.BelowFloor:
		p.handleBelowFloor(m)
	case paxos.TooFar:
		// Our number is too far above this acceptor's promise. The next campaign will take a smaller step.
		if p.phase == Preparing {
			p.stepDown(paxos.TooFar)
		}
	case paxos.TwoValues:
		p.failInvariant("%s holds another value for slot %d under ballot %v", from, m.Slot, m.Ballot)
	}
}

// handleBelowFloor handles the refusal of a slot that is chosen and truncated. That is harmless if we knew that the
// slot was chosen, and only proposed it again for a learner. Otherwise another leader has got slots chosen that we do
// not know of, so we step down.
func (p *Proposer) handleBelowFloor(m paxos.Nack) {
	var inflight *inflightSlot
	if p.lead != nil {
		inflight = p.lead.inflight[m.Slot]
	}
	if chosen := p.proposals.Chosen; m.Slot >= chosen || m.Floor > chosen ||
		inflight != nil && inflight.waiters != nil {
		p.stepDown(paxos.Preempted) // our view of the log is out of date
		p.proposals.Chosen = max(chosen, m.Floor)
	} else if inflight != nil {
		// We proposed the slot again, for a slow learner.
		p.lead.removeInflight(m.Slot)
		p.proposals.Forget(m.Slot)
	}
}

// tickLeading steps down if it hears no quorum, and otherwise runs the leader's timers.
func (p *Proposer) tickLeading() {
	if p.countAnswering() < p.quorumNeeded() {
		p.stepDown(paxos.NoQuorum)
		return
	}
	if p.tick%p.cfg.HeartbeatTicks == 0 {
		p.sendHeartbeat()
	}
	p.tickFinish()
	p.resendAccepts()
	p.tickStopping()
}

func (p *Proposer) sendHeartbeat() {
	p.stats.heartbeats++
	p.sendAcceptors(paxos.Heartbeat{Ballot: p.ballot, Count: p.stats.heartbeats, Chosen: p.proposals.Chosen})
}

// resendAccepts resends each overdue slot to the acceptors that have not voted for it, unless it is still on its way.
func (p *Proposer) resendAccepts() {
	for _, slot := range sortedKeys(p.lead.inflight) {
		inflight := p.lead.inflight[slot]
		if p.tick-inflight.lastSent < p.flow.delays.Wait(inflight.sends) {
			continue
		}
		inflight.lastSent, inflight.requests = p.tick, slices.Clone(inflight.requests)
		inflight.sends++
		for i, disk := range p.voters.Disks {
			if !p.proposals.votes[slot][disk] && !p.skipsFullDisk(disk) &&
				!p.flow.awaitsAnswer(inflight.requests[i], p.tick) {
				inflight.requests[i] = p.cfg.Links.NewRequest(disk.Acceptor, p.tick)
				p.send(disk.Acceptor, paxos.Accept{Ballot: p.ballot, Chosen: p.proposals.Chosen,
					Proposals: []paxos.Proposal{{Slot: slot, Value: inflight.value}}})
			}
		}
	}
}
