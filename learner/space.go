package learner

// These handlers free disk space. An acceptor whose disk is nearly full cannot wait for the next regular snapshot, so
// it asks the learners for extra ones. An extra snapshot covers whatever slot was applied last. It does not change the
// state, so the regular snapshots keep their slots and contents.

// saveExtra takes an extra snapshot, without the delay that staggers the learners' saves. Acceptors truncate only up to
// the second-newest snapshot, so they need snapshots of two different slots. If no slot was applied since the last
// snapshot, saveExtra proposes a no-op to get one.
func (l *Learner) saveExtra() {
	switch l.saver.CancelStagger(); {
	case !l.keepsSnapshots() || !l.hasJoined() || !l.saver.MayBeginExtra(l.tick):
	case l.saver.IsBehind(l.next):
		l.saveSnapshot()
	case l.cfg.NoOp != nil:
		l.saver.Force()
		l.proposeChores(l.cfg.NoOp)
	}
}

// RetrySnapshot retries a snapshot that did not fit. Call it when the disk has more room.
func (l *Learner) RetrySnapshot() {
	if l.saver.HasFailed() {
		l.saveExtra()
	}
}

// SaveAgain takes an extra snapshot, unless one is under way. A state with files of its own frees and repairs them only
// while it is saved, and an idle cluster has no regular snapshots.
func (l *Learner) SaveAgain() {
	if !l.saver.HasQueued() && !l.download.IsRunning() && l.isMember() {
		l.saveExtra()
	}
}

// proposeNoOpsToShrink helps a state that is too large, for the disk or for Config.Full, to become smaller. The state
// machine frees discarded data a little at a time, with each slot that it applies (see Config.Sweeping). The writes of
// clients are blocked, so the learner supplies those slots by proposing no-ops, one at a time.
func (l *Learner) proposeNoOpsToShrink() {
	if !l.saver.LacksRoom() && !l.room.Full || l.cfg.Sweeping == nil || l.cfg.NoOp == nil {
		return
	}
	isSweeping := l.cfg.Sweeping()
	if l.saver.NoteShrinking(isSweeping, l.tick); isSweeping {
		l.propose(newChore(l.cfg.NoOp, l.next))
	}
}

// tickRoom tells the acceptors at once when the state exceeds its limit, or has room again.
func (l *Learner) tickRoom() {
	if l.cfg.Full != nil && l.cfg.Full() != l.room.Full {
		l.room.Full = !l.room.Full
		l.report()
	}
	if l.room.Full && l.isReportDue() {
		l.proposeNoOpsToShrink() // its last no-op may be lost
	}
}

// NoteShortage records whether a state on disk is short of space, and tells the other learners of a change at once.
func (l *Learner) NoteShortage(short bool) {
	if l.room.SetShort(short, l.tick) {
		l.report()
	}
}

// IsNeeded reports whether the acceptors need this learner's snapshots to truncate their logs, because too few other
// learners run and have space. Only then may a shortage here stop writes. Otherwise this learner counts as failed until
// it has space.
func (l *Learner) IsNeeded() bool {
	return l.isMember() && l.room.IsNeeded(l.cfg.Node, l.known.Configuration, l.tick)
}

// AwaitsRoom reports whether the learner applies nothing more until its snapshot fits on the disk.
func (l *Learner) AwaitsRoom() bool { return l.saver.AwaitsRoom() }
