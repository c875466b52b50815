package proposer

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

// Bounds of what a new leader proposes again at once, and of one message.
const (
	againWindow     = 256
	maxFlightBytes  = 8 << 20
	maxMessageBytes = 1 << 20
)

// flying is a proposal that is not chosen yet.
type flying struct {
	value   paxos.Value
	size    int
	votes   map[paxos.StoreOf]bool
	begun   int      // the tick at which it was first sent
	sent    int      // the tick at which it was last sent
	copies  int      // how often
	waiters []waiter // who asked for each command; nil when proposed again
}

// waiter is who asked for a command, and in which of its attempts.
type waiter struct {
	asker   paxos.NodeID
	attempt paxos.Number
}

func compareWaiters(a, b waiter) int {
	return cmp.Or(cmp.Compare(a.asker, b.asker), cmp.Compare(a.attempt, b.attempt))
}

// propose takes a message's commands, if this proposer leads, and else says who
// does. A refusal here is certain, no Accept left for any of them, unless one
// of them is under way from before. Without room on the disks, only what frees
// some is taken.
func (p *Proposer) propose(from paxos.NodeID, m paxos.Propose) {
	if p.attempts.late(m) {
		return // a copy of a message that was answered: its answer stands
	}
	var why paxos.Reason
	switch leads := p.phase == Leading || p.moving != nil; {
	case p.stopping != nil:
		why = paxos.Stopping
	case !leads && p.answering() < p.needed() && (!p.fresh() || p.since > 0):
		why = paxos.NoQuorum
	case !leads:
		why = paxos.NotLeading
	case !p.queue.room(from, m.Commands, p.cfg):
		// All or none: one message gets one kind of answer.
		why = paxos.Overloaded
	}
	if why != paxos.NoReason {
		names := make([]paxos.CommandName, len(m.Commands))
		for i, c := range m.Commands {
			names[i] = c.Name()
		}
		// A copy of what is in the air is refused; what is in the air is not.
		flying := slices.ContainsFunc(names, p.underway)
		p.refuse(waiter{from, m.Attempt}, names, why, flying)
		return
	}
	p.queue.push(p.withRoom(m.Commands, waiter{from, m.Attempt}), waiter{from, m.Attempt})
	p.event(paxos.Event{Kind: paxos.EventPropose, Peer: from, Count: p.cfg.Counting.Of(m.Commands...)})
}

// diskFull reports whether commands must wait for room: where an acceptor that
// answers has little left, only what frees some is let in, so that no disk is
// filled to its end and there is a way back.
func (p *Proposer) diskFull() bool {
	if p.cfg.Frees == nil {
		return false
	}
	for disk, full := range p.full {
		if full && p.tick-p.heard[disk] < p.cfg.ElectionTicks && p.voters.Has(disk) {
			return true
		}
	}
	return false
}

// withRoom gives the commands that there is room for, and refuses the others
// for certain, except copies of what is under way. Only here is a part of a
// message refused: deletes that come with writes must pass.
func (p *Proposer) withRoom(commands []paxos.Command, w waiter) []paxos.Command {
	if !p.diskFull() {
		return commands
	}
	var taken []paxos.Command
	var refused []paxos.CommandName
	for _, c := range commands {
		if p.underway(c.Name()) || p.cfg.Frees(c) {
			taken = append(taken, c)
		} else {
			refused = append(refused, c.Name())
		}
	}
	if len(refused) > 0 {
		p.refuse(w, refused, paxos.DiskFull, false)
	}
	return taken
}

func (p *Proposer) refuse(to waiter, names []paxos.CommandName, why paxos.Reason, uncertain bool) {
	p.send(to.asker, paxos.Refused{Attempt: to.attempt, Commands: names, Reason: why, Uncertain: uncertain, Leader: p.leader(),
		Answering: uint32(p.answering()), Needed: uint32(p.needed())})
	p.event(paxos.Event{Kind: paxos.EventRefused, Peer: to.asker, Count: len(names), Reason: why})
}

