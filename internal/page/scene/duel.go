package scene

import (
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var duelScene = &Scene{
	Name:  "duel",
	Title: text("A duel", "Um duelo"),
	About: text("Two proposers outbid each other, and nothing is chosen. A random wait ends the duel.",
		"Dois proposers cobrem o lance um do outro, e nada é escolhido. Uma espera aleatória encerra o duelo."),
	Local:     true,
	steps:     9,
	proposers: 3,
	acceptors: 3,
	script:    duel,
}

// maxTries limits the attempts to get two refused Accepts in a row, and to get an election that the shorter wait wins.
const maxTries = 60

// surveyPause is longer than the time between two surveys of a proposer, with the default election timeout.
const surveyPause = 300 * time.Millisecond

// duel is the script of duelScene. Two rival proposers outbid each other, and then a random backoff decides.
func duel(p *playback) {
	p.moveLeaderOffOwnMachine() // the scene pauses both rivals
	if p.err != nil {
		return
	}
	rivals := []paxos.NodeID{p.leader, inOtherProcesses(p.followers, p.services[0])[0]}
	p.hold(except(p.followers, rivals...)...)
	p.narrate(text(
		"Duels are rare, so we arrange one between %s. Whenever one has its promises, we pause it before its "+
			"Accept, and tell the other to campaign without waiting.",
		"Duelos são raros, então preparamos um entre %s. Sempre que um tem as suas promessas, nós o pausamos antes do "+
			"Accept, e mandamos o outro se candidatar sem esperar.", rivals))
	p.quiz(text("Both reach a quorum. One will propose “tea”, and then the other “milk”. Which value will be chosen?",
		"Os dois alcançam um quórum. Um vai propor “tea”, e depois o outro, “milk”. Qual valor será escolhido?"), 2,
		text("“tea”", "“tea”"), text("“milk”", "“milk”"), text("Neither", "Nenhum"))

	for _, b := range p.playRounds(rivals) {
		p.show(b.outbid)
		p.show(b.refused)
	}
	p.electByRandomBackoff(rivals)

	p.resetEvents()
	slot := p.put(p.services[0], "truce", "green", p.learners)
	p.narrate(text(
		"Nobody interrupts phase 2 now, so the next value, “green”, is chosen in slot %d. A duel delays the "+
			"decision, but never makes it wrong.",
		"Agora ninguém interrompe a fase 2, e o próximo valor, “green”, é escolhido no slot %d. Um duelo adia a "+
			"decisão, mas nunca a torna errada.", slot), p.writeEvents(slot))
	p.restoreCluster()
}

// duelRound is one exchange of a duel: a rival outbids the leader, and the acceptors refuse the leader's Accept.
type duelRound struct {
	outbid, refused Step
	winner          string // the rival's ballot
}

// roundScript holds the parts that differ between rounds: the leader's value, and the end of the last sentence.
type roundScript struct {
	value  string
	ending Text
}

// roundScripts avoids the values of other scenes, which the log may still show as chosen.
var roundScripts = []roundScript{
	{"tea", text("Only a higher ballot can help.", "Só um ballot maior resolve.")},
	{"milk", text("Neither value has a vote, and this could go on forever.",
		"Nenhum dos valores tem voto, e isso poderia durar para sempre.")},
}

// playRounds returns two rounds in a row, one lost by each rival. It starts over if a round fails, or if the winner of
// the first round has lost its lead before the second.
func (p *playback) playRounds(rivals []paxos.NodeID) (rounds []duelRound) {
	for try := 0; len(rounds) < len(roundScripts) && p.err == nil; try++ {
		p.check(try < maxTries, "the leader stepped down each time before the value reached it")
		p.awaitWatermarks()
		p.awaitHealthy(stepTimeout)
		if len(rounds) > 0 && rounds[0].winner != p.ballot.String() {
			rounds = nil
		}
		p.admitRetry(try - len(rounds))
		b, ok := p.playRound(except(rivals, p.leader)[0], roundScripts[len(rounds)])
		// Votes for another user's write would confuse the viewer, so such a round is played again. In a busy cluster
		// every round has some, so later tries accept them.
		if isQuiet := len(p.seen.ofKind("accepted")) == 0; ok && (isQuiet || try >= 2*maxAttempts) {
			rounds = append(rounds, b)
		} else {
			rounds = nil
		}
	}
	return rounds
}

// awaitWatermarks waits briefly until the acceptors know that all their votes are chosen. Otherwise the next leader
// would propose the last value again.
func (p *playback) awaitWatermarks() {
	p.pollUntil(time.Second, func() bool {
		p.refreshHealth()
		return !slices.ContainsFunc(p.acceptors, func(id paxos.NodeID) bool {
			state, _ := p.state(id)
			return state.Chosen <= state.Highest
		})
	})
}

// playRound pauses the leader while the rival outbids it, and then lets it propose a value. It reports false if the
// acceptors saw no Accept.
func (p *playback) playRound(rival paxos.NodeID, script roundScript) (b duelRound, ok bool) {
	p.earlierVotes = nil // hide the slot that was chosen before the duel
	old, voters := p.ballot.String(), inOtherProcesses(p.acceptors, p.leader)
	defer p.heal(local.Pause, local.Cut)
	if own := except(p.acceptors, voters...); len(own) > 0 {
		p.inject(local.Cut, listOf(p.leader), own...) // else its own acceptor misses the Prepare, and votes
	}
	if p.err != nil {
		return b, false
	}
	proposal, err := openProposal(p.ctx, p.Faults, p.leader, script.value)
	if p.recordError(err); err != nil {
		return b, false
	}
	defer proposal.close()

	p.inject(local.Pause, listOf(p.leader))
	// Else the answer to its first heartbeat could depose the leader before it has read the value.
	p.injectFault(local.Fault{Kind: local.Cut, Nodes: voters, From: listOf(p.leader), IsOneWay: true})
	elected, ok := p.outbid(rival, voters)
	if !ok {
		return b, false
	}
	b.winner = elected.Ballot
	b.outbid = p.buildStep(text("%s has promises for ballot %s. But before it sends Accept, %s outbids it: "+
		"the acceptors promise ballot %s.",
		"%s tem promessas para o ballot %s. Mas antes que envie Accept, %s cobre o lance: os acceptors prometem o "+
			"ballot %s.", p.leader, old, rival, elected.Ballot), p.seen.phase1(elected.Ballot))

	proposal.send()
	p.heal(local.Pause)
	refusals := p.awaitRefusals(elected, voters)
	if len(refusals) == 0 {
		return b, false
	}
	slot := refusals.ofKind("accept").first().Slot
	p.label(slot, old, script.value)
	b.refused = p.buildStep(text("%s wakes up, believes that it still leads, and sends Accept for “%s” in slot %d. "+
		"Too late: the acceptors refuse ballot %s. "+script.ending.EN,
		"%s acorda, acha que ainda lidera e envia Accept com “%s” no slot %d. Tarde demais: os acceptors recusam o "+
			"ballot %s. "+script.ending.PT, p.leader, script.value, slot, old), refusals)
	return b, true
}

// outbid tells the rival to campaign at once, and returns its election. It reports whether all voters have promised,
// so that none can vote under the leader's ballot any more.
func (p *playback) outbid(rival paxos.NodeID, voters []paxos.NodeID) (elected client.Event, ok bool) {
	if p.err == nil {
		p.recordError(p.Faults.Post(p.ctx, rival, "/handover", paxos.Handover{Ballot: p.ballot}, nil))
	}
	ok = p.pollUntil(settleTimeout, func() bool {
		p.collectEvents()
		elected = p.seen.ofKind("elected").atNodes(rival).first()
		return len(p.seen.ofKind("promise").ofBallot(elected.Ballot).atNodes(voters...).nodes()) == len(voters)
	})
	return elected, ok
}

// awaitRefusals waits until the voters have refused the outbid leader's Accept. It then lets the leader hear them, and
// waits until it steps down. It returns these events, or nil.
func (p *playback) awaitRefusals(elected client.Event, voters []paxos.NodeID) (refusals events) {
	late := func(kind string) events { return p.seen.ofBallot(p.ballot.String()).after(elected).ofKind(kind) }
	happens := func(done func() bool) bool {
		return p.pollUntil(settleTimeout, func() bool { p.collectEvents(); return done() })
	}
	isRefused := happens(func() bool {
		accepts := late("accept")
		return len(accepts.atNodes(p.leader)) > 0 && len(accepts.atNodes(voters...).nodes()) == len(voters)
	})
	p.healIf(func(f local.Fault) bool { return f.IsOneWay })
	if !isRefused || !happens(func() bool { return len(late("stepped-down")) > 0 }) {
		return nil
	}
	return slices.Concat(late("accept"), late("nack"), late("stepped-down"))
}

// electByRandomBackoff leaves the rivals without a leader, and shows how their random waits decide the election. It
// tries again if the waits were too close to tell apart.
func (p *playback) electByRandomBackoff(rivals []paxos.NodeID) {
	var elected client.Event
	var backoffs events
	for try, isClear := 0, false; !isClear && p.err == nil; try++ {
		p.check(try < maxTries, "the random waits were too close to tell apart each time")
		p.admitRetry(try)
		p.holdWithoutLeader(rivals)
		p.resetEvents()
		p.earlierVotes = nil
		p.release(rivals...)
		elected = p.awaitEvent("a rival was elected", func() events { return p.seen.ofKind("elected") })
		p.collectEvents() // the other nodes may have answered before the election
		backoffs = p.backoffsBefore(elected)
		isClear = len(backoffs) == len(rivals) && hasShortestBackoff(elected.Node, backoffs) &&
			len(p.seen.ofKind("campaign")) == 1
	}
	p.narrate(text("We make both start over by their own rule: wait a random time (%s), and campaign only if there is "+
		"still no leader. %s wins with ballot %s, and its rival keeps quiet.",
		"Fazemos os dois recomeçarem pela sua própria regra: esperar um tempo aleatório (%s) e só se candidatar se "+
			"ainda não houver líder. %s vence com o ballot %s, e o rival fica quieto.",
		describeBackoffs(backoffs), elected.Node, elected.Ballot), backoffs, p.seen.phase1(elected.Ballot))
}

// holdWithoutLeader holds the rivals until both know that nobody leads. After a release, their waits therefore begin
// together.
func (p *playback) holdWithoutLeader(rivals []paxos.NodeID) {
	p.awaitHealthy(stepTimeout)
	p.hold(append(except(rivals, p.leader), p.leader)...) // the leader last, or it would hand over to its rival
	p.check(p.pollUntil(stepTimeout, func() bool {
		p.refreshHealth()
		return !slices.ContainsFunc(rivals, func(id paxos.NodeID) bool {
			state, _ := p.state(id)
			return state.Leader != ""
		})
	}), "a held proposer still leads")
	// The old leader does not count its own ballot, and learns of the acceptors' timeout only with its next survey.
	sleep.For(p.ctx, surveyPause)
}
