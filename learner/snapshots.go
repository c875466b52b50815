package learner

import (
	"fmt"
	"maps"
	"slices"

	"paxos/paxos"
)

// A snapshot is the learner's state on disk. It lets the acceptors truncate the log. All learners take their regular
// snapshots at the same slots and write the same bytes. So any learner can continue another's transfer, and different
// digests reveal a faulty learner (but see Config.Checkpoint). The node's paxos.Keeper does the disk I/O.

const (
	digestTimeout  = 3000 // ticks to wait for the other learners' digests
	maxDigestSlots = 8    // undisputed slots for which digests are kept
)

type snapshots struct {
	kept    paxos.SnapshotSaved // the newest snapshot on disk
	saving  paxos.Slot          // the slot of the snapshot being written, or 0
	queued  *paxos.SaveSnapshot // the snapshot to write next, or nil
	fetch   *fetch
	fetched *fetch // the last complete download, or nil
	install *pendingInstall
	peer    int // rotates through the other learners
	digests map[paxos.Slot]*digestSet
	views   views

	due  [maxUnsaved]paxos.Slot // the last slots after which a state on disk was to be saved, oldest first
	lost paxos.Slot             // see Learner.Lost

	unsaved    int  // bytes of log that a state on disk has applied since its snapshot did not fit
	short      bool // see Learner.NoteShortage
	shortSince int
	rooms      map[paxos.NodeID]roomReport

	startAt   int // the queued snapshot waits for this tick
	began     int // the tick at which the last save began
	lastTicks int // how long the last save took

	forceNext bool // take a snapshot after the next slot even if none is due
	noRoom    bool // the last snapshot did not fit on the disk
	full      bool // the state is over its limit
	shrinking bool // shrink is proposing no-ops
	retryAt   int  // a snapshot that did not fit is not retried before this tick; 0 if the last snapshot fit
}

func newSnapshots(cfg Config) snapshots {
	s := snapshots{kept: cfg.Kept, lost: cfg.Lost, digests: map[paxos.Slot]*digestSet{},
		rooms: map[paxos.NodeID]roomReport{}}
	if own := digestOf(cfg.Kept); own.Slot > 0 && cfg.Checkpoint == nil {
		s.digests[own.Slot] = &digestSet{byLearner: map[paxos.NodeID]paxos.StateIs{cfg.Node: own}}
	}
	return s
}

func (l *Learner) stepSnapshots(from paxos.NodeID, m paxos.Message) {
	switch m := m.(type) {
	case paxos.SnapshotSaved:
		if from == paxos.Keeper {
			waited := l.awaitsKeeper()
			if l.handleSaved(m); waited && !l.members.left {
				l.advance()
			}
		}
	case paxos.PartRead:
		if from == paxos.Keeper {
			m.Part.History = l.history().For(0)
			l.send(m.To, m.Part)
		}
	case paxos.PartWritten:
		if from == paxos.Keeper {
			l.handlePartWritten(m)
		}
	case paxos.OfferSaved:
		if from == paxos.Keeper {
			l.handleOfferSaved(m)
		}
	case paxos.InstallState:
		l.handleInstallState(from, m)
	case paxos.SnapshotAsk:
		if l.cfg.Store != 0 && l.isLearner(from) && l.vouching.checked {
			l.handleSnapshotAsk(from, m)
		}
	case paxos.SnapshotPart:
		l.handlePart(from, m)
	case paxos.StateIs:
		if l.isLearner(from) && from != l.cfg.Node && m.Slot > 0 && l.vouching.checked {
			l.noteDigest(from, m)
			l.noteRoomOf(from, m)
		}
	case paxos.Nack:
		if m.Reason == paxos.DiskFull && l.known.Done() && l.known.Configuration.ListsAcceptor(from) {
			l.makeRoom()
		}
	}
}

// saveSnapshot freezes the current state and saves it. If another snapshot is being written, the new snapshot is
// queued, replacing any snapshot already queued. The new snapshot must not be skipped: if writes then stopped, no
// further snapshot would be due, and the acceptors could not truncate the latest slots until writes resumed.
func (l *Learner) saveSnapshot() {
	if l.cfg.Checkpoint != nil {
		l.snapshots.forceNext, l.snapshots.views.wanted = false, true
	} else if m, ok := l.Snapshot(); ok {
		l.snapshots.forceNext, l.snapshots.queued = false, &m
		l.saveQueued()
	}
}

// Snapshot freezes the current state for the keeper. It reports false if the learner cannot take a snapshot now.
func (l *Learner) Snapshot() (paxos.SaveSnapshot, bool) {
	if l.cfg.FreezePartial != nil {
		return l.snapshotBy(l.cfg.FreezePartial)
	}
	return l.snapshotBy(l.machine.Freeze)
}

func (l *Learner) snapshotBy(freeze func() paxos.State) (paxos.SaveSnapshot, bool) {
	if l.cfg.Store == 0 || !l.known.Done() {
		return paxos.SaveSnapshot{}, false
	}
	// All learners must write the same header, so it uses the configuration in the state.
	c := l.appliedMembers().Configuration
	if c == nil {
		if c = l.known.Configuration; c.Number > 0 {
			// The state is still in configuration 0, which a learner that joined later does not know.
			return paxos.SaveSnapshot{}, false // the learner will take a snapshot at a later slot
		}
	}
	return paxos.SaveSnapshot{Cluster: l.known.Cluster, Config: c.Stamp(), State: freeze()}, true
}