func (p *Proposer) underway(name paxos.CommandName) bool { return p.queue.names[name] }

// pump proposes as much as the window allows: first what must be proposed
// again, then what waits, everything that waits into one slot, unless it is
// little beside what is in the air.
func (p *Proposer) pump() {
	var batch []paxos.Proposal
	size := 0
	send := func() {
		if len(batch) > 0 {
			p.sendVoters(paxos.Accept{Ballot: p.ballot, Chosen: p.chosen, Proposals: batch})
			p.event(paxos.Event{Kind: paxos.EventAccept, Ballot: p.ballot, Slot: batch[0].Slot, Count: len(batch)})
			batch, size = nil, 0
		}
	}
	for {
		proposal, waiters, ok := p.nextProposal()
		if !ok {
			break
		}
		if p.flight[proposal.Slot] != nil {
			continue // in the air already: the same value, in the same ballot
		}
		f := &flying{value: proposal.Value, size: proposal.Value.Size(), votes: map[paxos.StoreOf]bool{},
			begun: p.tick, sent: p.tick, copies: 1, waiters: waiters}
		p.flight[proposal.Slot] = f
		p.bytes += f.size
		p.airborne += len(f.waiters)
		// An event tells of slots in a row, and so must its message.
		if n := len(batch); n > 0 && (size+f.size > maxMessageBytes || proposal.Slot != batch[n-1].Slot+1) {
			send()
		}
		batch = append(batch, proposal)
		size += f.size
	}
	send()
}

func (p *Proposer) nextProposal() (paxos.Proposal, []waiter, bool) {
	if len(p.flight) > 0 && p.bytes >= maxFlightBytes || p.moving != nil {
		return paxos.Proposal{}, nil, false
	}
	if len(p.again) > 0 {
		if len(p.flight) >= againWindow {
			return paxos.Proposal{}, nil, false
		}
		proposal := p.again[0]
		p.again = p.again[1:]
		return proposal, nil, true
	}
	if p.queue.len() == 0 || p.next >= p.chosen+paxos.Slot(p.cfg.Window) {
		return paxos.Proposal{}, nil, false
	}
	if p.gathers() {
		return paxos.Proposal{}, nil, false
	}
	commands, waiters := p.queue.take(p.cfg.MaxBatch, p.cfg.MaxBatchBytes)
	proposal := paxos.Proposal{Slot: p.next, Value: paxos.Value{Time: p.now(), Commands: commands}}
	p.next++
	return proposal, waiters, true
}

// gatherBytes is how much is worth a slot of its own, whatever is in the air.
const gatherBytes = 64 << 10

// gathers reports whether what waits had better wait for a landing: a slot costs
// about the same for one command as for a hundred, and much more is in the air,
// whose answers bring more (J. Nagle's rule, RFC 896, for slots).
func (p *Proposer) gathers() bool {
	return len(p.flight) > 0 && p.queue.bytes < gatherBytes && p.queue.len() < min(p.airborne/2, p.cfg.MaxBatch)
}

// now continues log time from the last stamp that a quorum reported, by this
// proposer's ticks: an outage expires nothing, and the log's time never goes
// back.
func (p *Proposer) now() paxos.LogTime {
	now := p.timeBase + paxos.LogTime(uint64(p.tick-p.timeTick)*p.cfg.TickMillis)
	p.lastTime = max(p.lastTime, now)
	return p.lastTime
}

