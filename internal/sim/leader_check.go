package sim

import (
	"slices"
	"time"

	"paxos/paxos"
)

// This file checks the messages of simulated leaders against the answers that they have received, and that
// they treat learners fairly. A World is one simulated run. World.object records a violation, which ends the run. The
// judge (package audit) knows the voters of each configuration.

// leaderEvidence records the acceptors' answers that a proposer has received, so that the checkers can verify its
// actions. Sets of disks are bit sets: see World.diskBit.
type leaderEvidence struct {
	// preempted is a ballot whose preemption the proposer learned of in an earlier turn. newlyPreempted is a ballot
	// whose preemption it learns of in this turn or the next.
	preempted, newlyPreempted paxos.Ballot
	// promised has the disks that promised each ballot. Two processes with the same id may get each other's answers.
	promised map[paxos.Ballot]uint64
	// ballot is the ballot of the last proposal. firstFree is the first slot in which the proposer could propose any
	// value under that ballot. accepted has the disks that accepted each slot.
	ballot    paxos.Ballot
	firstFree paxos.Slot
	accepted  map[paxos.Slot]uint64
	// firstUnchosen is the first slot that the proposer has not yet announced as chosen.
	firstUnchosen paxos.Slot
	// prepared is the ballot of the last Prepare. answeredAt is the tick at which each disk last answered a survey or a
	// heartbeat. turnTick is the tick at which the current turn began.
	prepared   paxos.Ballot
	answeredAt map[paxos.StoreOf]int
	turnTick   int
}

// recordAnswer records an acceptor's message to the proposer.
func (p *process) recordAnswer(from paxos.NodeID, m paxos.Message) {
	w, evidence := p.world, &p.evidence
	if evidence.answeredAt == nil {
		evidence.answeredAt, evidence.promised = map[paxos.StoreOf]int{}, map[paxos.Ballot]uint64{}
	}
	switch m := m.(type) {
	case paxos.Surveyed:
		evidence.answeredAt[paxos.StoreOf{Acceptor: from, Store: m.Store}] = p.tickCount
	case paxos.Heard:
		evidence.answeredAt[paxos.StoreOf{Acceptor: from, Store: m.Store}] = p.tickCount
	case paxos.Nack:
		c := p.proposer.Known().Configuration
		if m.Reason == paxos.Preempted && m.Ballot.Less(m.Promise) && m.Ballot.Config == m.Promise.Config &&
			evidence.newlyPreempted.Less(m.Ballot) && c != nil && c.ListsAcceptor(from) {
			evidence.newlyPreempted = m.Ballot
		}
	case paxos.Promise:
		evidence.promised[m.Ballot] |= w.diskBit(paxos.StoreOf{Acceptor: from, Store: m.Store})
	case paxos.Accepted:
		if m.Ballot != evidence.ballot {
			return
		}
		for _, slot := range m.Slots {
			evidence.accepted[slot] |= w.diskBit(paxos.StoreOf{Acceptor: from, Store: m.Store})
		}
	}
}

// checkLeaderMessage checks a message that a leader sends. A quorum must have promised the leader's exact ballot, and
// the leader must stop when it learns of a higher promise. It must stay within the window, and never stamp a new slot
// with a time below that of the applied log. It may announce a slot as chosen only after it has heard a quorum accept
// the slot under its exact ballot.
func (w *World) checkLeaderMessage(p *process, m paxos.Message) {
	switch m := m.(type) {
	case paxos.Prepare:
		w.checkReady(p, m.Ballot)
	case paxos.Heartbeat:
		w.checkBallot(p, m.Ballot, m.Chosen)
	case paxos.Accept:
		w.checkBallot(p, m.Ballot, m.Chosen)
		w.checkProposals(p, m)
	case paxos.Proposed:
		for _, at := range m.Placed {
			w.checkWriteQuorum(p, at.Slot)
		}
	}
}

// campaignDelayTicks is how long a leader may wait between finding a configuration ready and campaigning in it.
const campaignDelayTicks = 2

// checkReady checks a candidate in a configuration that has not begun (Since is 0). Enough of the new disks, and enough
// of the old ones, must have answered lately. Phase 1 takes promises from the old disks, so a phase 1 that cannot
// finish stops a working cluster.
func (w *World) checkReady(p *process, ballot paxos.Ballot) {
	evidence, c := &p.evidence, p.proposer.Known().Configuration
	if evidence.prepared == ballot {
		return
	}
	if evidence.prepared = ballot; c.Number != ballot.Config || c.Since != 0 {
		return
	}
	w.startRivalCampaign(p, ballot)
	answeredLately := func(disk paxos.StoreOf) bool {
		at, answered := evidence.answeredAt[disk]
		return answered && evidence.turnTick-at < w.scenario.ElectionTicks+campaignDelayTicks
	}
	for _, config := range []*paxos.Configuration{c, c.Before} {
		if n := config.Count(answeredLately); n < int(max(config.Read, config.Write)) {
			w.object("ready", p.host.id, 0,
				"it campaigns with ballot %v, but only %d disks of configuration %d answer it",
				ballot, n, config.Number)
		}
	}
}

// checkWriteQuorum checks that a write quorum has told the leader that it accepted slot.
func (w *World) checkWriteQuorum(p *process, slot paxos.Slot) {
	if n, voters := w.countVoters(p.evidence.ballot, p.evidence.accepted[slot]); n < int(voters.Write) {
		w.object("counted", p.host.id, slot,
			"the slot is announced as chosen, but only %d acceptors reported a vote under %v", n, p.evidence.ballot)
	}
}

