package learner

import (
	"slices"

	"paxos/learner/internal/snapshots"
	"paxos/paxos"
)

// These handlers save snapshots when snapshots.Saver says so, and report them. The keeper (paxos.Keeper) is the part of
// the node that does the disk I/O for snapshots. To freeze the state is to take an immutable view of it. A state "on
// disk" keeps its values in files, so that a snapshot writes only the changes.

// keepsSnapshots reports whether the learner has a disk for snapshots.
func (l *Learner) keepsSnapshots() bool { return l.cfg.Store != 0 }

// stepSnapshots handles the messages about snapshots.
func (l *Learner) stepSnapshots(from paxos.NodeID, m paxos.Message) {
	switch m := m.(type) {
	case paxos.InstallState:
		l.handleInstallState(from, m)
	case paxos.SnapshotAsk:
		l.handleSnapshotAsk(from, m)
	case paxos.SnapshotPart:
		l.handlePart(from, m)
	case paxos.StateIs:
		l.handleStateIs(from, m)
	case paxos.Nack:
		// An acceptor whose disk is nearly full needs newer snapshots before it can truncate its journal.
		if m.Reason == paxos.DiskFull && l.hasJoined() && l.known.Configuration.ListsAcceptor(from) {
			l.saveExtra()
		}
	default:
		if from == paxos.Keeper {
			l.stepKeeper(m)
		}
	}
}

// stepKeeper handles the keeper's replies. A finished save may let the learner apply slots that had to wait for it.
func (l *Learner) stepKeeper(m paxos.Message) {
	switch m := m.(type) {
	case paxos.SnapshotSaved:
		waited := !l.saver.MayApply()
		if l.handleSaved(m); waited && !l.members.left {
			l.advance()
		}
	case paxos.PartRead:
		// The whole history (which leader wrote which run of slots) lets the receiver check that it has the same log.
		m.Part.History = l.history().For(0)
		l.send(m.To, m.Part)
	case paxos.PartWritten:
		l.handlePartWritten(m)
	case paxos.OfferSaved:
		l.offer.NoteWritten(m.Why == "", l.tick)
	}
}

// saveIfDue takes a snapshot after an applied entry, if one is due.
//
// All learners take it at the same slot. Learners that share machines with acceptors would then slow the syncs of all
// acceptors at once. So the saves are staggered: each learner waits until the learners before it have probably
// finished. A state on disk does not wait, because its saves are small, and a late save would hold up writes.
func (l *Learner) saveIfDue(entry *paxos.Entry) {
	if l.proposeNoOpsToShrink(); l.cfg.isOnDisk() {
		l.saver.NoteApplied(entry.Value.Size())
	}
	if !l.machine.SnapshotDue() && !l.saver.IsForced() {
		return
	}
	switch {
	case l.cfg.isOnDisk():
		l.saver.NoteDue(entry.Slot)
		l.saver.CancelStagger()
	case l.cfg.FreezePartial != nil:
		l.saver.CancelStagger()
	default:
		l.staggerSave()
	}
	l.saveSnapshot()
}

// staggerSave delays the next save of a machine's learner, by its position in the list of learners.
func (l *Learner) staggerSave() {
	if c := l.known.Configuration; l.cfg.Node.Machine() != "" && c != nil && c.Complete() {
		l.saver.Stagger(max(0, slices.Index(c.Learners, l.cfg.Node)), l.tick)
	}
}

// saveInterimIfDue saves the slots that have been only in memory for too long. The journals may lack them: a machine's
// acceptor misses the slots that are chosen while it is down, and the others' disks may be lost.
func (l *Learner) saveInterimIfDue() {
	if l.cfg.InterimTicks != nil && l.saver.IsInterimDue(l.next, l.cfg.InterimTicks(), l.tick) {
		l.staggerSave()
		l.saver.RequestInterim()
	}
}

// saveSnapshot saves the current state, as soon as the keeper is free. A state machine with Config.Checkpoint may be
// unable to apply while it is frozen. So saveSnapshot only requests its save, and saveWanted freezes the state once the
// keeper is idle.
func (l *Learner) saveSnapshot() {
	if l.cfg.Checkpoint != nil {
		l.saver.RequestFreeze()
	} else if m, ok := l.Snapshot(); ok {
		l.saver.Queue(m)
		l.saveQueued()
	}
}

// saveWanted freezes the state and passes it to the keeper, if the keeper is idle and a save was put off until then. An
// offer, a complete state that another learner has asked for, comes first.
func (l *Learner) saveWanted() {
	switch phase := l.offer.Phase(); {
	case l.saver.IsSaving() || phase == snapshots.OfferWriting || l.download.IsWriting():
	case phase == snapshots.OfferWanted:
		l.saveOffer()
	case l.saver.TakeFreezeRequest(l.known.Configuration, l.tick):
		if m, ok := l.Snapshot(); ok {
			l.saver.QueueFrozen(m)
			l.saveQueued()
		}
	}
}

