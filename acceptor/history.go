package acceptor

import "paxos/paxos"

// historyKeeper keeps the history of the chosen log, and never replaces it with one that conflicts. Learners serve only
// a history that a quorum keeps (docs/design/protocol.md, Histories).
type historyKeeper struct {
	kept paxos.History

	// All values that the latest leader appended below the slot chosen are chosen.
	ballot paxos.Ballot
	author paxos.Number // of ballot
	chosen paxos.Slot
}

// noteProgress takes a leader's chosen watermark. If the history ends in that leader's era, the era reaches that far.
func (k *historyKeeper) noteProgress(ballot paxos.Ballot, chosen paxos.Slot) {
	if k.ballot != ballot {
		k.ballot, k.author, k.chosen = ballot, ballot.Author(), 0
	}
	k.chosen = max(k.chosen, chosen)
	if k.kept.HasEras() && k.kept.Last().Author == k.author {
		k.kept.Next = max(k.kept.Next, k.chosen)
	}
}

// contradicts reports whether h lacks a value that the latest leader has got chosen. This finds a second history even
// if no learner has followed it. An era without an author proves nothing: a state below paxos.HistoryVersion records
// no authors, but after a recovery its leader may still know the higher version, and write them.
func (k *historyKeeper) contradicts(h *paxos.History, log *voteLog) bool {
	slot := max(1, min(h.End(), k.chosen)) - 1
	era, known := h.At(slot)
	v, voted := log.votes[slot]
	return known && voted && era.Author != 0 && v.author == k.author && v.author != era.Author
}

// keep takes a learner's history, if that continues the kept one with a new era. It returns the record, or nil.
func (k *historyKeeper) keep(h *paxos.History, log *voteLog) paxos.Record {
	if h.Last().First <= k.kept.Last().First || k.kept.Conflicts(h) || k.contradicts(h, log) {
		return nil
	}
	k.kept = *h
	return paxos.HistoryRecord{History: *h}
}

// recentFor returns the end of the history for a proposer. People who send messages by hand do not need it.
func (k *historyKeeper) recentFor(to paxos.NodeID) *paxos.History {
	if to.IsLocal() {
		return nil
	}
	return k.kept.Recent()
}
