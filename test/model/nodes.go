package model

import (
	"fmt"
	"slices"
	"sync/atomic"

	"paxos/paxos"
)

// node is one immutable state of one node in the search: the state of its role (the real proposer, acceptor or
// learner), its disk, and everything that it has ever sent and written. The uint32 fields and lists, except starts, are
// IDs in the tables of stateSpace. A step is one input to a node, encoded as in space.go.
//
// In this file, n is a stored node, and d is its copy from which a step builds the next state.
type node struct {
	// index says which node this is: the proposers come first, then the acceptors, then the learner.
	index  uint8
	roleID uint32
	starts uint32
	// An acceptor also has the role state that a restart from its disk would yield, the promise of its last record, and
	// every vote that was ever durable.
	diskRoleID uint32
	promise    paxos.Ballot
	votes      []uint32
	// sentTo holds all messages ever sent, by receiver. sentKey is a hash of those messages, and votesKey of the votes.
	sentTo            [numNodes + 1][]uint32
	sentKey, votesKey key
	proposed          []uint32 // a proposer's proposals, as vote IDs
	// campaigns counts a proposer's campaigns, and submitted has a bit for each command that it was given.
	campaigns uint8
	submitted uint8
	failure   *failure
	// key is the hash that identifies this state. memo caches the node that each step leads to, and permutations the
	// node that each renaming of the acceptors leads to (symmetry.go).
	key          key
	memo         memo
	permutations [6]atomic.Uint32
}

// failure is a violated invariant: the name of the checker, and a description.
type failure struct{ checker, text string }

// clone returns a copy to build the next state from. It shares n's lists, which must not be changed in place.
func (n *node) clone() *node {
	return &node{index: n.index, roleID: n.roleID, starts: n.starts, diskRoleID: n.diskRoleID, promise: n.promise,
		votes:  n.votes,
		sentTo: n.sentTo, sentKey: n.sentKey,
		votesKey: n.votesKey, proposed: n.proposed, campaigns: n.campaigns, submitted: n.submitted, failure: n.failure}
}

func (n *node) fail(checker, format string, args ...any) {
	if n.failure == nil {
		n.failure = &failure{checker, fmt.Sprintf(format, args...)}
	}
}

// withElement returns a sorted set with one more element, and whether the element is new.
func withElement(set []uint32, id uint32) ([]uint32, bool) {
	i, had := slices.BinarySearch(set, id)
	if had {
		return set, false
	}
	return slices.Insert(slices.Clip(slices.Clone(set)), i, id), true
}

// internNode returns the ID of the node that equals d, and stores d if it is new.
func (w *stateSpace) internNode(d *node) uint32 {
	b := append(make([]byte, 0, 160), d.index, d.campaigns, d.submitted)
	b = appendUvarint(b, uint64(d.starts))
	b = w.roleStates.get(d.roleID).key.append(b)
	if d.diskRoleID != 0 {
		b = w.roleStates.get(d.diskRoleID).key.append(b)
	}
	b = d.votesKey.append(d.sentKey.append(b))
	b = append(b, fmt.Sprint(d.promise, d.promise.Start)...)
	if d.failure != nil {
		b = append(append(b, d.failure.checker...), d.failure.text...)
	}
	k := keyOf(b)
	return w.nodes.intern(k, func(to *node) {
		to.index, to.roleID, to.starts, to.diskRoleID, to.promise = d.index, d.roleID, d.starts, d.diskRoleID, d.promise
		to.votes, to.sentTo, to.sentKey, to.votesKey = d.votes, d.sentTo, d.sentKey, d.votesKey
		to.proposed, to.campaigns, to.submitted, to.failure, to.key = d.proposed, d.campaigns, d.submitted, d.failure, k
	})
}

// initialNode returns a node in its initial state.
func (w *stateSpace) initialNode(cache *roleCache, index uint8) uint32 {
	d := &node{index: index, starts: 1, roleID: w.initialRole(cache, index, 1)}
	if index >= firstAcceptor && index < learnerIndex {
		d.diskRoleID = d.roleID
	}
	return w.internNode(d)
}

// next returns the node after a step, or the same node if the step changes nothing.
func (w *stateSpace) next(cache *roleCache, id, step uint32) uint32 {
	n := w.nodes.get(id)
	if next, ok := n.memo.get(step); ok {
		return next
	}
	next := id
	if d := w.applyStep(cache, n, step); d != nil {
		next = w.internNode(d)
	}
	n.memo.put(step, next)
	return next
}

// applyStep returns the node after a step, or nil if the step is not possible.
func (w *stateSpace) applyStep(cache *roleCache, n *node, step uint32) *node {
	d := n.clone()
	switch step & stepKindMask {
	case stepCrash:
		return w.crash(cache, n, d)
	case stepCrashBeforeSend:
		return w.crashBeforeSend(cache, n, d, step&stepArgMask)
	case stepCampaign:
		d.campaigns++
	case stepSubmit:
		role := w.roleStates.get(n.roleID)
		bit := uint8(1) << (step & stepArgMask)
		if n.submitted&bit != 0 || !role.leads || int(role.next) > w.opts.Slots {
			return nil
		}
		d.submitted |= bit
	case stepHeartbeat, stepFinish:
		if !w.roleStates.get(n.roleID).leads {
			return nil
		}
	}
	roleID, out := w.step(cache, n.roleID, step)
	d.roleID = roleID
	w.persist(cache, d, out)
	w.recordSent(d, out)
	if why := w.roleStates.get(roleID).cloneReason; why != "" {
		d.fail("clone", "an acceptor is taken for a clone, although no disk was copied: %s", why)
	}
	return d
}

