package learner

import (
	"fmt"

	"paxos/paxos"
)

// After old copies of disks were put back, the learner's state may come from another log than the acceptors hold. Nodes
// detect that by comparing histories. An era is a run of slots whose values come from one leader, and a history is the
// list of a log's eras, which identifies that log. It is "vouched for" once a quorum of acceptors has stored it.
//
// The acceptors report their histories in their replies (HighestIs) to the learner's queries for reads. These methods
// pass the learner's history to the type vouching (see vouching.go), and act on its findings.

// history returns the history of the applied slots.
func (l *Learner) history() *paxos.History {
	if l.cfg.Eras == nil {
		return nil
	}
	return &paxos.History{Next: l.next, Eras: l.cfg.Eras()}
}

// historyConflictsWith reports whether a disk's history conflicts with the learner's.
func (l *Learner) historyConflictsWith(disk paxos.StoreOf) bool {
	return l.vouching.contradicts(disk, l.history())
}

func (l *Learner) isVouched() bool { return l.vouching.isVouched(l.history(), l.known.Configuration) }

// trustsHistory reports whether the learner may take slots from a node with the history h.
func (l *Learner) trustsHistory(h *paxos.History) bool {
	return l.vouching.trusts(h, l.history(), l.known.Configuration)
}

// noteHistory records the history in a reply to any query of this process. It stops the learner if so many acceptors
// contradict it that no quorum can vouch for its history any more.
//
// If the disk is not a valid voter, for example because it is a clone, its reply is recorded only if it contradicts
// this learner. A learner that kept running while the acceptors were restored from old disks refuses all their
// messages, but must still find out that they continue with another history.
func (l *Learner) noteHistory(disk paxos.StoreOf, m *paxos.HighestIs, isValidVoter bool) {
	// m.Question is the query's number. This process numbers its queries upwards from the random Config.Question.
	isOurs := l.known.IsVoter(disk.Acceptor, disk.Store) && m.Question > l.cfg.Question && m.Question <= l.reads.number
	if !isOurs || !isValidVoter && !m.Contradicts && !m.History.Conflicts(l.history()) ||
		!l.vouching.recordReply(disk, m, l.tick) {
		return
	}
	c := l.known.Configuration
	if !c.CanVouch(func(disk paxos.StoreOf) bool { return !l.historyConflictsWith(disk) }) {
		l.failHistory(fmt.Sprintf("%d of %d acceptors have other values in these slots",
			c.Count(l.historyConflictsWith), len(c.Disks)))
	} else if l.vouching.check(l.history(), l.next, c) {
		l.advance()
	}
}

// isAheadOfReplies reports whether this learner, before it sent the query q, had applied a slot above the highest slot
// in the replies to q. A quorum of intact disks has every chosen slot, so the disks that replied have lost that slot. A
// disk that has not replied may still have it, and the next leader would then continue after it.
func (l *Learner) isAheadOfReplies(q *query) bool {
	return l.cfg.Eras != nil && max(q.highest, l.known.At())+1 < q.applied
}

func (l *Learner) failHistory(evidence string) {
	l.fatalf("%s: it has applied the slots up to %d, but %s. Old copies of disks were put back",
		paxos.OtherHistory, l.next-1, evidence)
}

// Doubt returns why the learner's history may not be the quorum's, while too few acceptors answer to decide that.
// Otherwise it returns "".
func (l *Learner) Doubt() string {
	c := l.known.Configuration
	if c == nil {
		return ""
	}
	for _, disk := range c.Disks {
		if l.historyConflictsWith(disk) && (!l.isVouched() || !l.trustsHistory(l.history())) {
			return fmt.Sprintf("%s has another history than %s", disk.Acceptor, l.cfg.Node)
		}
	}
	for _, q := range l.reads.inflight {
		if q.hasQuorum(c) && l.isAheadOfReplies(q) {
			return fmt.Sprintf("%s has applied slot %d, but the log of a quorum ends at slot %d", l.cfg.Node,
				q.applied-1, q.highest)
		}
	}
	return ""
}
