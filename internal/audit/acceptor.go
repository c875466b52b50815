package audit

import "paxos/paxos"

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A judge that is
// not Live reads the traces of the processes one after another, so it may see an effect before its cause.

// acceptor tracks everything that an acceptor has made durable on one disk. A turn of the node's loop writes before it
// sends, and each message may describe any moment of the turn. So the judge keeps both the durable state at the start
// of the turn, and everything that the turn wrote.
type acceptor struct {
	id  paxos.NodeID
	bit uint64 // its bit in sets of disks; 0 until a configuration lists the disk

	identity   paxos.Identity   // the last identity that was written
	identities []paxos.Identity // all identities during this turn, oldest first
	// standing differs from identity.Standing if the process has reported that it is blank or mute, or has started with
	// another disk.
	standing        paxos.Standing
	nextStanding    paxos.Standing // the standing from the next turn on, if hasNextStanding is set
	hasNextStanding bool

	promise     paxos.Ballot   // the durable promise
	promises    []paxos.Ballot // all durable promises during this turn, oldest first
	sentPromise paxos.Ballot   // the highest promise that it has sent

	floor, floorBefore     paxos.Slot  // now, and before this turn
	highest, highestBefore paxos.Slot  // the highest slot with a vote: now, and before this turn
	turnVotes              []*proposal // the votes of this turn

	// The acceptor may have cast votes that the judge has not seen: in any slot if absent is set, in the slots below
	// untracedBelow, and in untracedSlots, where its disk held a vote that no trace reported.
	absent        bool
	untracedBelow paxos.Slot
	untracedSlots map[paxos.Slot]bool
}

func newAcceptor(id paxos.NodeID) *acceptor {
	a := &acceptor{id: id, floor: 1, untracedSlots: map[paxos.Slot]bool{}}
	a.endTurn()
	return a
}

// endTurn forgets the earlier moments of the turn, so that the next turn starts from the current state. If the acceptor
// has reported that it is blank or mute, that takes effect now, unless the turn also wrote a new identity.
func (a *acceptor) endTurn() {
	for _, prop := range a.turnVotes {
		prop.turnVoters &^= a.bit
	}
	if a.hasNextStanding && len(a.identities) <= 1 {
		a.standing = a.nextStanding
	}
	a.turnVotes, a.hasNextStanding = a.turnVotes[:0], false
	a.promises = append(a.promises[:0], a.promise)
	a.identities = append(a.identities[:0], a.identity)
	a.floorBefore, a.highestBefore = a.floor, a.highest
}

// recordPromise raises the durable promise to b, if b is higher.
func (a *acceptor) recordPromise(b paxos.Ballot) {
	if a.promise.Less(b) {
		a.promise = b
		a.promises = append(a.promises, b)
	}
}

// checkRecord checks one record. A written promise must never decrease (rule promise-regress). An acceptor that is not
// a member may write only its identity and the beginning of its log (rule no-vote).
func (j *Judge) checkRecord(p *process, a *acceptor, r paxos.Record) {
	if i, ok := r.(paxos.IdentityRecord); ok {
		j.checkWrittenIdentity(p, i.Identity)
		return
	}
	if a.standing != paxos.Member && !(a.standing == paxos.Forming && isLogStart(r)) {
		j.addObjection(NoVote, p, 0, "writes a record of kind %d as an acceptor that is %v", r.RecordKind(), a.standing)
	}
	switch r := r.(type) {
	case paxos.PromisedRecord:
		j.counts.Promises++
		if !a.promise.Less(r.Ballot) {
			j.addObjection(PromiseRegress, p, 0, "writes the promise %v after the promise %v", r.Ballot, a.promise)
		}
		j.checkConfigurationOrder(p, a, r.Ballot)
		j.checkKnowsConfiguration(p, a, r.Ballot)
		a.recordPromise(r.Ballot)
	case paxos.AcceptedRecord:
		if r.Ballot.Less(a.promise) {
			j.addObjection(PromiseRegress, p, 0, "accepts under ballot %v after the promise %v", r.Ballot, a.promise)
		}
		j.checkConfigurationOrder(p, a, r.Ballot)
		j.checkMayVote(p, a, r.Ballot)
		a.recordPromise(r.Ballot)
		j.checkClaim(p, leaderClaim, r.Chosen)
		for i := range r.Proposals {
			j.checkWrittenVote(p, a, r.Ballot, &r.Proposals[i])
		}
	case paxos.FloorRecord:
		if r.Promise.Less(a.promise) {
			j.addObjection(PromiseRegress, p, 0, "writes the promise %v with a floor after the promise %v", r.Promise,
				a.promise)
		}
		a.recordPromise(r.Promise)
		if isLogStart(r) {
			j.checkLogStart(p, a, r)
		} else {
			j.checkWrittenFloor(p, a, r.Floor)
		}
	case paxos.HistoryRecord:
		j.checkHistoryRecord(p, &r.History)
	default:
		j.addObjection(Identity, p, 0, "writes a record of unknown kind %d", r.RecordKind())
	}
}

