package learner

import (
	"fmt"

	"paxos/learner/internal/snapshots"
	"paxos/paxos"
)

// These handlers move snapshots between learners, as snapshots.Download and snapshots.Offer decide. The keeper
// (paxos.Keeper) is the part of the node that reads and writes the snapshot files. If a learner's own snapshots are
// partial (Config.FreezePartial), it writes a complete one on request, called an offer.
//
// After old copies of disks were put back, learners may have different logs. So each part carries its sender's history,
// which identifies a log: it lists which leader wrote which run of slots. A learner serves no parts until the acceptors
// have confirmed that its state comes from their log (vouching.checked).

// fetchSnapshot notes that the acceptors have no slots below floor, and starts a download unless one is running.
func (l *Learner) fetchSnapshot(floor paxos.Slot) {
	l.catchUp.acceptorFloor = max(l.catchUp.acceptorFloor, floor)
	l.startDownload()
}

func (l *Learner) startDownload() {
	if l.keepsSnapshots() {
		l.requestPart(l.download.Start(l.snapshotSources(), l.tick))
	}
}

func (l *Learner) snapshotSources() snapshots.Sources {
	return snapshots.Sources{Listed: l.otherLearners(), Running: l.peers.Learners}
}

func (l *Learner) requestPart(r snapshots.Request) {
	if r.To != "" {
		l.send(r.To, r.Ask)
	}
}

// handlePart passes a requested part to the keeper, if its snapshot is ahead of this learner's state, and comes from
// the log that the acceptors hold.
func (l *Learner) handlePart(from paxos.NodeID, m paxos.SnapshotPart) {
	switch {
	case !l.download.Expects(from, m):
	case m.Slot < l.next || !l.trustsHistory(m.History) ||
		m.Slot >= l.vouching.limitFor(m.History, l.highestSeen, l.tick):
		l.download.Abandon() // the sender has no useful snapshot; catching up starts another download if needed
	case l.download.Take(m, l.tick):
		l.send(paxos.Keeper, paxos.WritePart{From: from, Part: m, Configuration: l.known.Configuration})
	}
}

// handlePartWritten requests the next part, or restores the complete snapshot.
func (l *Learner) handlePartWritten(m paxos.PartWritten) {
	switch {
	case !l.download.IsRunning():
	case m.Damaged != "":
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: m.From, Slot: m.Slot})
		l.requestPart(l.download.NoteDiscarded(m, l.snapshotSources(), l.tick))
	case m.State == nil:
		l.requestPart(l.download.NoteWritten(m, l.tick))
	default:
		l.download.NoteComplete()
		l.restore(m.From, m.State)
	}
}

// restore replaces the state machine's state with a snapshot, unless the learner has caught up in the meantime.
func (l *Learner) restore(from paxos.NodeID, state paxos.State) {
	if state.Applied() <= l.next {
		return
	}
	if err := l.machine.Restore(state); err != nil {
		l.out.Broken = fmt.Errorf("cannot restore the snapshot of slot %d: %w", state.Applied()-1, err)
		return
	}
	l.next = state.Applied()
	l.highestSeen = max(l.highestSeen, l.next-1)
	l.log.floor, l.log.entries, l.log.bytes = l.next, nil, 0
	l.open.dropBelow(l.next)
	clear(l.lateVotes)
	l.saver.NoteRestored()
	l.noteProgress()
	l.emit(paxos.Event{Kind: paxos.EventCatchUp, Peer: from, Slot: l.next - 1})
	l.advance()
	l.releaseReads()
}

// handleSnapshotAsk answers another learner's request for a part. An empty part means that there is no snapshot, and a
// part of size 0 with a slot means that an offer is being written.
func (l *Learner) handleSnapshotAsk(from paxos.NodeID, m paxos.SnapshotAsk) {
	switch phase := l.offer.Phase(); {
	case !l.keepsSnapshots() || !l.isLearner(from) || !l.vouching.checked:
	case l.cfg.FreezePartial == nil:
		l.send(paxos.Keeper, paxos.ReadPart{To: from, Ask: m})
	case phase == snapshots.OfferReady:
		l.offer.NoteRead(m, l.tick)
		l.send(paxos.Keeper, paxos.ReadPart{To: from, Ask: m, Offer: true})
	case phase == snapshots.OfferFailed || l.saver.Kept().Slot == 0 || l.Behind() != 0 || l.cfg.Replaying():
		l.send(from, paxos.SnapshotPart{})
	default:
		l.offer.Want()
		l.send(from, paxos.SnapshotPart{Slot: l.next - 1, History: l.history().For(0)})
	}
}

// saveOffer passes the complete state to the keeper, to be written as an offer.
func (l *Learner) saveOffer() {
	m, ok := l.snapshotWith(l.machine.Freeze)
	if !ok {
		l.offer.NoteWritten(false, l.tick)
		return
	}
	l.offer.NoteWriting(l.next - 1)
	l.send(paxos.Keeper, paxos.SaveOffer(m))
}

// tickTransfers removes an offer that has expired, and retries a download that has stalled.
func (l *Learner) tickTransfers() {
	if l.offer.Expire(min(l.known.Configuration.Lowest(), l.log.floor), l.tick) {
		l.send(paxos.Keeper, paxos.SaveOffer{}) // without a state, it removes the offer
	}
	if l.download.IsOverdue(l.tick) {
		l.requestPart(l.download.Retry(l.snapshotSources(), l.tick))
	}
}
