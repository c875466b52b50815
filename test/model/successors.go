package model

// successors calls yield with every state that is one step away from s, and with the index of the node that took the
// step. A step is a delivery, a crash, a campaign or another input, encoded as in space.go. In a step that delivers a
// message, id<<2|n packs the message's ID and the number of its sender. s lists the proposers, the acceptors and the
// learner, in that order; an ID of 0 means that the node is absent.
func (w *stateSpace) successors(cache *roleCache, s *state, yield func(next state, index int, step uint32)) {
	crashes, restarts := 0, 0
	var nodes [numNodes]*node
	for index, id := range s {
		if id != 0 {
			nodes[index] = w.nodes.get(id)
		}
		switch {
		case id == 0:
		case index < firstAcceptor:
			restarts += int(nodes[index].starts) - 1
		case index < learnerIndex:
			crashes += int(nodes[index].starts) - 1
		}
	}
	try := func(index int, step uint32) {
		if next := w.next(cache, s[index], step); next != s[index] {
			t := *s
			t[index] = next
			yield(t, index, step)
		}
	}
	for index := range firstAcceptor {
		w.proposerSteps(cache, s, nodes, index, try)
		if restarts < w.opts.Restarts && nodes[index].campaigns > 0 {
			try(index, stepCrash)
		}
	}
	for i := range numAcceptors {
		index := firstAcceptor + i
		for from := range firstAcceptor {
			for _, id := range nodes[from].sentTo[index] {
				try(index, stepMessage|id<<2|uint32(from))
				if crashes < w.opts.Crashes {
					try(index, stepCrashBeforeSend|id<<2|uint32(from))
				}
			}
		}
		if crashes < w.opts.Crashes {
			try(index, stepCrash)
		}
		if nodes[learnerIndex] != nil {
			for _, id := range nodes[index].sentTo[learnerIndex] {
				try(learnerIndex, stepMessage|id<<2|uint32(i))
			}
		}
	}
}

// proposerSteps calls try with every step of one proposer, except its crash. The proposers come first in a state, so
// firstAcceptor is also their number.
func (w *stateSpace) proposerSteps(cache *roleCache, s *state, nodes [numNodes]*node, index int,
	try func(int, uint32)) {
	for i := range numAcceptors {
		for _, id := range nodes[firstAcceptor+i].sentTo[index] {
			try(index, stepMessage|id<<2|uint32(i))
		}
	}
	if int(nodes[index].campaigns) < w.opts.Campaigns[index] {
		for _, pair := range quorumPairs {
			a, b := nodes[firstAcceptor+pair[0]], nodes[firstAcceptor+pair[1]]
			try(index, campaignStep(pair[0], w.surveyOf(cache, a.roleID), pair[1], w.surveyOf(cache, b.roleID)))
		}
	}
	for k := range w.opts.Commands {
		if !w.opts.OneProposerEach || k%firstAcceptor == index {
			try(index, stepSubmit|uint32(k))
		}
	}
	if w.opts.Heartbeats {
		try(index, stepHeartbeat)
	}
	if w.opts.Finish {
		try(index, stepFinish)
	}
}
