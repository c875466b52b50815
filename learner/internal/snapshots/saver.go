// Package snapshots makes a learner's decisions about snapshots: when to save one (Saver), whether the learners agree
// (Digests), whom to ask for one (Download), what to offer (Offer), and who has room (Room).
//
// A snapshot is the learner's state on disk. It lets the acceptors truncate the log. All learners take their regular
// snapshots at the same slots and write the same bytes. So any learner can continue another's transfer, and different
// digests reveal a faulty learner. Between regular snapshots a learner saves interim ones, by time. Those only keep
// its own disk recent, and are not reported.
//
// The types do not see the learner or each other. Package learner asks them and sends the messages, and the node's
// paxos.Keeper does the disk I/O. Times are in ticks.
package snapshots

import "paxos/paxos"

// Delays before retrying a snapshot that did not fit on the learner's disk, in report intervals.
const (
	saveRetry     = 3  // if an acceptor asks for a snapshot
	saveRetryIdle = 60 // added to saveRetry if no acceptor asks
)

// maxUnsaved limits the backlog: the number of snapshots that are due but not saved. It applies only to a state "on
// disk", which keeps its values in files. Such a state holds its new values in memory until a snapshot has them, so the
// learner must not run far ahead of the keeper, which writes the snapshots.
const maxUnsaved = 4

// bytesPerThrottledTick is how many bytes a learner may apply per tick, indexed by the backlog; 0 means no limit.
// Throttling leaves the disk to the keeper, and delays many writes a little before maxUnsaved stops all of them.
var bytesPerThrottledTick = [maxUnsaved + 1]int{throttleBacklog: 384 << 10, throttleBacklog + 1: 192 << 10}

// Throttling begins at a backlog of throttleBacklog. At that level there is a grace: up to maxGraceSnapshots further
// snapshots may become due without adding to the backlog. With the default tick, that leaves nine seconds for the first
// save after the values have moved to disk, which writes 256 MiB. The grace ends early once the log applied during it
// reaches 1/graceDivisor of maxUnsavedBytes. The learner can hold that much twice: for the running save, and for the
// next.
const (
	throttleBacklog   = maxUnsaved - 2
	maxGraceSnapshots = 4
	graceDivisor      = 4
)

// Saver decides when the keeper saves a snapshot. It saves one at a time, and queues at most one more.
type Saver struct {
	interval        int // ticks between two reports of the snapshots to the acceptors
	maxUnsavedBytes int // bytes of log that may be applied after a snapshot did not fit; 0 means no limit

	kept   paxos.SnapshotSaved // the newest snapshot on disk
	lost   paxos.Slot          // the slot of a state on disk that is too damaged to load
	saving paxos.Slot          // the slot of the snapshot being written, or 0
	queued *paxos.SaveSnapshot // the snapshot to write next, or nil
	forced bool                // take a snapshot after the next slot even if none is due

	wanted   bool // a snapshot is due, but the state is not frozen yet
	wantedAt int  // after a failure, the state is not frozen before this tick

	interim   bool       // the snapshot that is wanted, queued or being written is an interim one
	covered   paxos.Slot // the slot of the newest snapshot, saved or being written, as of the last tick
	coveredAt int        // the last tick at which covered changed, or was the last applied slot

	startAt   int // the queued snapshot waits for this tick; see Stagger
	began     int // the tick at which the last save began
	lastTicks int // how long the last save took

	due              [maxUnsaved]paxos.Slot // the last slots at which a snapshot was due, oldest first
	budgetUsed       int                    // counted against bytesPerThrottledTick; a large slot takes several ticks
	throttledTotal   int                    // bytes applied since the throttling began
	graceUsed        int                    // snapshots since then that were not added to the backlog
	bytesSinceNoRoom int                    // bytes of log applied since a snapshot did not fit
	noRoom           bool                   // the last snapshot did not fit on the disk
	shrinking        bool                   // the state has been shrinking since that failure
	retryAt          int                    // that snapshot is not retried before this tick; 0 if the last snapshot fit
}

// NewSaver returns a Saver. kept describes the snapshots on disk, and lost is the slot of a damaged state there, or 0.
func NewSaver(kept paxos.SnapshotSaved, lost paxos.Slot, interval, maxUnsavedBytes int) Saver {
	return Saver{kept: kept, lost: lost, interval: max(1, interval), maxUnsavedBytes: maxUnsavedBytes}
}

// Kept describes the snapshots on disk.
func (s *Saver) Kept() paxos.SnapshotSaved { return s.kept }

// Digest returns the digest of the newest regular snapshot if learners may compare it, or else zero.
func (s *Saver) Digest() paxos.StateIs {
	if s.kept.Incomparable {
		return paxos.StateIs{}
	}
	return paxos.StateIs{Slot: s.kept.Slot, Digest: s.kept.Digest}
}

