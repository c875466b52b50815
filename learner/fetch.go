package learner

import (
	"slices"

	"paxos/paxos"
)

// A learner whose next slots are truncated downloads another learner's snapshot, part by part.

const (
	partTimeout  = 200     // ticks until another learner is asked for a missing part
	maxPatience  = 30000   // ticks for which a source of files may be silent, enough for its host to restart
	bytesPerTick = 1 << 19 // the speed of a transfer on a fast link
)

// fetch is a snapshot download in progress.
type fetch struct {
	from         paxos.NodeID
	slot         paxos.Slot // 0 asks for the sender's newest snapshot
	offset, size paxos.Number
	request      paxos.Request // for the next part
	writing      bool          // the keeper is writing a part
	continues    bool          // the request follows a part from the same learner, and is no repetition
	offered      bool          // the source has begun to write an offer (see views.go)
	damaged      int           // snapshots discarded since the last good part

	// These fields describe the files that follow a root. Another learner would have to send them all anew.
	have, total  int64 // as in paxos.PartWritten
	began, heard int   // the ticks at which the source was chosen, and at which its last part was written
}

// patience returns how long to keep asking a silent source: about as long as it would take to fetch its files again.
func (f *fetch) patience() int {
	if f.have == 0 {
		return 0
	}
	return int(min(max(int64(f.heard-f.began), f.have/bytesPerTick)+2*partTimeout, maxPatience))
}

// isLate reports whether a part answers an earlier request. If it caused a new one, each repeated request would stay in
// circulation for the rest of the download, and together they could fill a thin link.
func (f *fetch) isLate(m paxos.SnapshotPart) bool {
	return f.continues && m.Slot != 0 && (m.Slot < f.slot || m.Slot == f.slot && m.Offset != f.offset)
}

// timeout returns how long to wait for a part. It is shorter for the first part, because the learner asked may be dead.
func (f *fetch) timeout() int {
	if f.size == 0 {
		return partTimeout / 4
	}
	return partTimeout
}

// fetchSnapshot notes that the acceptors have no slots below floor, and starts a download unless one is running.
func (l *Learner) fetchSnapshot(floor paxos.Slot) {
	l.truncated = max(l.truncated, floor)
	l.startFetch()
}

func (l *Learner) startFetch() {
	if l.snapshots.fetch == nil && l.cfg.Store != 0 && len(l.otherLearners()) > 0 {
		f := &fetch{}
		if last := l.snapshots.fetched; last != nil { // its source needs to send only its new files
			f = &fetch{from: last.from, have: last.total, began: l.tick, heard: l.tick}
		}
		l.snapshots.fetch, l.snapshots.fetched = f, nil
		l.askAgain()
	}
}

// askAgain asks the same learner if its files are worth the wait, and otherwise the next one.
func (l *Learner) askAgain() {
	f := l.snapshots.fetch
	patience := f.patience()
	if f.offered && slices.Contains(l.peers.Learners, f.from) {
		patience = max(patience, offerPatience)
	}
	if l.tick-f.heard < patience && l.isLearner(f.from) {
		l.requestPart()
	} else {
		l.askNextLearner()
	}
}

// askNextLearner continues the download from another learner, at the same offset. If that learner lacks the snapshot,
// it sends its newest.
func (l *Learner) askNextLearner() {
	s, peers := &l.snapshots, l.otherLearners()
	if len(peers) == 0 {
		s.fetch = nil
		return
	}
	s.peer++
	s.fetch.from = peers[s.peer%len(peers)]
	s.fetch.have, s.fetch.total, s.fetch.began, s.fetch.offered = 0, 0, l.tick, false
	l.requestPart()
}

func (l *Learner) requestPart() {
	f := l.snapshots.fetch
	f.request, f.writing, f.continues = l.cfg.Links.NewRequest(f.from, l.tick), false, false
	l.send(f.from, paxos.SnapshotAsk{Slot: f.slot, Offset: f.offset})
}

// handlePart passes a requested part to the keeper, if its snapshot is ahead of this learner's state, and continues it.
func (l *Learner) handlePart(from paxos.NodeID, m paxos.SnapshotPart) {
	f := l.snapshots.fetch
	if f == nil || f.writing || from != f.from || f.isLate(m) {
		return
	}
	if m.Slot < l.next || !l.trusts(m.History) || m.Slot >= l.limitFor(m.History) {
		// The sender has no useful snapshot. pull will start over if needed.
		l.snapshots.fetch = nil
		return
	}
	if m.Size == 0 && l.cfg.Checkpoint != nil { // the sender is writing an offer: ask it again after the timeout
		f.slot, f.offset, f.size, f.continues = 0, 0, 0, false
		f.offered, f.heard, f.request = true, l.tick, paxos.Request{Tick: l.tick}
		return
	}
	f.writing, f.size, f.continues = true, m.Size, false
	l.send(paxos.Keeper, paxos.WritePart{From: from, Part: m, Configuration: l.known.Configuration})
}

// handlePartWritten requests the next part, or restores the complete snapshot. If the keeper discarded the snapshot as
// damaged, the download restarts from another learner.
func (l *Learner) handlePartWritten(m paxos.PartWritten) {
	f := l.snapshots.fetch
	switch {
	case f == nil:
	case m.Damaged != "":
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: m.From, Slot: m.Slot})
		f.slot, f.offset, f.writing, f.request = 0, 0, false, paxos.Request{Tick: l.tick}
		if m.NoRoom && m.Total > 0 { // another learner's files would not fit either
			f.heard = l.tick
			return
		}
		if m.NoRoom { // until it fits, ask only for the empty part at its end, which states its size
			f.slot, f.offset = m.Slot, f.size
		}
		if f.offered = m.NoRoom && l.cfg.FreezePartial != nil; f.offered { // a second offer would not fit either
			f.heard = l.tick
			return
		}
		// Once every learner has sent a damaged snapshot, wait for the timeout.
		if f.damaged++; f.damaged < len(l.otherLearners()) {
			l.askNextLearner()
		}
	case m.State == nil:
		f.slot, f.offset, f.damaged, f.heard = m.Slot, m.Next, 0, l.tick
		if m.Total > 0 {
			f.have, f.total = m.Have, m.Total
		} else if l.cfg.Checkpoint != nil { // another learner's snapshot has other bytes
			f.have, f.offered = int64(m.Next), false
		}
		l.requestPart()
		f.continues = true
	default:
		f.total = max(f.total, f.have) // no file may have been missing
		l.snapshots.fetch, l.snapshots.fetched = nil, f
		l.restore(m.From, m.State)
	}
}
