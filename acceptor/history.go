package acceptor

import "paxos/paxos"

// An acceptor keeps the history of the chosen log, and never replaces it with one that conflicts. Learners serve only a
// history that a quorum keeps (docs/design/protocol.md, Histories).

// progress is how far a leader has got: all values that it appended below the slot chosen are chosen.
type progress struct {
	ballot paxos.Ballot
	author paxos.Number // of ballot
	chosen paxos.Slot
}

// noteProgress takes a leader's chosen watermark. If the history ends in that leader's era, the era reaches that far.
func (a *Acceptor) noteProgress(ballot paxos.Ballot, chosen paxos.Slot) {
	if a.progress.ballot != ballot {
		a.progress = progress{ballot: ballot, author: ballot.Author()}
	}
	a.progress.chosen = max(a.progress.chosen, chosen)
	if a.history.HasEras() && a.history.Last().Author == a.progress.author {
		a.history.Next = max(a.history.Next, a.progress.chosen)
	}
}

// contradicts reports whether h lacks a value that the latest leader has got chosen. This finds a second history even
// if no learner has followed it. An era without an author proves nothing: a state below paxos.HistoryVersion records
// no authors, but after a recovery its leader may still know the higher version, and write them.
func (a *Acceptor) contradicts(h *paxos.History) bool {
	slot := max(1, min(h.End(), a.progress.chosen)) - 1
	era, known := h.At(slot)
	v, voted := a.accepted[slot]
	return known && voted && era.Author != 0 && v.author == a.progress.author && v.author != era.Author
}

// keepHistory stores a learner's history, if that continues the stored one with a new era.
func (a *Acceptor) keepHistory(h *paxos.History) {
	if h.Last().First > a.history.Last().First && !a.history.Conflicts(h) && !a.contradicts(h) {
		a.history = *h
		a.persist(paxos.HistoryRecord{History: *h})
	}
}

// recentHistory returns the end of the history for a proposer. People who send messages by hand do not need it.
func (a *Acceptor) recentHistory(to paxos.NodeID) *paxos.History {
	if to.IsLocal() {
		return nil
	}
	return a.history.Recent()
}
