package scene

import (
	"slices"

	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var chooseScene = &Scene{
	Name:  "choose",
	Title: text("Choosing a value", "Escolher um valor"),
	About: text("One value goes through both phases. The next one needs no phase 1.",
		"Um valor passa pelas duas fases. O próximo dispensa a fase 1."),
	steps:     7,
	proposers: 2,
	acceptors: 3,
	script:    choose,
}

// choose is the script of chooseScene. It forces an election to show phase 1, and then writes two values.
func choose(p *playback) {
	free := slices.DeleteFunc(slices.Clone(p.followers), func(id paxos.NodeID) bool {
		state, _ := p.state(id)
		return state.Held > 0
	})
	if p.check(len(free) > 0, "no other proposer may lead; send one of them DELETE /hold"); p.err != nil {
		return
	}
	successor := free[0]
	p.narrate(text("%s leads, so it finished phase 1 long ago. To see both phases, we make it give up, and let only "+
		"%s campaign.",
		"%s lidera, portanto terminou a fase 1 faz tempo. Para ver as duas fases, vamos fazê-lo desistir e "+
			"deixar só %s se candidatar.", p.leader, successor))
	p.quiz(text("A proposer that wants to lead asks the %d acceptors for promises. How many does it need?",
		"Um proposer que quer liderar pede promessas aos %d acceptors. De quantas precisa?", len(p.acceptors)), 1,
		text("One", "Uma"), text("A majority", "Da maioria"), text("All of them", "De todas"))

	p.resetEvents()
	p.hold(append(except(p.followers, successor), p.leader)...) // two free proposers could be elected in turn
	elected := p.awaitEvent("another proposer was elected", func() events { return p.seen.ofKind("elected") })
	promises := func() events { return p.seen.ofKind("promise").ofBallot(elected.Ballot).atNodes(p.acceptors...) }
	p.await("a quorum promised", func() bool { return len(promises().nodes()) >= p.quorum() })
	p.narrate(text("Phase 1: %s sent Prepare with ballot %s. %s promised to refuse lower ballots, so it now leads.",
		"Fase 1: %s enviou Prepare com o ballot %s. %s prometeram recusar ballots menores, e agora ele lidera.",
		elected.Node, elected.Ballot, promises().nodes()), p.seen.phase1(elected.Ballot))

	p.resetEvents()
	first := p.put(p.services[0], "first", "red", p.learners)
	p.check(len(p.seen.inSlots(first).ofKind("chosen").ofBallot(elected.Ballot)) > 0, "the leader changed meanwhile")
	p.narrate(text("Phase 2: %s sent Accept for “red” in slot %d. Once %d acceptors had it on disk, it was chosen.",
		"Fase 2: %s enviou Accept com “red” no slot %d. Quando %d acceptors o tinham em disco, foi escolhido.",
		elected.Node, first, p.quorum()), p.writeEvents(first))
	p.quiz(text("Now we write “blue”. Must the leader send Prepare again?",
		"Agora escrevemos “blue”. O líder precisa enviar Prepare de novo?"), 1,
		text("Yes, once for each slot", "Sim, uma vez por slot"),
		text("No, the promises cover all later slots", "Não, as promessas valem para todos os slots seguintes"))

	p.resetEvents()
	second := p.put(p.services[0], "second", "blue", p.learners)
	p.check(len(p.seen.ofKind("campaign", "prepare")) == 0, "there was a phase 1 before the second value")
	p.narrate(text(
		"“blue” was chosen in slot %d without a Prepare. That is Multi-Paxos: one round trip for each write.",
		"“blue” foi escolhido no slot %d sem Prepare. Isso é Multi-Paxos: uma ida e volta por escrita.", second),
		p.writeEvents(second))
	p.restoreCluster()
}
