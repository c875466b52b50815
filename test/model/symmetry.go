package model

import "slices"

// Acceptors are interchangeable: renaming them in a state renames its successors, and changes nothing else. The states
// that differ only by such a renaming are a family, and the search visits one state of each family. All acceptors run
// as the same role "a1", whose messages get the sender's name on delivery. Proposers and the learner do tell acceptors
// apart, so their renamed state is computed by replaying their steps with renamed messages.
//
// That roles treat all acceptor ids alike is tested, not proven: the sizes of all families must add up to the number of
// states without this reduction.

// state is a state of the whole cluster. It holds the IDs of two proposers, three acceptors and a learner, in that
// order. An absent learner is 0.
type state [numNodes]uint32

// permutations of the acceptors: acceptor i becomes acceptor permutations[k][i].
// The first changes nothing.
var permutations = [6][3]uint8{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}

// canonical returns the state that represents the family of s, the family's size, and the index of the permutation that
// turns s into that state. The representative has its acceptors in sorted order, and among such states is the least by
// compare. The more permutations lead to that same state, the smaller the family is.
func (w *stateSpace) canonical(cache *roleCache, s state) (state, int, int) {
	if w.opts.NoSymmetry {
		return s, 1, 0
	}
	var best state
	same, bestPermutation := 0, -1
	for k, p := range permutations {
		var t state
		for i, to := range p {
			t[firstAcceptor+to] = s[firstAcceptor+i]
		}
		if w.less(t[3], t[2]) || w.less(t[4], t[3]) {
			continue
		}
		for _, index := range [...]uint8{0, 1, learnerIndex} {
			if s[index] != 0 {
				t[index] = w.permutedNode(cache, s[index], k)
			}
		}
		switch c := w.compare(t, best); {
		case bestPermutation < 0 || c < 0:
			best, same, bestPermutation = t, 1, k
		case c == 0:
			same++
		}
	}
	return best, len(permutations) / same, bestPermutation
}

// less orders nodes by content, not by their IDs, which differ from run to run.
func (w *stateSpace) less(a, b uint32) bool {
	return a != b && w.nodes.get(a).key.lo < w.nodes.get(b).key.lo
}

// compare orders two states whose acceptors are equal, by their proposers and learner.
func (w *stateSpace) compare(a, b state) int {
	for _, index := range [...]uint8{0, 1, learnerIndex} {
		switch {
		case a[index] == b[index]:
		case b[index] == 0 || w.less(a[index], b[index]):
			return -1
		default:
			return 1
		}
	}
	return 0
}

// permutedNode returns the ID of a node after the acceptors are renamed by permutations[k].
func (w *stateSpace) permutedNode(cache *roleCache, id uint32, k int) uint32 {
	if k == 0 {
		return id
	}
	n := w.nodes.get(id)
	if p := n.permutations[k].Load(); p != 0 {
		return p
	}
	d := n.clone()
	d.roleID = w.permutedRole(cache, n.roleID, k)
	for i, to := range permutations[k] {
		d.sentTo[firstAcceptor+to] = n.sentTo[firstAcceptor+i]
	}
	d.sentKey = key{}
	for to, list := range d.sentTo {
		for _, id := range list {
			d.sentKey = d.sentKey.plus(w.messages.get(id).key.mixWith(uint64(to)))
		}
	}
	p := w.internNode(d)
	n.permutations[k].Store(p)
	return p
}

// permutedRole replays the steps that led to a role's state, with the acceptors renamed by permutations[k].
func (w *stateSpace) permutedRole(cache *roleCache, id uint32, k int) uint32 {
	var path []uint32
	r := w.roleStates.get(id)
	for ; r.parent != 0; r = w.roleStates.get(r.parent) {
		path = append(path, r.step)
	}
	roleID := w.initialRole(cache, r.index, r.starts)
	for _, step := range slices.Backward(path) {
		roleID, _ = w.step(cache, roleID, permutedStep(step, k))
	}
	return roleID
}

// permutedStep renames the acceptors in a step. See stepMessage and campaignStep for the bit layouts.
func permutedStep(step uint32, k int) uint32 {
	p := permutations[k]
	switch step & stepKindMask {
	case stepMessage:
		return step&^3 | uint32(p[step&3])
	case stepCampaign:
		pair := quorumPairs[step&stepArgMask>>26]
		first, second := step>>13&(1<<13-1), step&(1<<13-1)
		return campaignStep(uint32(p[pair[0]]), first, uint32(p[pair[1]]), second)
	}
	return step
}

// campaignStep returns a campaign in which acceptors a and b give the survey replies with the IDs first and second.
// Each ID takes 13 bits. The bits above them hold a+b-1, which is the index in quorumPairs.
func campaignStep(a, first, b, second uint32) uint32 {
	if a > b {
		a, first, b, second = b, second, a, first
	}
	return stepCampaign | (a+b-1)<<26 | first<<13 | second
}