// checkHistoryRecord checks a stored history, which lists eras: runs of slots whose values have the same author
// (leader). The chosen value in the first slot of each era must have that era's author.
func (j *Judge) checkHistoryRecord(p *process, h *paxos.History) {
	for _, era := range h.Eras {
		if value, chosen := j.Chosen(era.First); chosen && value.Author != era.Author {
			j.addObjection(AppliedChosen, p, era.First, "keeps a history with another value than the chosen one")
		}
	}
}

// checkWrittenVote checks and records one written vote. Its slot must not be truncated, and a Live judge must have seen
// a leader propose its value.
func (j *Judge) checkWrittenVote(p *process, a *acceptor, ballot paxos.Ballot, v *paxos.Proposal) {
	if v.Slot < a.floor {
		j.addObjection(BelowFloor, p, v.Slot, "accepts below its floor %d", a.floor)
	}
	prop := j.recordProposal(p, v.Slot, ballot, &v.Value)
	if j.options.Live && !prop.sent {
		j.addObjection(SafeProposal, p, v.Slot, "accepts %v under ballot %v, which nobody proposed",
			prop.hash(), ballot)
	}
	j.recordVote(p, a, v.Slot, prop)
}

// Found tells the judge what an acceptor's process found on its disk when it started, as node.OpenDisk returns it. mute
// says why the disk must not vote, or is "". The disk must hold everything that was written before. Any further records
// come from a turn that crashed before it was reported. Without a call of Found, the judge assumes that the disk holds
// what Wrote has reported.
func (j *Judge) Found(node paxos.NodeID, process uint64, id paxos.Identity, records []paxos.Record, mute string) {
	p := j.process(node, process)
	j.counts.Found++
	defer func() { p.disk.endTurn() }()
	wasMember := p.disk != nil && p.disk.identity.Standing == paxos.Member
	switch {
	case id.Standing == paxos.Blank && mute == "":
		if p.disk = newAcceptor(node); wasMember {
			j.counts.Lost++
		}
		return
	case mute != "" || id.Node != node || wasMember && j.disks[id.Disk()] == nil && id.Configuration == nil:
		p.disk = newAcceptor(node)
		if p.disk.standing = paxos.Mute; wasMember || id.Standing == paxos.Member {
			j.counts.Lost++
		}
		return
	}
	if j.useDisk(p, id.Disk()); !sameIdentity(&p.disk.identity, &id) {
		j.checkWrittenIdentity(p, id)
	}
	p.disk.standing = id.Standing
	j.checkJournal(p, p.disk, records)
}

// checkJournal compares the records found at a start with everything that the acceptor has written: the promise, the
// floor and each vote must still be there. It then adopts the journal as the acceptor's durable state.
func (j *Judge) checkJournal(p *process, a *acceptor, records []paxos.Record) {
	var promise paxos.Ballot
	floor := paxos.Slot(1)
	votes := map[paxos.Slot]paxos.Ballot{}
	for _, r := range records {
		if isLogStart(r) && a.floor == 1 && a.highest == 0 {
			j.checkLogStart(p, a, r.(paxos.FloorRecord)) // written by a turn that crashed before it was reported
		}
		switch r := r.(type) {
		case paxos.PromisedRecord:
			promise = r.Ballot
		case paxos.AcceptedRecord:
			promise = r.Ballot
			for i := range r.Proposals {
				votes[r.Proposals[i].Slot] = r.Ballot
			}
		case paxos.FloorRecord:
			promise, floor = r.Promise, max(floor, r.Floor)
		}
	}
	if promise.Less(a.promise) {
		j.addObjection(PromiseRegress, p, 0, "finds the promise %v on its disk, where %v was written", promise,
			a.promise)
	}
	if floor < a.floor {
		j.addObjection(BelowFloor, p, 0, "finds the floor %d on its disk, where %d was written", floor, a.floor)
	}
	for at := floor; at <= a.highest; at++ {
		if s := j.slots.find(at); s != nil {
			if prop := s.latestVote(a.bit, paxos.Ballot{}); prop != nil && votes[at].Less(prop.ballot) {
				j.addObjection(VoteLost, p, at,
					"finds its vote under ballot %v on its disk, where one under %v was written",
					votes[at], prop.ballot)
			}
		}
	}
	// If the node's first trace starts with a floor, the slots below it were chosen before tracing began.
	if !j.options.Live && len(p.node.processes) == 1 && floor > j.firstTracked {
		j.firstTracked = floor
		j.chosenBelow = max(j.chosenBelow, floor)
		j.advanceWatermark()
	} else if !j.options.Live && floor > a.floor {
		a.untracedBelow = max(a.untracedBelow, floor) // a process without a trace has raised the floor
	}
	for _, r := range records {
		if r, ok := r.(paxos.AcceptedRecord); ok {
			for i := range r.Proposals {
				v := &r.Proposals[i]
				prop := j.recordProposal(p, v.Slot, r.Ballot, &v.Value)
				if prop.voters&a.bit == 0 && !j.options.Live {
					a.untracedSlots[v.Slot] = true
				}
				j.recordVote(p, a, v.Slot, prop)
			}
		}
	}
	a.promise, a.floor = promise, max(a.floor, floor)
}
