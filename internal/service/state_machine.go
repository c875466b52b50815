package service

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/budget"
	"paxos/internal/base/failpoint"
	"paxos/internal/disk/packs"
	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// storeMachine is the store's state machine, with this learner's limits on its history and its size. It implements
// node.Machine, the interface of state machines.
type storeMachine struct {
	*kv.Machine
	disk        *node.LearnerDisk // the learner's data directory
	packs       *packs.Shelf      // manages the files of values
	log         *logrus.Entry
	history     kv.History // how much history to keep
	quotaAlerts quotaAlerts
	lastMinute  lastMinute // the history that quotas protect
	values      string     // --values: whether to keep the values in memory or on disk
	// limit tracks the size of the state against its limits. rights is the file that records the newest applied
	// revision of the users.
	limit  stateLimit
	rights rightsFile
	budget *budget.Budget // nil until the node starts

	missing chan *kv.MissingError    // capacity 1; passes the damaged value that the next slot needs to repairValues
	awaited awaitedValue             // that value, and its slot
	lost    atomic.Pointer[lostKeys] // the keys whose values no learner could supply, for /health

	volume           atomic.Pointer[string] // the volume's id (wal.Space.Volume)
	learnersOnVolume atomic.Int64           // other learners on that volume
	// storedAtStart is the size of the state when fitVolume, which fits the state's limit to the volume, first saw it.
	storedAtStart int64

	free      int64  // free bytes of the volume, as fitVolume last saw them
	isDiskLow bool   // free is too small for a state on disk
	obstacle  string // why --values disk has had no effect, as last logged
}

// NewMachine returns a learner's empty state machine.
func (p *process) NewMachine(disk *node.LearnerDisk, log *logrus.Entry) node.Machine {
	s := p.settingsOf(paxos.LearnerRole)
	m := &storeMachine{
		Machine: kv.New(kv.Options{SnapshotBytes: s.SnapshotBytes, SnapshotSlots: s.SnapshotSlots}),
		disk:    disk,
		packs:   disk.Shelf.(*packs.Shelf),
		log:     log,
		values:  s.Values,
		rights:  rightsFile{disk: disk, log: log},
		missing: make(chan *kv.MissingError, 1),
		history: kv.History{Revisions: s.HistoryRevisions, Bytes: s.HistoryBytes},
	}
	m.lost.Store(&lostKeys{})
	m.limit.own = kv.Limit{Learner: s.ID, Bytes: int(s.StateBytes()), Compacts: s.HistoryBytes > 0}
	m.limit.own.DiskBytes = int(s.StoredLimit) // fitVolume derives it from the volume if the flag is not set
	m.limit.limitBytes.Store(s.StateBytes())
	return m
}

// Full implements node.Machine. It also charges the state's size to the memory budget.
func (m *storeMachine) Full() bool {
	if m.budget != nil {
		m.budget.SetState(int64(m.Sizes().ChargedBytes))
	}
	return m.limit.update(m.Machine, m.log)
}

// Chores returns the housekeeping commands that are due. They maintain the state, announce this learner's limit, move
// the values to disk, and make room on a full disk.
func (m *storeMachine) Chores(now paxos.LogTime) [][]byte {
	m.quotaAlerts.update(m.Machine)
	keep := m.limit.history(m.Machine, m.history)
	if recent := m.lastMinute.observe(now, m.Revision()); m.HasQuotas() {
		keep.Recent = recent
	}
	bodies := m.Machine.Chores(now, keep)
	if limit := m.Announce(m.limit.own); limit != nil {
		bodies = append(bodies, limit)
	}
	if m.wantsDisk() {
		bodies = append(bodies, kv.Encode(kv.MoveValues{}))
	}
	// Ordinary compaction keeps the last revision, with all that it deleted. If space is short, that goes too.
	if forget := m.CompactLastRevision(); forget != nil && (m.disk.Keeper.Stats().NoRoom || m.isNearlyFull()) {
		bodies = append(bodies, forget)
	}
	hitChoreFailpoints(bodies, "expire-before-propose", "compact-before-propose")
	return bodies
}

// isNearlyFull reports whether the state is full, or would be full if its history were not discarded for new writes.
func (m *storeMachine) isNearlyFull() bool {
	return m.limit.isFull() || m.TightestRoom().Exceeded(true)
}

// Apply applies an entry. Its failpoints let a test end the process before or after a lease's expiry or a compaction is
// applied. Package kv is pure, and has no failpoints.
func (m *storeMachine) Apply(entry paxos.Entry) ([]paxos.Outcome, error) {
	if !failpoint.IsEnabled() {
		return m.apply(entry)
	}
	var bodies [][]byte
	for _, c := range entry.Value.Commands {
		bodies = append(bodies, c.Body)
	}
	hitChoreFailpoints(bodies, "expire-before-apply", "compact-before-apply")
	defer hitChoreFailpoints(bodies, "expire-after-apply", "compact-after-apply")
	return m.apply(entry)
}

// hitChoreFailpoints hits the failpoint onExpire if bodies contains a lease's expiry, and onCompact if it contains a
// compaction.
func hitChoreFailpoints(bodies [][]byte, onExpire, onCompact string) {
	hit := func(name string, chore any) {
		// A body's first two bytes are the format's version and the command's type.
		isChore := func(b []byte) bool { return bytes.HasPrefix(b, kv.Encode(chore)[:2]) }
		if failpoint.IsEnabled() && slices.ContainsFunc(bodies, isChore) {
			failpoint.Hit(name)
		}
	}
	hit(onExpire, kv.Expire{ID: 1})
	hit(onCompact, kv.Compact{Revision: 1})
}
