package model

import (
	"fmt"

	"paxos/paxos"
)

// This file checks the invariants from outside: on the votes that were ever durable and the messages that were sent,
// never on a role's internal state. Only the changes of each step are checked. What held for older messages still
// holds, because promises and votes are only ever added.
//
// A state lists the proposers, the acceptors and the learner, in that order. Nodes, votes and messages are uint32 IDs
// in the tables of stateSpace. The second result of withElement reports whether an ID is missing from a set.

// check returns the violation, if any, in state s after a step of the node at index. oldID is that node before the
// step. If the search has no learner of its own (s[learnerIndex] is 0), checkLearner stands in for it. If a planted bug
// sets onlyChecker, only that checker's violation is returned.
func (w *stateSpace) check(cache *roleCache, s *state, index int, oldID uint32) *failure {
	n, old := w.nodes.get(s[index]), w.nodes.get(oldID)
	found := n.failure
	keepFirst := func(failed *failure) {
		if found == nil || w.opts.bug.onlyChecker != "" && found.checker != w.opts.bug.onlyChecker {
			found = failed
		}
	}
	switch {
	case index < firstAcceptor:
		keepFirst(w.checkProposals(s, n, old))
		keepFirst(w.checkNewMessages(s, n, old))
	case index < learnerIndex:
		if n.votesKey != old.votesKey {
			keepFirst(w.checkVotes(s, n))
		}
		if len(n.sentTo[learnerIndex]) != len(old.sentTo[learnerIndex]) && s[learnerIndex] == 0 {
			keepFirst(w.checkLearner(cache, s))
		}
	default:
		keepFirst(w.checkApplied(s, w.roleStates.get(n.roleID).applied))
	}
	if found != nil && w.opts.bug.onlyChecker != "" && found.checker != w.opts.bug.onlyChecker {
		return nil
	}
	return found
}

func (w *stateSpace) acceptor(s *state, i int) *node { return w.nodes.get(s[firstAcceptor+i]) }

// countVoters returns the number of acceptors on which a vote was ever durable.
func (w *stateSpace) countVoters(s *state, vote uint32) int {
	n := 0
	for i := range numAcceptors {
		for _, v := range w.acceptor(s, i).votes {
			if v == vote {
				n++
			}
		}
	}
	return n
}

// chosen returns the votes in a slot that a quorum has cast under one ballot. Every quorum includes one of the first
// numAcceptors-quorum+1 acceptors, so only their votes are candidates.
func (w *stateSpace) chosen(s *state, slot paxos.Slot) (list []uint32) {
	for i := range numAcceptors - quorum + 1 {
		for _, v := range w.acceptor(s, i).votes {
			if w.votes.get(v).slot == slot && w.countVoters(s, v) >= quorum {
				list = append(list, v)
			}
		}
	}
	return list
}

// newlyChosen returns how many votes have reached a quorum through a step of the node at index.
func (w *stateSpace) newlyChosen(s *state, index int, oldID uint32) (n uint64) {
	if index < firstAcceptor || index >= learnerIndex {
		return 0
	}
	old, now := w.nodes.get(oldID), w.nodes.get(s[index])
	if now.votesKey == old.votesKey {
		return 0
	}
	for _, id := range now.votes {
		if _, fresh := withElement(old.votes, id); fresh && w.countVoters(s, id) == quorum {
			n++
		}
	}
	return n
}

// checkVotes checks that a slot has one value per ballot, and one chosen value.
func (w *stateSpace) checkVotes(s *state, n *node) *failure {
	for _, id := range n.votes {
		v := w.votes.get(id)
		for i := range numAcceptors {
			for _, other := range w.acceptor(s, i).votes {
				if o := w.votes.get(other); o.slot == v.slot && o.ballot == v.ballot && o.digest != v.digest {
					return &failure{"one-value-per-ballot", fmt.Sprintf("slot %d holds %s and %s under ballot %v",
						v.slot, formatValue(v.value), formatValue(o.value), v.ballot)}
				}
			}
		}
		var first *vote
		for _, c := range w.chosen(s, v.slot) {
			o := w.votes.get(c)
			if first == nil {
				first = o
			}
			if first.digest != o.digest {
				return &failure{"one-value-per-slot",
					fmt.Sprintf("in slot %d %s is chosen under ballot %v, and %s under %v",
						v.slot, formatValue(first.value), first.ballot, formatValue(o.value), o.ballot)}
			}
		}
	}
	return nil
}

// checkProposals checks that each proposal is safe (Lamport's SafeAt, in the TLA+ specification of Paxos), and that no
// other value was proposed under its ballot.
func (w *stateSpace) checkProposals(s *state, n, old *node) *failure {
	if len(n.proposed) == len(old.proposed) {
		return nil
	}
	for _, id := range n.proposed {
		if _, fresh := withElement(old.proposed, id); !fresh {
			continue
		}
		v := w.votes.get(id)
		for index := range firstAcceptor {
			for _, other := range w.nodes.get(s[index]).proposed {
				if o := w.votes.get(other); o.slot == v.slot && o.ballot == v.ballot && o.digest != v.digest {
					return &failure{"one-value-per-ballot",
						fmt.Sprintf("slot %d is proposed as %s and as %s under ballot %v", v.slot, formatValue(v.value),
							formatValue(o.value), v.ballot)}
				}
			}
		}
		if !w.isSafe(s, v) {
			return &failure{"safe-proposal",
				fmt.Sprintf("%s is proposed for slot %d under ballot %v, and no quorum's promises and votes allow it",
					formatValue(v.value), v.slot, v.ballot)}
		}
	}
	return nil
}