// checkBallot checks that the leader may use ballot, and may announce the slots below chosen as chosen. The first
// message of a new ballot resets the evidence, and needs the promises of a quorum.
func (w *World) checkBallot(p *process, ballot paxos.Ballot, chosen paxos.Slot) {
	evidence := &p.evidence
	if ballot == evidence.preempted {
		w.object("preempted", p.host.id, 0, "it still leads under ballot %v, despite a higher promise", ballot)
	}
	if evidence.ballot == ballot {
		for ; evidence.firstUnchosen < chosen; evidence.firstUnchosen++ {
			w.checkWriteQuorum(p, evidence.firstUnchosen)
		}
		return
	}
	evidence.ballot, evidence.firstFree, evidence.accepted, evidence.firstUnchosen = ballot, p.proposer.Status().Next,
		map[paxos.Slot]uint64{},
		chosen
	if n, voters := w.countVoters(ballot, evidence.promised[ballot]); n < int(voters.Read) {
		w.object("counted", p.host.id, 0, "it leads under ballot %v, and %d acceptors promised it", ballot, n)
	}
}

// checkProposals checks that proposals stay within the window, and that the log time of new slots does not go back.
func (w *World) checkProposals(p *process, m paxos.Accept) {
	if w.highestBallot.Less(m.Ballot) {
		w.highestBallot = m.Ballot
	}
	for i := range m.Proposals {
		slot := m.Proposals[i].Slot
		if slot >= max(p.evidence.firstFree, m.Chosen+paxos.Slot(w.scenario.Window)) {
			w.object("window", p.host.id, slot,
				"the slot is proposed while the chosen log ends below slot %d; the window is %d",
				m.Chosen, w.scenario.Window)
		}
		if slot <= w.highestSlot {
			continue // proposed before
		}
		w.highestSlot = slot
		if m.Ballot.Less(w.highestBallot) {
			continue // from a deposed leader that does not know it yet
		}
		if at := m.Proposals[i].Value.Time; at < w.leases.latestTime {
			w.object("log-time", p.host.id, slot, "it is stamped with the time %d, and %d is applied", at,
				w.leases.latestTime)
		}
	}
}

// diskBit returns a disk's bit in sets of disks.
func (w *World) diskBit(disk paxos.StoreOf) uint64 {
	if w.diskBits[disk] == 0 {
		w.diskBits[disk] = 1 << (len(w.diskBits) % 64)
	}
	return w.diskBits[disk]
}

// countVoters counts the disks of a bit set that vote in the ballot's configuration. It also returns the voters of that
// configuration.
func (w *World) countVoters(ballot paxos.Ballot, set uint64) (int, *paxos.Set) {
	voters := w.judge.Voters(ballot.Config)
	if voters == nil {
		return 0, &paxos.Set{Read: 1, Write: 1}
	}
	return voters.Count(func(disk paxos.StoreOf) bool { return set&w.diskBits[disk] != 0 }), voters
}

// finishRequest is a learner's pending paxos.Finish, which asks the leader to complete the slots from first on. skipped
// counts how often the leader has served other requests since.
type finishRequest struct {
	learner paxos.NodeID
	ballot  paxos.Ballot
	first   paxos.Slot
	skipped int
}

// recordFinishRequests records the Finish messages in a proposer's inbox that the proposer must serve, because it leads
// and the slots are chosen.
func (p *process) recordFinishRequests() {
	for i := range p.inbox {
		e := &p.inbox[i].Envelope
		m, ok := e.Message.(paxos.Finish)
		if !ok || p.proposer == nil || p.role.Header().Check(*e) != nil {
			continue
		}
		s := p.proposer.Status()
		if !s.Leading || m.First < 1 || m.First >= min(m.Next, s.Chosen) {
			continue
		}
		at := slices.IndexFunc(p.finishRequests,
			func(w finishRequest) bool { return w.learner == e.From && w.ballot == s.Ballot })
		if at < 0 {
			at = len(p.finishRequests)
			p.finishRequests = append(p.finishRequests, finishRequest{learner: e.From, ballot: s.Ballot})
		}
		p.finishRequests[at].first = m.First
	}
}

// Turned implements node.Meter, and is called with the events of each turn of the loop. It checks that a leader serves
// Finish requests fairly: no request may wait while the leader serves more than two requests per learner. A request is
// dropped when it is served, when the ballot changes, or when its slot lies before the oldest listed configuration.
func (p *process) Turned(_ time.Time, _ int, events []paxos.Event) {
	w := p.world
	if len(events) > 0 {
		p.idleTicks = 0
	}
	for _, e := range events {
		if e.Kind != paxos.EventFinish || p.proposer == nil {
			continue
		}
		p.finishRequests = slices.DeleteFunc(p.finishRequests, func(old finishRequest) bool {
			return old.ballot != e.Ballot || old.first == e.Slot ||
				old.first < p.proposer.Known().Configuration.Lowest()
		})
		for i := range p.finishRequests {
			waiting := &p.finishRequests[i]
			if waiting.skipped++; waiting.skipped == 2*w.scenario.Learners+1 {
				w.object("turn", p.host.id, waiting.first,
					"%s waits for slots to be finished from here on, and %d times others had their turn",
					waiting.learner, waiting.skipped)
			}
		}
	}
}
