package topology

import "slices"

// In this file, server k is the pair of proposer k and acceptor k, and proposer 1 leads before any link is cut. A deaf
// node receives no messages from some others, and a mute node's messages to them are lost. The package comment cites
// the OmniPaxos paper and the Cloudflare incident.

// All returns all topologies.
func All() []Topology {
	return []Topology{
		quorumLoss(), constrained(), chain(), triangle(), duels(), deafLeader(), muteLeader(), halfDeafLeader(), bridge(), deafAndMute(),
	}
}

// quorumLoss is figure 1a of the OmniPaxos paper.
func quorumLoss() Topology {
	var cut []Link
	for a := 1; a <= 5; a++ {
		for b := a + 1; b <= 5; b++ {
			if a != 2 && b != 2 {
				cut = append(cut, serverLinks(a, b)...)
			}
		}
	}
	return Topology{
		Name:      "quorum-loss",
		About:     "every server reaches server 2 alone, the leader too: server 2 must lead, although it hears that the leader lives",
		Proposers: 5, Acceptors: 5, Steps: [][]Link{cut},
	}
}

// constrained is figure 1b of the OmniPaxos paper.
func constrained() Topology {
	last := slices.Concat(serverLinks(1, 3), serverLinks(1, 4), serverLinks(1, 5), serverLinks(3, 4), serverLinks(3, 5),
		serverLinks(4, 5))
	return Topology{
		Name: "constrained-election",
		About: "server 2 misses what is chosen, then the leader is cut off from all servers, and the others reach server 2 alone: " +
			"the one that can lead has the oldest log",
		Proposers: 5, Acceptors: 5, Steps: [][]Link{serverLinks(1, 2), last},
	}
}

// chain is figure 1c of the OmniPaxos paper, but with five servers. The leader, at one end, has no quorum, and three
// other servers each have a quorum.
func chain() Topology {
	return Topology{
		Name:      "chain",
		About:     "each server reaches its neighbours in a row, and the leader stands at the end: three have a quorum each, no two the same",
		Proposers: 5, Acceptors: 5,
		Steps: [][]Link{slices.Concat(serverLinks(1, 3), serverLinks(1, 4), serverLinks(1, 5), serverLinks(2, 4),
			serverLinks(2, 5), serverLinks(3, 5))},
	}
}

// triangle is the Cloudflare incident, and figure 1c of the OmniPaxos paper unchanged.
func triangle() Topology {
	return Topology{
		Name:      "triangle",
		About:     "the leader and server 3 do not reach each other, server 2 reaches both: server 3 must not depose a leader that has a quorum",
		Proposers: 3, Acceptors: 3, Steps: [][]Link{serverLinks(1, 3)},
	}
}

func duels() Topology {
	return Topology{
		Name: "duels",
		About: "the leader loses its quorum, and each of the others reaches three of five acceptors, no two the same three: " +
			"whoever prepares meets each rival at other acceptors",
		Proposers: 5, Acceptors: 5,
		Steps: [][]Link{slices.Concat(linksExcept(1, 5, 1, 2), linksExcept(2, 5, 2, 3, 4), linksExcept(3, 5, 3, 4, 5),
			linksExcept(4, 5, 4, 5, 1), linksExcept(5, 5, 5, 1, 2))},
	}
}

func deafLeader() Topology {
	return Topology{
		Name:      "deaf-leader",
		About:     "all acceptors hear the leader, and it hears none: it must give up by itself, for nobody misses it",
		Proposers: 3, Acceptors: 3, Steps: [][]Link{linksTo(proposer(1), acceptors(1, 2, 3)...)},
	}
}

func muteLeader() Topology {
	return Topology{
		Name:      "mute-leader",
		About:     "the leader hears all acceptors, and none hears it",
		Proposers: 3, Acceptors: 3, Steps: [][]Link{linksFrom(proposer(1), acceptors(1, 2, 3)...)},
	}
}

func halfDeafLeader() Topology {
	return Topology{
		Name:      "half-deaf-leader",
		About:     "all acceptors hear the leader, and it hears two of five: heartbeats without a quorum must end",
		Proposers: 3, Acceptors: 5, Steps: [][]Link{linksTo(proposer(1), acceptors(3, 4, 5)...)},
	}
}

// In bridge, the old leader still reaches only acceptors 1 and 2. The next leader needs both of them for its quorum of
// three.
func bridge() Topology {
	return Topology{
		Name: "bridge",
		About: "acceptors 1 and 2 go on hearing the old leader, which lost its quorum; the only proposer with one needs both of them, " +
			"and the third proposer reaches nobody else",
		Proposers: 3, Acceptors: 5, Steps: [][]Link{slices.Concat(linksExcept(1, 5, 1, 2), linksExcept(2, 5, 1, 2),
			linksExcept(3, 5, 1, 2, 3))},
	}
}

func deafAndMute() Topology {
	return Topology{
		Name:      "deaf-and-mute",
		About:     "the leader is well; one proposer hears no acceptor and one is heard by none: neither may depose it",
		Proposers: 3, Acceptors: 3,
		Steps: [][]Link{append(linksTo(proposer(2), acceptors(1, 2, 3)...),
			linksFrom(proposer(3), acceptors(1, 2, 3)...)...)},
	}
}