// isSafe reports whether some quorum has promised this ballot or a higher one, and its highest vote in the slot below
// this ballot, if it has one, is for this value.
func (w *stateSpace) isSafe(s *state, v *vote) bool {
	for _, pair := range quorumPairs {
		var highest *vote
		promised := true
		for _, i := range pair {
			a := w.acceptor(s, int(i))
			promised = promised && !a.promise.Less(v.ballot)
			for _, id := range a.votes {
				if o := w.votes.get(id); o.slot == v.slot && o.ballot.Less(v.ballot) &&
					(highest == nil || highest.ballot.Less(o.ballot)) {
					highest = o
				}
			}
		}
		if promised && (highest == nil || highest.digest == v.digest) {
			return true
		}
	}
	return false
}

// checkNewMessages checks the messages that a proposer sent in its last step. All slots below a watermark must be
// chosen, and so must every value that is reported to a client as chosen.
func (w *stateSpace) checkNewMessages(s *state, n, old *node) *failure {
	if n.sentKey == old.sentKey {
		return nil
	}
	for to := range n.sentTo {
		for _, id := range n.sentTo[to] {
			if _, fresh := withElement(old.sentTo[to], id); !fresh {
				continue
			}
			if failed := w.checkMessage(s, w.messages.get(id).envelope.Message); failed != nil {
				return failed
			}
		}
	}
	return nil
}

// checkMessage checks one message of a proposer, as described at checkNewMessages.
func (w *stateSpace) checkMessage(s *state, m paxos.Message) *failure {
	var watermark paxos.Slot
	switch m := m.(type) {
	case paxos.Accept:
		watermark = m.Chosen
	case paxos.Heartbeat:
		watermark = m.Chosen
	case paxos.Proposed:
		for _, p := range m.Placed {
			list := w.chosen(s, p.Slot)
			if len(list) == 0 || !placedIn(w.votes.get(list[0]).value, p) {
				return &failure{"acknowledged",
					fmt.Sprintf("a client is told that command %d is chosen in slot %d, and it is not",
						p.Sequence, p.Slot)}
			}
		}
	}
	for slot := paxos.Slot(1); slot < watermark; slot++ {
		if len(w.chosen(s, slot)) == 0 {
			return &failure{"watermark",
				fmt.Sprintf("every slot below %d is reported as chosen, but slot %d is not", watermark, slot)}
		}
	}
	return nil
}

// placedIn reports whether v holds the command at the position that a client was told.
func placedIn(v paxos.Value, p paxos.Placed) bool {
	return int(p.Position) < len(v.Commands) &&
		v.Commands[p.Position].Name() == paxos.CommandName{Session: p.Session, Sequence: p.Sequence}
}

// checkApplied checks that every value that a learner has applied is chosen.
func (w *stateSpace) checkApplied(s *state, applied []uint32) *failure {
	for _, id := range applied {
		if v := w.votes.get(id); w.countVoters(s, id) < quorum {
			return &failure{"applied-chosen",
				fmt.Sprintf("the learner applied %s in slot %d under ballot %v, and no quorum voted for it",
					formatValue(v.value), v.slot, v.ballot)}
		}
	}
	return nil
}

// checkLearner delivers all votes that were ever sent to a new learner, and checks what it applies. It tries each
// rotation of the votes, forwards and backwards. The result for each set of votes is cached.
func (w *stateSpace) checkLearner(cache *roleCache, s *state) *failure {
	var deliveries []uint32
	var set key
	for i := range numAcceptors {
		for _, id := range w.acceptor(s, i).sentTo[learnerIndex] {
			deliveries = append(deliveries, stepMessage|id<<2|uint32(i))
			set = set.plus(w.messages.get(id).key.mixWith(uint64(i)))
		}
	}
	if known, ok := w.learnerVerdicts.Load(set); ok {
		failed, _ := known.(*failure)
		return failed
	}
	var found *failure
	for order := range 2 * len(deliveries) {
		roleID := w.initialRole(cache, learnerIndex, 1)
		for i := range deliveries {
			next := (i + order/2) % len(deliveries)
			if order%2 == 1 {
				next = len(deliveries) - 1 - next
			}
			var out *output
			if roleID, out = w.step(cache, roleID, deliveries[next]); out.broken != "" && found == nil {
				found = &failure{"broken", out.broken}
			}
		}
		if found == nil {
			found = w.checkApplied(s, w.roleStates.get(roleID).applied)
		}
	}
	w.learnerVerdicts.Store(set, found)
	return found
}