// IsBehind reports whether a state with the applied watermark next has slots that no regular snapshot has.
func (s *Saver) IsBehind(next paxos.Slot) bool { return next-1 > s.kept.Slot }

// Lost returns the slot of the damaged state while the applied watermark next is not above it, and then 0.
func (s *Saver) Lost(next paxos.Slot) paxos.Slot {
	if s.lost >= next {
		return s.lost
	}
	return 0
}

// NoteRestored notes that another state has replaced the damaged one.
func (s *Saver) NoteRestored() { s.lost = 0 }

// IsSaving reports whether the keeper is writing a snapshot.
func (s *Saver) IsSaving() bool { return s.saving != 0 }

// HasQueued reports whether a snapshot waits for the keeper.
func (s *Saver) HasQueued() bool { return s.queued != nil }

// Force makes a snapshot due after the next slot.
func (s *Saver) Force() { s.forced = true }

// IsForced reports whether Force was called since the last snapshot was taken.
func (s *Saver) IsForced() bool { return s.forced }

// Queue queues a snapshot to save, and replaces any that is queued. The new snapshot must not be skipped: if writes
// then stopped, no further snapshot would be due, and the acceptors could not truncate the latest slots.
func (s *Saver) Queue(m paxos.SaveSnapshot) {
	s.wanted = s.wanted && !s.interim
	s.forced, s.interim, s.queued = false, false, &m
}

// RequestFreeze is like Queue, for a state machine that may be unable to apply while a frozen (immutable) view of its
// state is open. The caller freezes the state later, when TakeFreezeRequest reports that the keeper can write it at
// once, and passes it to QueueFrozen.
func (s *Saver) RequestFreeze() { s.forced, s.interim, s.wanted = false, false, true }

// IsInterimDue reports whether slots below the applied watermark next have been unsaved for at least the number of
// ticks in after, and no snapshot is under way. Call it at each tick. If a snapshot did not fit, IsRetryDue decides
// instead.
func (s *Saver) IsInterimDue(next paxos.Slot, after, now int) bool {
	if covered := max(s.kept.Newest(), s.saving); covered != s.covered || covered >= next-1 {
		s.covered, s.coveredAt = covered, now
	}
	return now-s.coveredAt >= after && s.saving == 0 && s.queued == nil && !s.wanted && !s.HasFailed()
}

// RequestInterim is RequestFreeze for an interim snapshot. A regular one that becomes due meanwhile takes its place.
func (s *Saver) RequestInterim() { s.interim, s.wanted = true, true }

// TakeFreezeRequest reports whether to freeze the state now. See RequestFreeze.
func (s *Saver) TakeFreezeRequest(c *paxos.Configuration, now int) bool {
	if !s.wanted || now < s.wantedAt || s.awaitsTurn(c, now) {
		return false
	}
	s.wanted = false
	return true
}

// QueueFrozen queues the snapshot that TakeFreezeRequest has asked for.
func (s *Saver) QueueFrozen(m paxos.SaveSnapshot) { s.queued = &m }

// Stagger delays the next snapshot until the given number of other learners have probably saved theirs. It does nothing
// if a snapshot is already pending.
func (s *Saver) Stagger(learners, now int) {
	if s.queued == nil && !s.wanted && !s.forced {
		// The others wait only digestTimeout for this learner's digest, which may be needed to decide between theirs.
		s.startAt = now + min(s.lastTicks*learners, digestTimeout/2)
	}
}

// CancelStagger ends the wait of Stagger.
func (s *Saver) CancelStagger() { s.startAt = 0 }

// awaitsTurn reports whether the delay of Stagger still lasts. It does not apply during a change of members.
func (s *Saver) awaitsTurn(c *paxos.Configuration, now int) bool {
	return now < s.startAt && c.Complete()
}

// Next returns the snapshot that the keeper is to save now, or nil.
func (s *Saver) Next(c *paxos.Configuration, now int) *paxos.SaveSnapshot {
	m := s.queued
	if s.saving != 0 || m == nil || s.awaitsTurn(c, now) {
		return nil
	}
	s.saving, s.began, s.startAt, s.queued = m.State.Applied()-1, now, 0, nil
	m.Interim = s.interim
	return m
}

// NoteSaved handles the keeper's report of a snapshot that is on disk, and reports whether it is a new regular
// snapshot.
func (s *Saver) NoteSaved(m paxos.SnapshotSaved, now int) bool {
	if m.Newest() == s.saving {
		s.lastTicks = now - s.began
	}
	if m.Newest() >= s.saving { // higher if a fetched snapshot overtook the one being saved
		s.saving = 0
	}
	if m.Slot <= s.kept.Slot {
		s.kept.Interim = max(s.kept.Interim, m.Interim)
		return false
	}
	s.kept, s.noRoom, s.retryAt, s.bytesSinceNoRoom = m, false, 0, 0
	return true
}

