package scene

import (
	"context"
	"fmt"
	"slices"

	"paxos/client"
	"paxos/paxos"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var counterScene = &Scene{
	Name:  "counter",
	Title: text("A replicated counter", "Um contador replicado"),
	About: text("The same commands in the same order give the same state. A resent increment counts once.",
		"Os mesmos comandos na mesma ordem dão o mesmo estado. Um incremento reenviado conta uma vez."),
	steps:  5,
	script: counter,
}

// counter is the script of counterScene. It increments a key three times, and then resends the last increment.
func counter(p *playback) {
	const visits = 3
	visit := func(n, through int) paxos.Slot {
		return p.write(p.services[through%len(p.services)],
			func(ctx context.Context, c *client.Client) (client.Written, error) {
				return c.Increment(ctx, p.key("visits"), 1, client.Key(fmt.Sprint(p.name, "-", n)))
			}).Slot
	}
	start := p.put(p.services[0], "visits", "0", p.learners)
	p.next.Counts = map[paxos.Slot]int{start: 0}
	p.narrate(text("We count the visits of a page. Each learner keeps its own copy of the counter, which starts at 0.",
		"Contamos as visitas de uma página. Cada learner guarda a sua cópia do contador, que começa em 0."),
		p.seen.inSlots(start))

	p.resetEvents()
	var slots []paxos.Slot
	var evidence events
	for n := range visits {
		slots = append(slots, visit(n, n))
		p.awaitApplied(slots[n], p.learners)
		evidence = append(evidence, p.seen.inSlots(slots[n]).ofKind("accept", "accepted", "learn", "chosen",
			"applied")...)
		p.next.Counts[slots[n]] = n + 1
	}
	for _, learner := range p.learners {
		var order []paxos.Slot
		for _, e := range evidence.ofKind("applied").atNodes(learner) {
			order = append(order, e.Slot)
		}
		p.check(slices.Equal(order, slots) && slices.IsSorted(order), "%s applied %v, not %v", learner, order, slots)
	}
	p.checkLearners("visits", fmt.Sprint(visits))
	p.narrate(text("The log holds commands, not results: “add 1” in the slots %s. Every learner applied them in that "+
		"order, so every copy is %d.",
		"O log guarda comandos, não resultados: “some 1” nos slots %s. Cada learner os aplicou nessa ordem, então "+
			"todas as cópias valem %d.", slots, visits), evidence)
	p.quiz(text("The last visitor got no answer, and sends the same request again. What is the counter afterwards?",
		"O último visitante não recebeu resposta e reenvia o mesmo pedido. Quanto vale o contador depois?"), 0,
		text("%d", "%d", visits), text("%d", "%d", visits+1), text("It depends on the learner", "Depende do learner"))

	p.resetEvents()
	resentSlot := visit(visits-1, visits)
	copySlot := p.lastAnswered(p.services[visits%len(p.services)])
	p.awaitApplied(copySlot, p.learners)
	p.check(resentSlot == slots[visits-1], "the copy was answered with slot %d", resentSlot)
	p.checkLearners("visits", fmt.Sprint(visits))
	p.narrate(text(
		"Still %d. The copy got slot %d, but it carries the same id as the first request, its idempotency "+
			"key. So each learner skipped it, and repeated the answer of slot %d.",
		"Ainda %d. A cópia ganhou o slot %d, mas leva o mesmo id do primeiro pedido, a sua chave de "+
			"idempotência. Por isso cada learner a ignorou e repetiu a resposta do slot %d.", visits, copySlot,
		resentSlot), p.writeEvents(copySlot))
}

// lastAnswered returns the slot whose result a client service has just received. It looks in the events, because the
// answer to a resent command names the slot of the original.
func (p *playback) lastAnswered(service paxos.NodeID) paxos.Slot {
	notify := p.awaitEvent("the copy was answered", func() events { return p.seen.ofKind("notify").withPeer(service) })
	applied := p.seen.ofKind("applied").atNodes(notify.Node)
	return applied.where(func(e client.Event) bool { return e.Number < notify.Number }).last(1).first().Slot
}
