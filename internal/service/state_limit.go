package service

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"paxos/internal/kv"
)

// While its disk is low on space, a learner limits the history to 1/lowDiskHistoryDivisor of its reserve, the space on
// its disk that must stay free.
const lowDiskHistoryDivisor = 32

// stateLimit tracks a learner's limits on the size of the state. The learner proposes its limit to the log, and the
// state machine enforces it by refusing writes.
type stateLimit struct {
	own              kv.Limit               // this learner's limit; the lowest limit of all learners applies
	stored           atomic.Int64           // the approximate size of a snapshot, as of the last update
	used, limitBytes atomic.Int64           // the size that counts against the limit, and that limit
	cause            atomic.Pointer[string] // nil unless the state is full

	ownMemory, ownDisk  atomic.Int64 // copies of the limits in own, for goroutines outside the loop
	diskUsed, diskLimit atomic.Int64 // bytes used and allowed on disk, while the values are there
	reserve             int          // bytes of the disk that must stay free
	shortage            string       // why the reserve is not free, or ""; the leader then refuses writes
}

// ownLimit returns the sizes in own to a goroutine outside the loop.
func (l *stateLimit) ownLimit() kv.Limit {
	return kv.Limit{Bytes: int(l.ownMemory.Load()), DiskBytes: int(l.ownDisk.Load())}
}

func (l *stateLimit) isFull() bool { return l.cause.Load() != nil }

// why returns the cause of a full state and the remedy, or "".
func (l *stateLimit) why() string {
	if cause := l.cause.Load(); cause != nil {
		return *cause
	}
	return ""
}

// inForce returns the limit that applies to the state.
func (l *stateLimit) inForce(machine *kv.Machine) kv.Limit {
	if lowest := machine.Limit(); lowest.Bytes > 0 {
		return lowest
	}
	return l.own
}

// history returns how much history to keep. History shrinks to make room for keys and remembered results, so that
// overwrites cannot fill the state, and deletes free memory. An operator who disables the byte limit on history must
// compact manually.
func (l *stateLimit) history(machine *kv.Machine, wanted kv.History) kv.History {
	sizes, disk := machine.Sizes(), machine.DiskRoom()
	limit := kv.HistoryWithin(l.inForce(machine).Bytes, max(sizes.ChargedBytes, sizes.StateBytes)-sizes.HistoryBytes)
	if machine.OnDisk() {
		// wanted.Bytes also counts the history's values, which are on disk and take no memory. So scale the limit on
		// memory by the present ratio of the history with values to the history without them.
		withValues := float64(limit) * float64(machine.HistoryBytes()+1) / float64(sizes.HistoryBytes+1)
		limit = int(min(withValues, float64(kv.HistoryWithin(disk.Limit, disk.Used-disk.History))))
	}
	if l.shortage != "" {
		limit = min(limit, 1+l.reserve/lowDiskHistoryDivisor)
	}
	wanted.Bytes, wanted.Room = min(wanted.Bytes, limit), limit
	return wanted
}

// update records whether the state is full, and reports whether the leader has to refuse writes. It must be called in
// the loop.
func (l *stateLimit) update(machine *kv.Machine, log *logrus.Entry) bool {
	sizes, limit, wasFull := machine.Sizes(), l.inForce(machine), l.isFull()
	l.stored.Store(int64(sizes.StoredBytes))
	size, leaderRefuses := sizes.ChargedBytes, false
	l.used.Store(int64(size))
	l.limitBytes.Store(int64(limit.Bytes))
	if disk := machine.DiskRoom(); machine.OnDisk() {
		l.diskUsed.Store(int64(disk.Used))
		l.diskLimit.Store(int64(disk.Limit))
		leaderRefuses = l.shortage != ""
	}
	// The state machine itself refuses writes to a full state. The leader must refuse them only if this disk is short.
	if !leaderRefuses && !machine.Full() {
		if l.cause.Store(nil); wasFull {
			log.Warn("the state has room again")
		}
		return false
	}
	room, remedy := machine.MemoryRoom(), "more memory"
	if tightest := machine.TightestRoom(); tightest != room {
		room, remedy = tightest, "larger disks"
	} else {
		room.Used, room.Limit, room.Learner = size, limit.Bytes, limit.Learner
	}
	if machine.ShouldMoveValues() {
		remedy += ", or start one with --values disk"
	}
	cause := cmp.Or(l.shortage, fmt.Sprintf("the state has %d bytes, and %s allows %d at %s: delete keys and compact "+
		"until it is below %d %% of that, or give the learners %s",
		room.Used, room.Flag, room.Limit, room.Learner, kv.ResumePercent, remedy))
	if l.cause.Store(&cause); !wasFull {
		log.Warnf("the state is full: %s", cause)
	}
	return leaderRefuses
}
