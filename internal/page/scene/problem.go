package scene

import (
	"time"

	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var problemScene = &Scene{
	Name:  "problem",
	Title: text("The problem", "O problema"),
	About: text("Begin here. Why copies must agree, and the roles and words of Paxos, one at a time.",
		"Comece aqui. Por que as cópias precisam concordar, e os papéis e as palavras do Paxos, um de cada vez."),
	steps:     9,
	proposers: 1,
	acceptors: 3,
	script:    problem,
}

// problem is the script of problemScene. It introduces one term in each step, and ends with two concurrent writes. The
// page hides the terms in p.next.Hides until they are introduced.
func problem(p *playback) {
	p.next.Hides = []string{"acceptor", "quorum", "proposer", "ballot", "slot", "client"}
	introduce := func(t Text, evidence ...events) {
		p.next.Hides = p.next.Hides[1:]
		p.narrate(t, evidence...)
	}
	p.narrate(text(
		"Data on one computer is lost with it, so we keep copies, called learners. Now one user writes “red” "+
			"while another writes “blue”. Every copy must take them in the same order, though computers crash and "+
			"messages get lost. Paxos solves that problem, which is called consensus.",
		"Dados num só computador se perdem com ele, então guardamos cópias, chamadas learners. Agora um usuário "+
			"escreve “red” enquanto outro escreve “blue”. Toda cópia deve recebê-los na mesma ordem, embora "+
			"computadores caiam e mensagens se percam. O Paxos resolve esse problema, chamado consenso."))
	introduce(text("The copies do not decide. Acceptors do, by voting on which value comes next. An acceptor writes "+
		"its vote to disk before it tells anybody, so a crash does not make it forget.",
		"As cópias não decidem. Quem decide são os acceptors, votando em qual valor vem a seguir. Um acceptor grava o "+
			"voto em disco antes de contá-lo a alguém, e assim uma queda não o faz esquecer."))
	p.quiz(text("There are %d acceptors, and any of them may be down. How many votes should decide?",
		"Há %d acceptors, e qualquer um pode estar fora do ar. Quantos votos devem decidir?", len(p.acceptors)), 1,
		text("One", "Um"), text("More than half", "Mais da metade"), text("All", "Todos"))
	introduce(text("With one, two acceptors could decide differently. With all, one crash would stop everything. So a "+
		"value is chosen by more than half: a quorum, here %d of %d. Any two quorums share an acceptor, which "+
		"remembers what the first one did.",
		"Com um, dois acceptors poderiam decidir coisas diferentes. Com todos, uma queda pararia tudo. Então um valor "+
			"é escolhido por mais da metade: um quórum, aqui %d de %d. Dois quóruns quaisquer têm um acceptor em "+
			"comum, que lembra o que o primeiro fez.", p.quorum(), len(p.acceptors)))
	introduce(text("A proposer asks the acceptors to vote for a value. If several did so at once, they would split "+
		"the vote. So one leads, now %s, and the others stand by in case it dies.",
		"Um proposer pede aos acceptors que votem num valor. Se vários fizessem isso ao mesmo tempo, dividiriam os "+
			"votos. Então um lidera, agora %s, e os outros ficam de reserva caso ele morra.", p.leader))
	introduce(text("An old leader may not know that it was replaced. So each attempt to lead has a higher number, its "+
		"ballot. The proposer's name in it breaks ties. The acceptors have promised ballot %v, and refuse lower ones.",
		"Um líder antigo pode não saber que foi substituído. Por isso cada tentativa de liderar tem um número maior, "+
			"o seu ballot. O nome do proposer desempata. Os acceptors prometeram o ballot %v, e recusam os menores.",
		p.ballot))
	introduce(text("One decision is not enough, so there is a row of them: slot 1, slot 2, and so on. That row is the "+
		"log. Each learner applies the chosen values slot by slot, so all copies stay equal.",
		"Uma decisão não basta, então há uma fila delas: slot 1, slot 2, e assim por diante. Essa fila é o log. Cada "+
			"learner aplica os valores escolhidos slot a slot, e assim todas as cópias ficam iguais."))
	red, blue, evidence := p.writeConcurrently()
	last := "blue"
	if red > blue {
		last = "red"
	}
	p.checkLearners("colour", last)
	introduce(text("Users talk to a client service, which finds the leader. Two users have just sent their values. "+
		"“red” was chosen in slot %d, and “blue” in slot %d. Every copy applies them in order, and ends with “%s”.",
		"Os usuários falam com um serviço de cliente, que encontra o líder. Dois usuários acabam de enviar os seus "+
			"valores. “red” foi escolhido no slot %d, e “blue” no slot %d. Toda cópia os aplica na ordem dos slots, e "+
			"termina com “%s”.", red, blue, last), evidence)
}

// writeConcurrently writes "red" and "blue" to one key concurrently, and returns their slots and events. The leader may
// batch both into one slot, which would hide their order. The function then tries again, and gives "red" a growing head
// start.
func (p *playback) writeConcurrently() (red, blue paxos.Slot, evidence events) {
	first, second := p.services[0], p.services[len(p.services)-1]
	for headStart := time.Millisecond; red == blue && p.err == nil; headStart *= 10 {
		p.resetEvents()
		writing := p.startWrite(first, "colour", "red", stepTimeout)
		sleep.For(p.ctx, headStart)
		blue = p.put(second, "colour", "blue", p.learners)
		written := <-writing
		p.recordError(written.err)
		red = written.Slot
	}
	p.awaitApplied(red, p.learners)
	for slot, service := range map[paxos.Slot]paxos.NodeID{red: first, blue: second} {
		for _, e := range p.seen.ofKind("propose").atNodes(p.leader).withPeer(service).last(1) {
			e.Slot = slot // so that the page can draw the value in the message
			evidence = append(evidence, e)
		}
	}
	return red, blue, append(evidence, p.seen.inSlots(red, blue)...)
}