// crash returns d, a copy of n, reset to what its disk holds. It returns nil if the crash would lose nothing.
func (w *stateSpace) crash(cache *roleCache, n, d *node) *node {
	d.starts++
	if n.index < firstAcceptor {
		d.roleID = w.initialRole(cache, n.index, d.starts)
		return d
	}
	d.roleID = w.restartedRole(cache, n.index, d.starts, n.diskRoleID)
	if d.roleID == n.roleID {
		return nil
	}
	return d
}

// crashBeforeSend runs a turn that crashes after its records are durable, but before any of its messages is sent.
func (w *stateSpace) crashBeforeSend(cache *roleCache, n, d *node, content uint32) *node {
	_, out := w.step(cache, n.roleID, stepMessage|content)
	if len(out.records) == 0 {
		return nil
	}
	w.persist(cache, d, out)
	d.starts++
	d.roleID = w.restartedRole(cache, n.index, d.starts, d.diskRoleID)
	return d
}

// restartedRole returns the role's state after a restart from a disk, which is given as a role ID. Without the option
// Lives, that is the disk's own state. With it, the number of starts is part of the state, so the disk's records are
// replayed on a new role with that number.
func (w *stateSpace) restartedRole(cache *roleCache, index uint8, starts, disk uint32) uint32 {
	if !w.opts.Lives {
		return disk
	}
	var path []uint32
	for r := w.roleStates.get(disk); r.parent != 0; r = w.roleStates.get(r.parent) {
		path = append(path, r.step)
	}
	roleID := w.initialRole(cache, index, starts)
	for i := len(path) - 1; i >= 0; i-- {
		roleID, _ = w.step(cache, roleID, path[i])
	}
	return roleID
}

// persist makes a turn's records durable. It updates both the disk and the checker's view of the records.
func (w *stateSpace) persist(cache *roleCache, d *node, out *output) {
	if out.broken != "" {
		d.fail("broken", "%s", out.broken)
	}
	for _, id := range out.records {
		rec := w.records.get(id).record
		if w.opts.bug.losesRecord == nil || !w.opts.bug.losesRecord(rec) {
			disk, restored := w.step(cache, d.diskRoleID, stepRestore|id)
			if d.diskRoleID = disk; restored.broken != "" {
				d.fail("broken", "%s", restored.broken)
			}
		}
		switch rec := rec.(type) {
		case paxos.PromisedRecord:
			d.raisePromise(rec.Ballot)
		case paxos.AcceptedRecord:
			d.raisePromise(rec.Ballot)
			for _, p := range rec.Proposals {
				w.addDurableVote(d, w.vote(p.Slot, rec.Ballot, p.Value))
			}
		default:
			d.fail("broken", "unexpected record of kind %d", rec.RecordKind())
		}
	}
}

// raisePromise records a durable promise, and fails the node if the promise is lower than its last one.
func (d *node) raisePromise(b paxos.Ballot) {
	if b.Less(d.promise) {
		d.fail("promise-regress", "the acceptor writes ballot %v after its promise of %v", b, d.promise)
		return
	}
	d.promise = b
}

func (w *stateSpace) addDurableVote(d *node, vote uint32) {
	var fresh bool
	if d.votes, fresh = withElement(d.votes, vote); fresh {
		d.votesKey = d.votesKey.plus(w.votes.get(vote).key.mixWith(0))
	}
}

// recordSent adds a turn's messages to those sent so far, and checks that whatever they claim is durable.
func (w *stateSpace) recordSent(d *node, out *output) {
	for _, s := range out.sent {
		var fresh bool
		if d.sentTo[s.to], fresh = withElement(d.sentTo[s.to], s.message); !fresh {
			continue
		}
		c := w.messages.get(s.message)
		d.sentKey = d.sentKey.plus(c.key.mixWith(uint64(s.to)))
		for _, v := range c.proposed {
			d.proposed, _ = withElement(d.proposed, v)
		}
		switch m := c.envelope.Message.(type) {
		case paxos.Promise:
			if d.promise.Less(m.Ballot) {
				d.fail("promise-regress", "the acceptor promises %v, but has written %v", m.Ballot, d.promise)
			}
		case paxos.Accepted:
			for _, slot := range m.Slots {
				if !w.hasVote(d, slot, m.Ballot) {
					d.fail("promise-regress", "the acceptor reports a vote in slot %d under %v, but has written none",
						slot, m.Ballot)
				}
			}
		}
	}
}

// hasVote reports whether a vote for this slot and ballot was ever durable.
func (w *stateSpace) hasVote(n *node, slot paxos.Slot, ballot paxos.Ballot) bool {
	return slices.ContainsFunc(n.votes, func(id uint32) bool {
		v := w.votes.get(id)
		return v.slot == slot && v.ballot == ballot
	})
}
