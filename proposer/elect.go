package proposer

import (
	"cmp"
	"maps"
	"slices"

	"paxos/paxos"
)

// maxBackoff bounds how often the range of the random wait is doubled;
// calmAfter is for how many election timeouts somebody must have led before it
// is small again; stride is by how much an acceptor lets its promise be raised.
const (
	maxBackoff = 5
	calmAfter  = 4
	stride     = 1 << 32
)

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// tickSurvey asks the acceptors what they last heard of a leader.
func (p *Proposer) tickSurvey() {
	if (p.tick-p.since)%p.cfg.SurveyTicks == 1%p.cfg.SurveyTicks {
		p.survey()
	}
}

func (p *Proposer) survey() {
	p.question++
	if p.adopt.Done() {
		p.sendAcceptors(paxos.Survey{Question: p.question})
		return
	}
	for _, id := range p.adopt.Candidates(p.cfg.Seeds, p.found) {
		p.send(id, paxos.Survey{Question: p.question})
	}
}

func (p *Proposer) surveyed(e *paxos.Envelope, m paxos.Surveyed) {
	if p.adopt.Hear(p.cfg.Seeds, e.From, e.Cluster, m) {
		p.reconfigured()
	}
	if !slices.Contains(p.acceptorIDs(), e.From) {
		return
	}
	// An answer to an older question, or to one of a former start, may be of
	// long ago.
	if m.Question+2 < p.question || m.Question > p.question {
		return
	}
	p.told(e.From, m)
	disk := paxos.StoreOf{Acceptor: e.From, Store: m.Store}
	if m.Standing != paxos.Member || !p.counts(disk, m.Life) {
		return
	}
	p.seen = max(p.seen, m.Promise.Number)
	p.surveys[disk] = surveyed{m, p.tick}
	p.noteKnows(disk, e.At)
	if p.phase == Following {
		// Every slot below an acceptor's floor or chosen watermark is chosen.
		p.chosen = max(p.chosen, m.Chosen, m.Floor)
	}
	p.stand()
}

// current gives a disk's survey if it is fresh enough to count.
func (p *Proposer) current(disk paxos.StoreOf) (surveyed, bool) {
	s, ok := p.surveys[disk]
	return s, ok && p.tick-s.tick <= 3*p.cfg.SurveyTicks
}

// answering counts the disks that answer this proposer and may vote. Who
// has just stepped down has asked nobody yet, and says what it knew as leader.
func (p *Proposer) answering() int {
	switch {
	case p.phase != Leading && p.fresh():
		return p.lastAnswering
	case !p.adopt.Done():
		return 0
	}
	return p.inForce().Count(p.answers)
}

// needed is how many disks must answer: for a leader to go on, and for another proposer to become one.
func (p *Proposer) needed() int {
	switch {
	case p.phase == Leading:
		return int(p.voters.Write)
	case !p.adopt.Done():
		return p.cfg.Seeds.Quorum()
	}
	return p.inForce().Lead()
}

// answers reports whether a disk that may vote answers this proposer.
func (p *Proposer) answers(disk paxos.StoreOf) bool {
	if p.phase == Leading {
		at, heard := p.heard[disk]
		return heard && p.tick-at < p.cfg.ElectionTicks
	}
	_, ok := p.current(disk)
	return ok
}

// fresh reports whether the proposer has followed for so short a time that its
// surveys say nothing yet.
func (p *Proposer) fresh() bool { return p.tick-p.since <= 3*p.cfg.SurveyTicks }

// leader is who leads as far as is known: a hint.
func (p *Proposer) leader() paxos.NodeID {
	if (p.phase == Leading || p.moving != nil) && p.stopping == nil {
		return p.cfg.Node
	}
	best := paxos.Ballot{}
	for disk := range p.surveys {
		if s, ok := p.current(disk); ok && int(s.Silent) < p.cfg.ElectionTicks && best.Less(s.Led) {
			best = s.Led
		}
	}
	if best.Proposer == p.cfg.Node && best.Start == p.cfg.Start {
		return "" // an attempt of this process; another one of its id may well lead
	}
	return best.Proposer
}

