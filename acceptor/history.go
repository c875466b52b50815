package acceptor

import "paxos/paxos"

// historyKeeper stores the history of the chosen log, and never replaces it with one that conflicts. Learners serve
// only a history that a quorum stores (docs/design/protocol.md, Histories).
//
// A history identifies a log by who proposed its values, so that nodes notice if two logs diverge. A value's author is
// a hash of the ballot whose leader appended it. A history is a list of eras, and an era is a run of slots with one
// author.
type historyKeeper struct {
	stored paxos.History

	// ballot belongs to the latest leader, and chosen is its watermark: every value that it appended below that slot is
	// chosen.
	ballot paxos.Ballot
	author paxos.Number // of ballot
	chosen paxos.Slot
}

// noteProgress records a leader's chosen watermark. If the last era of the history is that leader's, noteProgress
// extends the era to the watermark.
func (k *historyKeeper) noteProgress(ballot paxos.Ballot, chosen paxos.Slot) {
	if k.ballot != ballot {
		k.ballot, k.author, k.chosen = ballot, ballot.Author(), 0
	}
	k.chosen = max(k.chosen, chosen)
	if k.stored.HasEras() && k.stored.Last().Author == k.author {
		k.stored.Next = max(k.stored.Next, k.chosen)
	}
}

// contradicts reports whether h disagrees with a chosen value of the latest leader. It compares the authors of the last
// slot that is both chosen and in h. This detects a second history even if no learner has applied that history.
//
// An era without an author proves nothing. A state whose cluster version is below paxos.HistoryVersion records no
// authors. But after a recovery the leader may still know a higher version, and so put authors in its values.
func (k *historyKeeper) contradicts(h *paxos.History, log *voteLog) bool {
	slot := max(1, min(h.End(), k.chosen)) - 1
	era, known := h.At(slot)
	v, voted := log.votes.Get(slot)
	return known && voted && era.Author != 0 && v.author == k.author && v.author != era.Author
}

// store stores a learner's history if it extends the stored history by a new era. It returns the record to persist, or
// nil.
func (k *historyKeeper) store(h *paxos.History, log *voteLog) paxos.Record {
	if h.Last().First <= k.stored.Last().First || k.stored.Conflicts(h) || k.contradicts(h, log) {
		return nil
	}
	k.stored = *h
	return paxos.HistoryRecord{History: *h}
}

// recentFor returns the end of the history for a proposer. It returns nil for a local caller, such as a person who
// sends messages over HTTP.
func (k *historyKeeper) recentFor(to paxos.NodeID) *paxos.History {
	if to.IsLocal() {
		return nil
	}
	return k.stored.Recent()
}
