package scene

import (
	"errors"
	"fmt"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var quorumScene = &Scene{
	Name:  "quorum",
	Title: text("Losing the quorum", "Perder o quórum"),
	About: text("One acceptor stops, then another, and both return. What 503 and 504 mean.",
		"Um acceptor para, depois outro, e os dois voltam. O que 503 e 504 significam."),
	stops:     true,
	steps:     7,
	proposers: 1,
	acceptors: 3,
	script:    quorum,
}

// failingWriteTimeout is the deadline of a write that cannot be chosen.
const failingWriteTimeout = 1500 * time.Millisecond

// quorum is the script of quorumScene. It stops acceptors until the quorum is lost, and shows how writes then fail.
func quorum(p *playback) {
	p.moveLeaderToOwnMachine()
	spare, last, service := p.acceptors[p.quorum():], p.acceptors[p.quorum()-1], p.services[0]
	p.quiz(text("There are %d acceptors, and we will stop %s. Will writes still succeed?",
		"Há %d acceptors, e vamos parar %s. As escritas ainda vão funcionar?", len(p.acceptors),
		processes(spare...)), 0,
		text("Yes", "Sim"), text("No", "Não"))
	p.collectEvents() // to know where their logs end
	p.stop(spare...)
	p.resetEvents()
	slot := p.put(service, "enough", "red", inOtherProcesses(p.learners, spare...))
	voters := p.seen.inSlots(slot).ofKind("accepted").nodes()
	p.check(len(voters) == p.quorum(), "%s voted, though %s should be stopped", voters, spare)
	p.narrate(text("Yes. %s accepted slot %d, and %d of %d are a quorum.",
		"Sim. %s aceitaram o slot %d, e %d de %d formam um quórum.", voters, slot, p.quorum(),
		len(p.acceptors)), p.seen.inSlots(slot))
	p.quiz(text("Now we stop %s too. What happens to a write?",
		"Agora paramos também %s. O que acontece com uma escrita?", processes(last)), 1,
		text("The remaining acceptors choose it", "Os acceptors restantes a escolhem"),
		text("It gets an error", "Ela recebe um erro"))

	p.resetEvents()
	p.stop(last)
	early := <-p.startWrite(service, "early", "blue", failingWriteTimeout)
	p.check(early.err != nil, "a write succeeded without a quorum")
	p.awaitEvent("the leader stepped down", func() events { return p.seen.ofKind("stepped-down") })
	unknown := errors.Is(early.err, client.ErrUnknown)
	if unknown {
		p.narrate(text("“blue” gets the HTTP status 504: unknown. The leader had already sent Accept, so an acceptor "+
			"may have the value. It is not chosen now, but a later leader may find it and finish it.",
			"“blue” recebe o status HTTP 504: desconhecido. O líder já enviou Accept, então um acceptor pode ter o "+
				"valor. Ele não foi escolhido agora, mas um líder futuro pode encontrá-lo e concluí-lo."),
			p.seen.ofKind("accept", "accepted", "stepped-down"))
	} else {
		p.narrate(text(
			"The write got an error. The leader had already noticed that it has no quorum, and stepped down.",
			"A escrita recebeu um erro. O líder já tinha notado que não tem quórum, e renunciou."),
			p.seen.ofKind("stepped-down"))
	}
	p.resetEvents()
	late := p.refusedWrite(service)
	p.collectEvents()
	p.check(len(p.seen.ofKind("accept")) == 0, "an acceptor was asked to accept a refused write")
	refusals := p.seen.ofKind("refused")
	p.narrate(text(
		"Without a quorum the leader has stepped down, so a write now gets 503, not applied: no acceptor saw "+
			"it, and it never takes effect. Only a write that may have reached an acceptor gets 504.",
		"Sem quórum o líder renunciou, e uma escrita agora recebe 503, não aplicada: nenhum acceptor a viu, e ela "+
			"nunca terá efeito. Só uma escrita que pode ter chegado a um acceptor recebe 504."),
		refusals[:min(len(refusals), 4)])

	p.restoreCluster()
	slot = p.put(service, "healed", "green", p.learners)
	p.check(p.read(service, late) == "", "the write that got 503 took effect")
	p.narrate(describeFailedWrites(unknown, p.read(service, "early") != ""), p.seen.inSlots(slot))
}

// refusedWrite writes while nobody leads, and returns the name of a key whose write got 503. A busy service counts its
// ticks slowly, and may refuse only after the client has given up. So refusedWrite uses a short timeout, and retries.
func (p *playback) refusedWrite(service paxos.NodeID) (name string) {
	var err error
	for try := 0; try < maxAttempts && !errors.Is(err, client.ErrUnavailable); try++ {
		name = fmt.Sprint("late", try)
		err = (<-p.startWrite(service, name, "yellow", failingWriteTimeout/3)).err
		p.check(err != nil, "a write succeeded without a leader")
	}
	p.check(errors.Is(err, client.ErrUnavailable), "a write without a leader ended with: %v", err)
	return name
}

// describeFailedWrites returns the text that says whether the failed writes took effect.
func describeFailedWrites(unknown, applied bool) Text {
	outcome := Text{}
	if unknown && applied {
		outcome = text(" The write that got 504 did: the new leader found it.",
			" A que recebeu 504 teve: o novo líder a encontrou.")
	} else if unknown {
		outcome = text(" This time the write that got 504 did not either.", " Desta vez, a que recebeu 504 também não.")
	}
	return Text{"All acceptors are back, and writes succeed. The write that got 503 did not take effect." + outcome.EN,
		"Todos os acceptors voltaram, e as escritas funcionam. A escrita que recebeu 503 não teve efeito." + outcome.PT}
}