// silence reports whether a quorum of acceptors answers and has heard no
// leader for an election timeout, in answers to this question or a later one.
// One that is cut off from its peers, but not from the acceptors, so disturbs
// nobody. A disk that has promised in a later configuration is of no use to the ballot.
func (p *Proposer) silence(since paxos.Number) bool {
	c := p.inForce()
	return c.Count(func(disk paxos.StoreOf) bool {
		s, ok := p.current(disk)
		return ok && s.Question >= since && int(s.Silent) >= p.cfg.ElectionTicks && s.Promise.Config <= c.Number
	}) >= c.Lead()
}

// tickFollowing waits, where nobody leads, for a random time that grows with
// every failed attempt, and then asks the acceptors once more.
func (p *Proposer) tickFollowing() {
	if p.stopping != nil || !p.adopt.Done() || !p.silence(0) {
		p.wait, p.asked = -1, 0
		if p.calm++; p.calm >= calmAfter*p.cfg.ElectionTicks {
			p.failures = 0 // whoever duelled with this one has long won
		}
		return
	}
	p.calm = 0
	if p.wait < 0 {
		p.wait = p.dice.Below(p.patience() << min(p.failures, maxBackoff))
	}
	if p.wait > 0 {
		p.wait--
		return
	}
	if p.asked == 0 {
		p.survey()
		p.asked = p.question
	}
}

// stand begins an election if a quorum says, after the wait, that it still
// hears nobody: while this proposer waited another may have won.
func (p *Proposer) stand() {
	if p.phase == Following && p.asked != 0 && p.silence(p.asked) {
		p.campaign(p.inForce())
	}
}

// campaign begins phase 1 with a ballot above all that were heard of, once for
// every slot from the chosen watermark on. All up to the configuration's slot is chosen.
func (p *Proposer) campaign(in *paxos.Configuration) {
	p.seen, p.voters = p.number(), in
	p.ballot = paxos.Ballot{Config: in.Number, Number: p.seen, Proposer: p.cfg.Node, Start: p.cfg.Start}
	p.chosen = max(p.chosen, p.adopt.At()+1)
	p.phase, p.wait, p.asked = Preparing, -1, 0
	p.asking = p.collect(p.chosen, 0)
	p.event(paxos.Event{Kind: paxos.EventCampaign, Ballot: p.ballot, Slot: p.chosen})
	p.prepare()
}

// number is the next ballot's: above all that were heard of, but not further
// above any acceptor's promise than it takes, and above every own ballot, for
// a ballot is never used twice.
func (p *Proposer) number() paxos.Number {
	next := p.seen + 1
	for disk := range p.surveys {
		if s, ok := p.current(disk); ok {
			next = min(next, s.Promise.Number+stride)
		}
	}
	return max(next, p.ballot.Number+1)
}

func (p *Proposer) tickPreparing() {
	switch {
	case p.tick-p.asking.since >= p.cfg.ElectionTicks:
		p.stepDown(paxos.NoQuorum)
	case p.tick-p.asking.sent >= p.cfg.ResendTicks:
		p.prepare()
	}
}

// handover skips the wait: the leader is stopping, and asked this proposer. It
// prepares like any other. Where a higher ballot than the leader's was heard
// of, it is a late copy, and would only disturb who leads since.
func (p *Proposer) handover(m paxos.Handover) {
	p.event(paxos.Event{Kind: paxos.EventHandover, Ballot: m.Ballot})
	if p.phase == Following && p.adopt.Done() && p.stopping == nil && m.Ballot.Number >= p.seen && m.Ballot.Number-p.seen < 2 {
		p.seen = max(p.seen, m.Ballot.Number)
		p.campaign(p.inForce())
	}
}
