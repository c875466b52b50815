package scene

import (
	"fmt"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var electionScene = &Scene{
	Name:  "election",
	Title: text("The leader dies", "O líder morre"),
	About: text("Heartbeats stop, timeouts differ, and a new leader finishes what the old one left half done.",
		"Os heartbeats param, as esperas diferem, e um novo líder termina o que o antigo deixou pela metade."),
	Local:     true,
	steps:     6,
	proposers: 3,
	acceptors: 3,
	script:    election,
}

// maxAttempts is how often a scene tries to get a write to a leader that is cut off, before that leader steps down.
const maxAttempts = 5

// election is the script of electionScene. The leader dies in the middle of a write, which its successor finishes.
func election(p *playback) {
	// The scene kills the leader, so the leader must not share a process with the client service that the scene uses.
	p.moveLeaderOffOwnMachine()
	for _, id := range p.acceptors {
		state, _ := p.state(id)
		// Led is the ballot of the last leader that the acceptor has heard from. p.check fails the scene if it differs.
		p.check(state.Led == p.ballot, "%s does not hear the leader", id)
	}
	p.narrate(text("%s leads with ballot %s. It sends heartbeats to the acceptors, and while they hear them, no other "+
		"proposer campaigns.",
		"%s lidera com o ballot %s. Ele envia heartbeats aos acceptors e, enquanto eles os ouvem, nenhum outro "+
			"proposer se candidata.", p.leader, p.ballot))
	p.quiz(text("The leader will die in the middle of a write that only one acceptor has. A new leader hears of that "+
		"value. What must it do?",
		"O líder vai morrer no meio de uma escrita que só um acceptor tem. Um novo líder fica sabendo desse valor. "+
			"O que deve fazer?"), 1,
		text("Discard it", "Descartá-lo"), text("Propose it again", "Propô-lo de novo"),
		text("Wait for the old leader", "Esperar pelo líder antigo"))

	voter, slot := p.acceptors[0], paxos.Slot(0) // with machines, this acceptor is in the scene's own process
	for try := 0; slot == 0 && p.err == nil; try++ {
		p.check(try < maxAttempts, "the leader stepped down each time before the write reached it")
		p.admitRetry(try)
		p.restoreCluster()
		p.moveLeaderOffOwnMachine()
		slot = p.killLeaderMidWrite(voter)
	}
	// If two proposers were elected in turn, the one that got the slot chosen counts.
	old, winner := p.ballot.String(), p.seen.inSlots(slot).ofKind("chosen").first().Ballot
	elected := p.awaitEvent("a proposer was elected",
		func() events { return p.seen.ofKind("elected").ofBallot(winner) })
	p.label(slot, old, "red")
	p.narrate(text(
		"%s sent Accept for “red” in slot %d. We have cut some links, so only %s received it. Then the leader "+
			"died without warning.",
		"%s enviou Accept com “red” no slot %d. Cortamos algumas conexões, e só %s o recebeu. Depois o líder morreu "+
			"sem aviso.",
		p.leader, slot, voter), p.seen.inSlots(slot).ofBallot(old))

	backoffs := p.backoffsBefore(elected)
	p.check(len(backoffs) > 0, "no proposer waited before its campaign")
	remark := Text{}
	if !hasShortestBackoff(elected.Node, backoffs) {
		remark = text(" Its wait was not the shortest, but the waits do not begin at the same moment.",
			" A espera dele não foi a mais curta, mas as esperas não começam no mesmo instante.")
	}
	p.narrate(text("The heartbeats stopped. A proposer that notices waits a random time (%s), so that they rarely "+
		"campaign together. %s won, with the higher ballot %s."+remark.EN,
		"Os heartbeats pararam. Um proposer que nota isso espera um tempo aleatório (%s), para que raramente se "+
			"candidatem juntos. %s venceu, com o ballot maior %s."+remark.PT,
		describeBackoffs(backoffs), elected.Node, elected.Ballot),
		backoffs, p.seen.phase1(elected.Ballot))

	finished := p.seen.inSlots(slot).where(func(e client.Event) bool { return e.Ballot != old })
	p.check(len(finished.ofKind("chosen")) > 0, "slot %d was not chosen under a new ballot", slot)
	p.narrate(text("The promise of %s reported “red”. That might have been chosen, so %s proposed it again in slot "+
		"%d. The user's write succeeded, once.",
		"A promessa de %s informou “red”. Ele podia ter sido escolhido, então %s o propôs de novo no slot %d. A "+
			"escrita do usuário teve sucesso, uma única vez.", voter, elected.Node, slot), finished)
	p.restoreCluster()
}

// killLeaderMidWrite kills the leader while only the voter has accepted its last value. It returns the slot in which
// that value was then chosen, or 0 if the write came too late.
func (p *playback) killLeaderMidWrite(voter paxos.NodeID) paxos.Slot {
	if spare := inOtherProcesses(p.acceptors, p.leader)[p.quorum():]; len(spare) > 0 {
		p.inject(local.Cut, spare, p.followers...) // so that the next quorum includes the voter
	}
	p.inject(local.Cut, listOf(p.leader), except(p.acceptors, voter)...)
	write := p.startWrite(p.services[0], "half-done", "red", stepTimeout)
	votes := func() events { return p.seen.ofKind("accepted").atNodes(voter).ofBallot(p.ballot.String()) }
	p.pollUntil(time.Second, func() bool { p.collectEvents(); return len(votes()) > 0 })
	p.inject(local.Pause, listOf(p.leader)) // a killed process would close its port, and shorten the timeouts
	result := <-write
	p.inject(local.Kill, listOf(p.leader))
	if result.err != nil || len(votes().inSlots(result.Slot)) == 0 {
		return 0
	}
	p.awaitApplied(result.Slot, inOtherProcesses(p.learners, p.leader))
	return result.Slot
}

// backoffsBefore returns the last backoff that each proposer drew before an election. A proposer draws another one if
// its wait was interrupted.
func (p *playback) backoffsBefore(elected client.Event) (last events) {
	all := p.seen.ofKind("backoff").where(func(e client.Event) bool { return e.Time < elected.Time }).sorted()
	for _, id := range all.nodes() {
		last = append(last, all.atNodes(id).last(1)...)
	}
	return last
}

// hasShortestBackoff reports whether no other proposer drew a wait as short as this one did.
func hasShortestBackoff(id paxos.NodeID, backoffs events) bool {
	own := backoffs.atNodes(id).first()
	return !slices.ContainsFunc(backoffs, func(e client.Event) bool { return e.Node != id && e.Count <= own.Count })
}

// describeBackoffs describes backoff events.
func describeBackoffs(backoffs events) (list []string) {
	for _, e := range backoffs {
		list = append(list, fmt.Sprintf("%s %d ms", e.Node, e.Count))
	}
	return list
}