// NoteNoView notes that a save has ended without a snapshot: the state machine could not supply a view of its state, or
// the keeper has abandoned the snapshot for the queued one. If none is queued, the state is frozen again after a delay.
func (s *Saver) NoteNoView(now int) {
	s.saving, s.wanted, s.wantedAt = 0, s.queued == nil, now+saveRetry*s.interval
}

// NoteNoRoom notes that a snapshot did not fit.
func (s *Saver) NoteNoRoom(now int) {
	s.saving, s.noRoom, s.retryAt = 0, true, now+saveRetry*s.interval
}

// HasFailed reports whether the last snapshot did not fit.
func (s *Saver) HasFailed() bool { return s.retryAt > 0 }

// MayBeginExtra reports whether an extra snapshot may begin now: one that is not due, but lets the acceptors truncate
// their log earlier.
func (s *Saver) MayBeginExtra(now int) bool { return s.saving == 0 && now >= s.retryAt }

// IsRetryDue reports whether to retry a snapshot that did not fit, although no acceptor asks for one. The next regular
// snapshot may be days away.
func (s *Saver) IsRetryDue(now int) bool {
	return s.HasFailed() && s.MayBeginExtra(now-saveRetryIdle*s.interval)
}

// LacksRoom reports whether the state must shrink before a snapshot can fit.
func (s *Saver) LacksRoom() bool { return s.noRoom }

// NoteShrinking records whether the state still becomes smaller with each slot. When it stops shrinking, a snapshot
// that did not fit may be retried at once.
func (s *Saver) NoteShrinking(isShrinking bool, now int) {
	if isShrinking {
		s.shrinking = s.noRoom
	} else if s.shrinking {
		s.noRoom, s.shrinking, s.retryAt = false, false, now
	}
}

// NoteDue records that a snapshot of a state on disk is due after a slot.
func (s *Saver) NoteDue(slot paxos.Slot) {
	if s.backlog() == throttleBacklog && s.graceUsed < maxGraceSnapshots &&
		s.throttledTotal < s.maxUnsavedBytes/graceDivisor {
		s.graceUsed++ // the new snapshot takes the place of the queued one
	} else {
		copy(s.due[:], s.due[1:])
	}
	s.due[maxUnsaved-1] = slot
}

// NoteApplied counts the bytes of a slot that a state on disk has applied.
func (s *Saver) NoteApplied(bytes int) {
	if s.HasFailed() {
		s.bytesSinceNoRoom += bytes
	} else if bytesPerThrottledTick[s.backlog()] > 0 {
		s.budgetUsed, s.throttledTotal = s.budgetUsed+bytes, s.throttledTotal+bytes
	} else {
		s.throttledTotal, s.graceUsed = 0, 0
	}
}

// Tick begins a tick, and reports whether the learner may now apply slots that had to wait.
func (s *Saver) Tick() bool {
	waited := !s.MayApply()
	if limit := bytesPerThrottledTick[s.backlog()]; limit > 0 {
		s.budgetUsed = max(0, s.budgetUsed-limit)
	} else {
		s.budgetUsed = 0
	}
	return waited && s.MayApply()
}

// MayApply reports whether the learner may apply a slot now. If not, a save or Tick will allow it.
func (s *Saver) MayApply() bool {
	limit := bytesPerThrottledTick[s.backlog()]
	return !s.AwaitsKeeper() && (limit == 0 || s.budgetUsed < limit)
}

// IsThrottled reports whether the learner is throttled or stopped until a save succeeds.
func (s *Saver) IsThrottled() bool { return s.backlog() >= throttleBacklog }

// AwaitsKeeper reports whether to apply nothing until a save succeeds. A learner whose last snapshot did not fit keeps
// applying up to maxUnsavedBytes, because only later slots can bring the deletions that make room.
func (s *Saver) AwaitsKeeper() bool { return s.backlog() == maxUnsaved || s.AwaitsRoom() }

// backlog returns how many snapshots of a state on disk are due and not saved. It returns 0 if waiting would not help,
// because no save is running or the last snapshot did not fit.
func (s *Saver) backlog() (n int) {
	if s.saving == 0 || s.HasFailed() {
		return 0
	}
	for _, slot := range s.due {
		if slot > s.kept.Slot {
			n++
		}
	}
	return n
}

// AwaitsRoom reports whether the learner has applied more than maxUnsavedBytes since a snapshot did not fit.
func (s *Saver) AwaitsRoom() bool {
	return s.maxUnsavedBytes > 0 && s.bytesSinceNoRoom > s.maxUnsavedBytes
}
