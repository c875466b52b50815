package scene

import (
	"context"
	"errors"
	"slices"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question, given the index of the right answer and the options. p.seen holds
// the protocol events since the last p.resetEvents. Each text is given in English and in Portuguese.

var partitionScene = &Scene{
	Name:  "partition",
	Title: text("A cut network", "Uma partição"),
	About: text("The network splits in two. Only the majority goes on, and in the end all agree.",
		"A rede se divide em duas. Só a maioria continua, e no fim todos concordam."),
	Local:     true,
	steps:     7,
	proposers: 2,
	acceptors: 3,
	script:    partition,
}

// partition is the script of partitionScene. It cuts the leader off with a minority, and writes on both sides.
func partition(p *playback) {
	if len(p.acceptors) == 3 && p.leader.Machine() == "" { // add two acceptors, so that a minority has two
		p.inject(local.Guests, []paxos.NodeID{"acceptor4", "acceptor5"})
		p.awaitHealthy(stepTimeout)
	}
	p.check(len(p.learners) > 1 && len(p.services) > 1, "this scene needs two learners and two client services")
	p.openSessions()
	p.narrate(text("For this scene the cluster has %d acceptors, so a quorum is %d.",
		"Nesta cena o cluster tem %d acceptors, então o quórum é de %d.", len(p.acceptors), p.quorum()))
	p.quiz(text("We will cut the leader off with %d of the acceptors, and send it “red” at once. Will that be chosen?",
		"Vamos isolar o líder com %d dos acceptors e logo enviar “red” a ele. Esse valor será escolhido?",
		len(p.acceptors)-p.quorum()), 1,
		text("Yes, it is the leader", "Sim, ele é o líder"), text("No, that is not a quorum", "Não, isso não é quórum"))

	var minority []paxos.NodeID
	slot := paxos.Slot(0)
	for try := 0; slot == 0 && p.err == nil; try++ {
		p.check(try < maxAttempts, "the leader stepped down each time before the write reached it")
		p.admitRetry(try)
		p.restoreCluster()
		minority = p.minority()
		slot = p.writeInMinority(minority)
	}
	if p.err != nil {
		return
	}
	old := p.ballot.String()
	p.label(slot, old, "red")
	p.narrate(text(
		"Only %s accepted “red” in slot %d, which chooses nothing. The user got 504, unknown, and %s stepped "+
			"down.", "Só há voto de %s para “red” no slot %d, o que não escolhe nada. O usuário recebeu 504, "+
			"desconhecido, e %s renunciou.", intersect(p.acceptors, minority), slot, p.leader),
		p.seen.inSlots(slot).ofBallot(old), p.seen.ofKind("stepped-down").atNodes(p.leader))

	elected := p.awaitEvent("the majority elected a leader", func() events { return p.seen.ofKind("elected") })
	p.put(except(p.services, minority...)[0], "majority", "blue", except(p.learners, minority...))
	replaced := p.seen.inSlots(slot).where(func(e client.Event) bool { return e.Ballot != old })
	p.check(len(replaced.ofKind("chosen")) > 0 && len(p.seen.inSlots(slot).ofKind("chosen").ofBallot(old)) == 0,
		"slot %d was not chosen by the majority alone", slot)
	p.narrate(text("The majority elected %s. None of its acceptors had a vote for slot %d, so it was free, and they "+
		"chose another value there.", "A maioria elegeu %s. Nenhum dos seus acceptors tinha voto no slot %d, que "+
		"estava livre, e escolheram ali outro valor.", elected.Node, slot), p.seen.phase1(elected.Ballot), replaced)
	p.quiz(text("The two sides now hold different values in slot %d. Which one remains when the cut heals?",
		"Os dois lados têm agora valores diferentes no slot %d. Qual fica quando a rede voltar?", slot), 1,
		text("The minority's, which came first", "O da minoria, que veio primeiro"),
		text("The majority's", "O da maioria"), text("Both", "Os dois"))
	p.healPartition(slot, old, intersect(p.learners, minority)[0])
}

// openSessions sends a write that changes nothing through each client service. A service's first write opens a session,
// which would otherwise take the slot that the scene is about.
func (p *playback) openSessions() {
	probe := func(ctx context.Context, c *client.Client) (client.Written, error) {
		return c.Delete(ctx, local.NewProbeKey())
	}
	for _, service := range p.services {
		p.awaitApplied(p.write(service, probe).Slot, p.learners)
	}
}

// healPartition heals the cut, and shows that a learner of the minority does not apply the value of the old ballot.
func (p *playback) healPartition(slot paxos.Slot, old string, learner paxos.NodeID) {
	p.resetEvents()
	p.heal(local.Cut)
	applied := p.awaitEvent("the minority's learner caught up",
		func() events { return p.seen.inSlots(slot).ofKind("applied").atNodes(learner) })
	p.check(applied.Ballot != old, "%s applied the minority's value", learner)
	caughtUp := append(p.seen.ofKind("catch-up").atNodes(learner), applied)
	p.put(p.services[0], "healed", "green", p.learners)
	p.checkLearners("majority", "blue")
	p.checkLearners("minority", "")
	p.narrate(text("%s caught up, and applied the majority's value in slot %d. All learners agree. “red” was only "+
		"accepted, never chosen, so nobody ever read it.",
		"%s se atualizou e aplicou o valor da maioria no slot %d. Todos os learners concordam. “red” foi só aceito, "+
			"nunca escolhido, e por isso ninguém o leu.", learner, slot), caughtUp)
}

// minority returns the leader's side of the cut: fewer acceptors than a quorum, a learner and a client service. It
// never splits a machine.
func (p *playback) minority() []paxos.NodeID {
	size := len(p.acceptors) - p.quorum()
	if p.leader.Machine() != "" {
		return local.NodesOf(append(inOtherProcesses(p.acceptors, p.leader)[:size-1], p.leader)...)
	}
	return slices.Concat(listOf(p.leader), p.acceptors[:size], p.learners[:1], p.services[:1])
}

// intersect returns the nodes in ids that are also in side.
func intersect(ids, side []paxos.NodeID) []paxos.NodeID { return except(ids, except(ids, side...)...) }

// writeInMinority cuts off the minority, and writes there. It returns the slot that the minority's acceptors accepted,
// or 0 if the write came too late.
func (p *playback) writeInMinority(minority []paxos.NodeID) paxos.Slot {
	p.inject(local.Cut, minority)
	result := <-p.startWrite(intersect(p.services, minority)[0], "minority", "red", failingWriteTimeout)
	p.check(result.err != nil, "the minority chose a value")
	p.awaitEvent("the old leader stepped down",
		func() events { return p.seen.ofKind("stepped-down").atNodes(p.leader) })
	votes := p.seen.ofKind("accepted").ofBallot(p.ballot.String()).sorted()
	if len(votes) == 0 || !errors.Is(result.err, client.ErrUnknown) {
		return 0
	}
	slot := votes[len(votes)-1].Slot
	if len(votes.inSlots(slot).nodes()) != len(p.acceptors)-p.quorum() {
		return 0
	}
	return slot
}
