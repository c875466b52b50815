package scene

import (
	"slices"

	"paxos/client"
	"paxos/internal/cluster/local"
)

// A scene is a scripted demonstration on a real cluster. In its script, p.narrate shows the viewer a sentence with the
// events that prove it, and p.quiz asks a question. p.seen holds the protocol events since the last p.resetEvents.
// Each text is given in English and in Portuguese.

var lostDiskScene = &Scene{
	Name:  "lost-disk",
	Title: text("A lost disk", "Um disco perdido"),
	About: text("An acceptor returns with an empty disk. It is not trusted until the cluster has healed it.",
		"Um acceptor volta com o disco vazio. Ninguém confia nele até que o cluster o recupere."),
	Local:     true,
	Deletes:   true,
	steps:     4,
	proposers: 1,
	acceptors: 3,
	script:    lostDisk,
}

// lostDisk is the script of lostDiskScene. It empties an acceptor's disk, and shows how the cluster admits it again.
func lostDisk(p *playback) {
	p.moveLeaderToOwnMachine() // the victim's machine restarts
	victim, service := p.acceptors[len(p.acceptors)-1], p.services[0]
	before, _ := p.state(victim)
	p.quiz(text("%s will lose its disk, and start again under the same name. May it vote?",
		"%s vai perder o disco e iniciar de novo com o mesmo nome. Ele pode votar?", victim), 1,
		text("Yes, it is still a member", "Sim, ele continua membro"),
		text("No, it has forgotten its promises", "Não, ele esqueceu as suas promessas"))

	p.awaitHealthy(stepTimeout)
	p.inject(local.LostDisk, listOf(victim))
	p.resetEvents()
	p.earlierVotes = nil // the victim has lost its votes
	slot := p.put(service, "without", "red", p.learners)
	voters := p.seen.inSlots(slot).ofKind("accepted").nodes()
	p.refreshHealth()
	empty, answers := p.state(victim)
	p.check(answers && empty.Standing != "member" && !slices.Contains(voters, victim), "the empty disk votes")
	p.narrate(text(
		"No. %s runs, but it could break a promise that it forgot, and let two values be chosen. Votes count "+
			"by disk, not by name, so only %s accepted slot %d.",
		"Não. %s está rodando, mas poderia quebrar uma promessa esquecida e deixar dois valores serem escolhidos. Os "+
			"votos contam por disco, não por nome, então só %s aceitaram o slot %d.",
		victim, voters, slot),
		p.seen.inSlots(slot))

	// p.heal admits the empty disk as a member. The events are not reset first, because the cluster may have admitted
	// the disk by itself while the viewer was reading.
	p.heal(local.LostDisk)
	configured := p.awaitEvent("the members changed", func() events {
		// A node that starts also reports the old configuration, so look for a higher number.
		return p.seen.ofKind("configured").where(func(e client.Event) bool { return e.Count > int(p.config.Number) })
	})
	p.awaitHealthy(stepTimeout)
	after, _ := p.state(victim)
	p.check(after.Store != before.Store, "%s has the id of its old disk", victim)
	slot = p.put(service, "healed", "blue", p.learners)
	p.awaitEvent("the new disk votes", func() events { return p.seen.inSlots(slot).ofKind("accepted").atNodes(victim) })
	p.narrate(text(
		"The others chose a change of members in slot %d, which admits the new disk as a new voter. A cluster "+
			"does this by itself after a minute. %s voted again in slot %d.",
		"Os outros escolheram no slot %d uma mudança de membros, que admite o disco novo como um novo votante. Um "+
			"cluster faz isso sozinho após um minuto. %s voltou a votar no slot %d.", configured.Slot, victim, slot),
		p.seen.inSlots(slot))
}