// accepted counts phase 2b as a set of disks per slot, all in the own
// ballot; a quorum makes the value chosen.
func (p *Proposer) accepted(from paxos.NodeID, m paxos.Accepted) {
	disk := paxos.StoreOf{Acceptor: from, Store: m.Store}
	if !p.hearing(disk, m.Life, m.Ballot) || !p.voters.Has(disk) {
		return
	}
	for _, slot := range m.Slots {
		f := p.flight[slot]
		if f == nil {
			continue
		}
		f.votes[disk] = true
		if len(f.votes) < int(p.voters.Write) {
			continue
		}
		p.event(paxos.Event{Kind: paxos.EventChosen, Ballot: p.ballot, Slot: slot, Count: p.cfg.Counting.Of(f.value.Commands...)})
		p.delays.Note(p.tick - f.begun)
		for i, w := range f.waiters {
			c := &f.value.Commands[i]
			placed := paxos.Placed{Session: c.Session, Sequence: c.Sequence, Slot: slot, Position: uint32(i)}
			p.placed[w.asker] = append(p.placed[w.asker], placed)
			for _, other := range p.queue.resent(c.Name()) {
				if other.asker != w.asker {
					p.placed[other.asker] = append(p.placed[other.asker], placed)
				}
			}
		}
		p.land(slot, f)
	}
	p.raiseChosen()
}

// land takes a proposal out of the air.
func (p *Proposer) land(slot paxos.Slot, f *flying) {
	delete(p.flight, slot)
	p.bytes -= f.size
	p.airborne -= len(f.waiters)
	if f.waiters != nil {
		for i := range f.value.Commands {
			p.queue.forget(f.value.Commands[i].Name())
		}
	}
}

// raiseChosen moves the watermark over every slot that was proposed and is no
// longer in the air.
func (p *Proposer) raiseChosen() {
	end := p.next
	if len(p.again) > 0 {
		end = min(end, p.again[0].Slot)
	}
	for p.chosen < end {
		if _, flying := p.flight[p.chosen]; flying {
			return
		}
		p.chosen++
	}
}

// hearing notes that an acceptor answers this leader, in this ballot.
func (p *Proposer) hearing(disk paxos.StoreOf, life paxos.Life, ballot paxos.Ballot) bool {
	if !p.counts(disk, life) || p.phase != Leading || ballot != p.ballot {
		return false
	}
	p.heard[disk] = p.tick
	p.heardOf(disk.Acceptor)
	return true
}

// nack takes a refusal. Who hears of a higher ballot steps down at once.
func (p *Proposer) nack(from paxos.NodeID, m paxos.Nack) {
	if m.Ballot != p.ballot || p.phase == Following || !p.adopt.Configuration.ListsAcceptor(from) {
		return
	}
	switch m.Reason {
	case paxos.Preempted:
		p.seen = max(p.seen, m.Promise.Number)
		// One disk that has promised in the next configuration unseats nobody: its newcomers may be dead by now.
		if p.ballot.Less(m.Promise) && m.Promise.Config == p.ballot.Config {
			p.stepDown(paxos.Preempted)
		}
	case paxos.BelowFloor:
		// Somebody led since and truncated: this proposer's view is old.
		p.stepDown(paxos.Preempted)
		p.chosen = max(p.chosen, m.Floor)
	case paxos.TooFar:
		// Some other acceptor's promise is far above this one's; the next
		// ballot goes up in a stride that this one takes.
		if p.phase == Preparing {
			p.stepDown(paxos.TooFar)
		}
	case paxos.TwoValues:
		p.broken("%s holds another value for slot %d under ballot %v", from, m.Slot, m.Ballot)
	}
}

func (p *Proposer) tickLeading() {
	if p.answering() < p.needed() {
		p.stepDown(paxos.NoQuorum)
		return
	}
	if p.tick%p.cfg.HeartbeatTicks == 0 {
		p.beat()
	}
	switch c := p.asking; {
	case c == nil:
	case p.tick-c.since >= p.cfg.ElectionTicks:
		p.asking = nil // old disks that are gone must not hold up other slots; learners ask again
	case p.tick-c.sent >= p.cfg.ResendTicks:
		p.prepare()
	}
	p.grant()
	p.resend()
	p.tickStopping()
}

func (p *Proposer) beat() {
	p.beats++
	p.sendAcceptors(paxos.Heartbeat{Ballot: p.ballot, Count: p.beats, Chosen: p.chosen})
}