// saveQueued passes the queued state to the keeper, if the saver allows a save now.
func (l *Learner) saveQueued() {
	if m := l.saver.Next(l.known.Configuration, l.tick); m != nil {
		l.send(paxos.Keeper, *m)
	}
}

// IsKeeperBehind reports whether a state with values on disk waits until the keeper has saved an older state.
func (l *Learner) IsKeeperBehind() bool { return l.saver.HasQueued() && l.cfg.isOnDisk() }

// Snapshot freezes the current state for the keeper. It reports false if the learner cannot take a snapshot now.
func (l *Learner) Snapshot() (paxos.SaveSnapshot, bool) {
	if l.cfg.FreezePartial != nil {
		return l.snapshotWith(l.cfg.FreezePartial)
	}
	return l.snapshotWith(l.machine.Freeze)
}

func (l *Learner) snapshotWith(freeze func() paxos.State) (paxos.SaveSnapshot, bool) {
	if !l.keepsSnapshots() || !l.hasJoined() {
		return paxos.SaveSnapshot{}, false
	}
	// All learners must write the same header, so it uses the configuration in the state.
	c := l.cfg.appliedMembers().Configuration
	if c == nil {
		if c = l.known.Configuration; c.Number > 0 {
			// The state is still in configuration 0, which a learner that joined later does not know.
			return paxos.SaveSnapshot{}, false // the learner will take a snapshot at a later slot
		}
	}
	return paxos.SaveSnapshot{Cluster: l.known.Cluster, Config: c.Stamp(), State: freeze()}, true
}

// handleSaved handles the keeper's report that a snapshot is on disk and verified, or was not written.
func (l *Learner) handleSaved(m paxos.SnapshotSaved) {
	// NoView means that the state machine could not supply its state, or that the keeper abandoned it for a newer one.
	switch {
	case m.NoView:
		l.saver.NoteNoView(l.tick)
		l.saveQueued()
	case m.NoRoom && l.install != nil:
		l.finishInstall(m)
	case m.NoRoom:
		l.saver.NoteNoRoom(l.tick)
		l.emit(paxos.Event{Kind: paxos.EventRejected, Peer: paxos.Keeper, Reason: paxos.DiskFull})
		l.saveQueued()
		l.proposeNoOpsToShrink()
	default:
		if l.saver.NoteSaved(m, l.tick) {
			l.emit(paxos.Event{Kind: paxos.EventSnapshot, Slot: m.Slot})
			if own := l.saver.Digest(); own.Slot > 0 && l.cfg.Checkpoint == nil {
				l.noteDigest(l.cfg.Node, own)
			}
			l.report()
		}
		l.finishInstall(m)
		l.saveQueued()
	}
}

// report sends the slots of this learner's snapshots to the acceptors, and the newest digest to the other learners.
func (l *Learner) report() {
	if !l.isMember() {
		return
	}
	kept := l.saver.Kept()
	l.sendAll(l.known.Configuration.ListedAcceptors(), paxos.Kept{Store: l.cfg.Store, Last: kept.Slot,
		Previous: kept.Previous, Full: l.room.Full, Spare: l.cfg.spareBytes()})
	own := l.saver.Digest()
	if own.Short = l.room.IsShort(); l.cfg.Checkpoint != nil {
		if own = l.cfg.Checkpoint(); own.Slot > 0 {
			l.noteDigest(l.cfg.Node, own)
		}
	}
	if own.Slot > 0 {
		// The era, a hash of which leaders wrote the log, tells the receivers whether their digests are comparable.
		l.sendAll(l.otherLearners(), l.withEra(own))
	}
	if kept.Slot > 0 {
		// During a change of members, record in the log that this learner has a snapshot.
		l.proposeHold()
	}
}

// tickSnapshots does the periodic work on snapshots. It repeats the reports, retries a save that did not fit, applies
// slots that had to wait, starts the saves that are due, and decides disputes about digests that have timed out.
func (l *Learner) tickSnapshots() {
	if !l.keepsSnapshots() || !l.hasJoined() {
		return
	}
	if l.isReportDue() {
		if l.report(); l.saver.IsRetryDue(l.tick) && l.saver.IsBehind(l.next) {
			l.saveSnapshot()
		}
	}
	if l.saver.Tick() {
		l.advance()
	}
	l.tickRoom()
	l.saveInterimIfDue()
	l.saveQueued()
	l.tickTransfers()
	for _, slot := range l.digests.Overdue(l.tick) {
		l.compareDigests(slot, true)
	}
}

// Lost returns the slot of a state on this learner's disk that was too damaged to load (Config.Lost). It returns 0 once
// the learner has fetched a state, or has applied that slot again. Until then the learner must serve no reads, not even
// stale reads, because they would see an empty store.
func (l *Learner) Lost() paxos.Slot { return l.saver.Lost(l.next) }
