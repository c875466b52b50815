package scene

import (
	"errors"
	"slices"

	"paxos/client"
	"paxos/internal/base/human"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

var partitionScene = &Scene{
	Name:  "partition",
	Title: text("A cut network", "Uma rede partida"),
	About: text("Five acceptors are cut into two and three. Only the majority goes on, and in the end all agree.",
		"Cinco acceptors são partidos em dois e três. Só a maioria continua, e no fim todos concordam."),
	Local:  true,
	script: partition,
}

func partition(p *play) {
	if p.needs(2, 3) && len(p.acceptors) == 3 {
		guests := []paxos.NodeID{"acceptor4", "acceptor5"}
		p.inject(local.Guests, guests)
		p.settle(stepTimeout)
		p.say(text("For this scene, %s have joined. Of five acceptors, three are a quorum.",
			"Para esta cena, %s entraram. De cinco acceptors, três formam um quórum.", human.List(guests)))
	}
	p.check(len(p.acceptors) == 5 && len(p.learners) > 1 && len(p.services) > 1,
		"this scene needs three or five acceptors, two learners and two client services")
	if p.err != nil {
		return
	}
	p.ask(text("We will cut the leader off with two acceptors, and send it a write at once. Will that be chosen?",
		"Vamos isolar o líder com dois acceptors e enviar-lhe logo uma escrita. Ela será escolhida?"), 1,
		text("Yes, it is the leader", "Sim, ele é o líder"),
		text("No, two are not a quorum", "Não, dois não são quórum"))

	slot := paxos.Slot(0)
	for try := 0; slot == 0 && p.err == nil; try++ {
		p.check(try < attempts, "the leader stepped down each time before the write reached it")
		p.restart()
		slot = p.writeInMinority()
	}
	old := p.ballot.String()
	p.say(text("%s accepted slot %d under ballot %s, but two votes choose nothing. The user got 504, and %s stepped "+
		"down.", "%s aceitaram o slot %d com o ballot %s, mas dois votos não escolhem nada. O usuário recebeu 504, e "+
		"%s renunciou.", human.List(p.acceptors[:2]), slot, plain(old), p.leader),
		p.seen.slot(slot).ballot(old), p.seen.kind("stepped-down").at(p.leader))

	elected := p.awaitEvent("the majority elected a leader", func() events { return p.seen.kind("elected") })
	p.put(p.services[1], "majority", "majority", p.learners[1:])
	replaced := p.seen.slot(slot).where(func(e client.Event) bool { return e.Ballot != old })
	p.check(len(replaced.kind("chosen")) > 0 && len(p.seen.slot(slot).kind("chosen").ballot(old)) == 0,
		"slot %d was not chosen by the majority alone", slot)
	p.say(text("The three others elected %s. None of them had a vote for slot %d, so it was free, and they chose "+
		"another value there.", "Os outros três elegeram %s. Nenhum deles tinha voto no slot %d, que estava livre, "+
		"e escolheram ali outro valor.", elected.Node, slot), p.seen.phase1(elected.Ballot), replaced)
	p.ask(text("The two sides now hold different values in slot %d. Which one remains when the cut heals?",
		"Os dois lados têm agora valores diferentes no slot %d. Qual fica quando a rede voltar?", slot), 1,
		text("The minority's, which came first", "O da minoria, que veio primeiro"),
		text("The majority's", "O da maioria"), text("Both", "Os dois"))

	p.mark()
	p.heal(local.Cut)
	applied := p.awaitEvent("the minority's learner caught up",
		func() events { return p.seen.slot(slot).kind("applied").at(p.learners[0]) })
	p.check(applied.Ballot != old, "%s applied the minority's value", p.learners[0])
	caughtUp := p.seen.kind("catch-up", "applied").at(p.learners[0])
	p.put(p.services[0], "healed", "yes", p.learners)
	p.checkLearners("majority", "majority")
	p.checkLearners("minority", "")
	p.say(text("%s caught up, and applied the majority's value in slot %d. All learners agree. The minority's value "+
		"was only accepted, never chosen, so nobody ever read it.",
		"%s se atualizou e aplicou o valor da maioria no slot %d. Todos os learners concordam. O valor da minoria foi "+
			"só aceito, nunca escolhido, e por isso ninguém o leu.", p.learners[0], slot), caughtUp)
}

// writeInMinority cuts off the leader with two acceptors, a learner and a client service, and writes there. It returns
// the slot that the two accepted, or 0 if the write came too late.
func (p *play) writeInMinority() paxos.Slot {
	p.inject(local.Cut, slices.Concat(one(p.leader), p.acceptors[:2], p.learners[:1], p.services[:1]))
	result := <-p.try(p.services[0], "minority", doomedTimeout)
	p.check(result.err != nil, "the minority chose a value")
	p.awaitEvent("the old leader stepped down", func() events { return p.seen.kind("stepped-down").at(p.leader) })
	votes := p.seen.kind("accepted").ballot(p.ballot.String()).sorted()
	if len(votes) == 0 || !errors.Is(result.err, client.ErrUnknown) {
		return 0
	}
	slot := votes[len(votes)-1].Slot
	if !slices.Equal(votes.slot(slot).nodes(), p.acceptors[:2]) {
		return 0
	}
	return slot
}