// saveInTurn is saveSnapshot for a regular snapshot. All learners take it at the same slot. On machines it would then
// slow the syncs of all acceptors at once, so each learner waits until those before it have probably finished. A state
// on disk does not wait: its saves are short, and a late one would hold up the writes.
func (l *Learner) saveInTurn() {
	s, c := &l.snapshots, l.known.Configuration
	if l.isOnDisk() || l.cfg.FreezePartial != nil {
		s.startAt = 0
	} else if s.queued == nil && !s.views.wanted && !s.forceNext &&
		l.cfg.Node.Machine() != "" && c != nil && c.Complete() {
		// The others wait only digestTimeout for this learner's digest, which may have to settle a difference.
		s.startAt = l.tick + min(s.lastTicks*max(0, slices.Index(c.Learners, l.cfg.Node)), digestTimeout/2)
	}
	l.saveSnapshot()
}

func (l *Learner) awaitsTurn() bool {
	return l.tick < l.snapshots.startAt && l.known.Configuration.Complete()
}

func (l *Learner) saveQueued() {
	s := &l.snapshots
	if s.saving != 0 || s.queued == nil || l.awaitsTurn() {
		return
	}
	s.saving, s.began, s.startAt = s.queued.State.Applied()-1, l.tick, 0
	l.send(paxos.Keeper, *s.queued)
	s.queued = nil
}

// handleSaved handles the keeper's report that a snapshot is on disk and verified, or did not fit.
func (l *Learner) handleSaved(m paxos.SnapshotSaved) {
	s := &l.snapshots
	if m.NoView {
		l.handleNoView()
		return
	}
	if m.NoRoom && s.install != nil {
		l.finishInstall(m)
		return
	}
	if m.NoRoom {
		l.handleNoRoom()
		return
	}
	if m.Slot == s.saving {
		s.lastTicks = l.tick - s.began
	}
	if m.Slot >= s.saving { // higher if a fetched snapshot overtook the one being saved
		s.saving = 0
	}
	if m.Slot > s.kept.Slot {
		s.kept, s.noRoom, s.retryAt, s.unsaved = m, false, 0, 0
		l.emit(paxos.Event{Kind: paxos.EventSnapshot, Slot: m.Slot})
		if own := digestOf(m); own.Slot > 0 && l.cfg.Checkpoint == nil {
			l.noteDigest(l.cfg.Node, own)
		}
		l.report()
	}
	l.finishInstall(m)
	l.saveQueued()
}

// report sends the slots of this learner's snapshots to the acceptors, and the newest digest to the other learners.
func (l *Learner) report() {
	if !l.listed() {
		return
	}
	kept := l.snapshots.kept
	acceptors := l.known.Configuration.ListedAcceptors()
	l.sendAll(acceptors, paxos.Kept{Store: l.cfg.Store, Last: kept.Slot, Previous: kept.Previous,
		Full: l.snapshots.full, Spare: l.spareBytes()})
	own := digestOf(kept)
	if own.Short = l.snapshots.short; l.cfg.Checkpoint != nil {
		if own = l.cfg.Checkpoint(); own.Slot > 0 {
			l.noteDigest(l.cfg.Node, own)
		}
	}
	if own.Slot > 0 {
		l.sendAll(l.otherLearners(), l.withEra(own))
	}
	if kept.Slot > 0 {
		l.proposeHold()
	}
}

func (l *Learner) tickSnapshots() {
	if l.cfg.Store == 0 || !l.known.Done() {
		return
	}
	if l.tick%max(1, l.cfg.ReportTicks) == 0 {
		l.report()
		l.retrySave()
	}
	if l.checkFull(); l.snapshots.full && l.tick%max(1, l.cfg.ReportTicks) == 0 {
		l.shrink() // its last no-op may be lost
	}
	l.saveQueued()
	l.tickOffer()
	if f := l.snapshots.fetch; f != nil && !f.writing && l.tick-f.request.Tick >= f.timeout() &&
		!l.cfg.Links.Expects(f.request, l.tick) {
		l.askAgain()
	}
	l.tickDisputes()
}

// restore replaces the machine's state with a snapshot, unless the learner has caught up in the meantime.
func (l *Learner) restore(from paxos.NodeID, state paxos.State) {
	if state.Applied() <= l.next {
		return
	}
	if err := l.machine.Restore(state); err != nil {
		l.out.Broken = fmt.Errorf("cannot restore the snapshot of slot %d: %w", state.Applied()-1, err)
		return
	}
	l.next = state.Applied()
	l.horizon = max(l.horizon, l.next-1)
	l.log = log{floor: l.next}
	maps.DeleteFunc(l.open, func(slot paxos.Slot, _ *tally) bool { return slot < l.next })
	clear(l.late)
	l.snapshots.lost = 0
	l.adoptApplied()
	l.noteProgress()
	l.emit(paxos.Event{Kind: paxos.EventCatchUp, Peer: from, Slot: l.next - 1})
	l.advance()
	l.releaseReads()
}
