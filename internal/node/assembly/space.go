package assembly

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/learner"
	"paxos/paxos"
)

// A disk counts as full from fullPercent on, until it falls below roomPercent. It is checked every spaceEvery.
const (
	fullPercent = 90
	roomPercent = 85
	spaceEvery  = 200 * time.Millisecond
)

// An acceptor needs a fixed amount of room, not a share of the disk, so only the last countedBytes of a large file
// system count. The disk is full when less than a tenth of the counted bytes is free: 256 MiB, or a tenth of the file
// system if that is less.
const countedBytes = 2560 << 20

// A log is truncated early if the disk is earlyPercent full, and the log takes logPercent of it.
const (
	earlyPercent = 70
	logPercent   = 25
	// minSegments is the number of segments in a journal that has nothing to truncate: the current segment, the
	// previous one and the next one.
	minSegments = 3
)

// diskLimit is the usage against one of the journal's two limits: --disk-limit-bytes, or the file system's size.
type diskLimit struct {
	used, size   int64 // in bytes; a size of 0 is unknown, and never counts as full
	isFileSystem bool  // false for --disk-limit-bytes
	hasLearner   bool  // a machine's learner keeps its values on the same file system
}

func (m diskLimit) percent() float64 { return float64(m.used) / float64(max(m.size, 1)) * 100 }

// nearestLimit returns the limit that is closer to being reached: the journal's own or the file system's. journal is
// the journal's size in bytes, and limit is --disk-limit-bytes, or 0 for none.
func nearestLimit(journal, limit int64, files wal.Space) diskLimit {
	m := diskLimit{used: journal, size: limit}
	size := min(files.Used+files.Free, countedBytes)
	fsLimit := diskLimit{used: max(0, size-files.Free), size: size, isFileSystem: true}
	if size > 0 && (limit == 0 || fsLimit.percent() > m.percent()) {
		return fsLimit
	}
	return m
}

// spaceState is the latest measurement of an acceptor's disk.
type spaceState struct {
	full       atomic.Bool
	used, size atomic.Int64 // as of the last call of update
	status     atomic.Pointer[api.Disk]
	checkNow   chan struct{} // makes watchSpace measure at once
}

// ratio returns the used share of the room, from 0 to 1.
func (s *spaceState) ratio() float64 { return float64(s.used.Load()) / float64(max(s.size.Load(), 1)) }

// update records a measurement, and reports whether the disk is now full. Between roomPercent and fullPercent, the
// result does not change. A disk without room for another segment is always full.
func (s *spaceState) update(m diskLimit, isLastSegment bool) bool {
	s.used.Store(m.used)
	s.size.Store(m.size)
	switch percent := m.percent(); {
	case isLastSegment, m.size > 0 && percent >= fullPercent:
		s.full.Store(true)
	case m.size <= 0 || percent < roomPercent:
		s.full.Store(false)
	}
	return s.full.Load()
}

// shouldTruncate reports whether the journal is what fills the disk, so that truncating it early would free room.
// segment is the size of one of the journal's files, in bytes.
func shouldTruncate(m diskLimit, full bool, journal wal.Stats, segment int64) bool {
	if journal.DiskBytes <= minSegments*segment {
		return false
	}
	return full || m.percent() >= earlyPercent && float64(journal.DiskBytes) >= float64(m.size)*logPercent/100
}

// withSpaceCheck wraps admit, the check of incoming messages, so that it also refuses proposals that do not fit in the
// journal. A fast disk can fill its last segment between two checks of watchSpace, and a slot that no acceptor has room
// for would block the deletes behind it. So reaching the last segment triggers a check at once.
func (r *instance) withSpaceCheck(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	r.space.checkNow = make(chan struct{}, 1)
	return func(e paxos.Envelope) error {
		if err := admit(e); err != nil {
			return err
		}
		if _, accept := e.Message.(paxos.Accept); accept && !r.space.full.Load() && r.disk.Stats().LastSegment {
			select {
			case r.space.checkNow <- struct{}{}:
			default:
			}
		}
		return r.disk.Admit(r.loop.Counts().Turns.Load(), e)
	}
}

// reserveSpace creates a spare file, which the next start may delete, so that a full disk cannot prevent that start.
func (r *instance) reserveSpace() { wal.KeepSpare(r.Disk, filepath.Clean(r.settings.Data)) }

// measureSpace measures an acceptor's disk, updates r.space, and returns the report for the acceptor.
func (r *instance) measureSpace() (paxos.DiskSpace, error) {
	dir, journal := filepath.Clean(r.settings.Data), r.disk.Stats()
	files, err := r.Disk.SpaceOf(dir)
	if err != nil {
		return paxos.DiskSpace{}, err
	}
	m := nearestLimit(journal.DiskBytes, r.settings.DiskLimit, files)
	isLastSegment := journal.LastSegment && files != (wal.Space{}) &&
		(files.NoInodes || files.Free < r.settings.SegmentBytes+wal.SpareBytes)
	m.isFileSystem = m.isFileSystem || isLastSegment
	full := r.space.update(m, isLastSegment)
	truncate := shouldTruncate(m, full, journal, r.settings.SegmentBytes)
	status := newDiskStatus(dir, files.Used, files.Free)
	status.Full = full
	if !m.isFileSystem {
		free := max(0, m.size-m.used)
		status.Used, status.Size, status.Free = paxos.Number(m.used), paxos.Number(m.size), paxos.Number(free)
	}
	if full && files.NoInodes {
		status.Why = r.whyNoInodes(dir)
	} else if full {
		m.hasLearner = r.machine != nil
		status.Why = r.whyFull(m, status, journal.DiskBytes, truncate)
	}
	r.space.status.Store(status)
	return paxos.DiskSpace{Full: full, Truncate: truncate, Short: m.size > 0 && m.percent() >= shortPercent}, nil
}

// newDiskStatus describes a file system by its used and free bytes.
func newDiskStatus(dir string, used, free int64) *api.Disk {
	return &api.Disk{Path: dir, Used: paxos.Number(used), Size: paxos.Number(used + free), Free: paxos.Number(free)}
}

// whyNoInodes returns the cause and the remedy for a file system that has no inodes left.
func (e Environment) whyNoInodes(dir string) string {
	return fmt.Sprintf("the file system at %s, which holds %s, has no inodes left, so no file can be created (df -i "+
		"shows them): remove other programs' files; deleting keys does not help", e.Disk.MountOf(dir), dir)
}

// withCause adds an explanation to a disk-full error if the file system has run out of inodes.
func (e Environment) withCause(err error, dir string) error {
	if wal.NoSpace(err) {
		// dir may be missing, so its parents are asked too.
		for at := filepath.Clean(dir); at != filepath.Dir(at) || at == "."; at = filepath.Dir(at) {
			if files, statErr := e.Disk.SpaceOf(at); files.NoInodes {
				return fmt.Errorf("%w: %s", err, e.whyNoInodes(at))
			} else if statErr == nil || at == "." {
				break
			}
		}
	}
	return err
}

// whyFull returns a sentence that says what is full, and the remedy. truncate is the result of shouldTruncate. If it is
// false, other files fill the disk, and deleting keys frees nothing of the journal.
func (e Environment) whyFull(m diskLimit, d *api.Disk, journal int64, truncate bool) string {
	what := fmt.Sprintf("the journal in %s has %d of the %d bytes that --disk-limit-bytes allows", d.Path, d.Used, d.Size)
	if m.isFileSystem {
		what = fmt.Sprintf("the file system at %s, which holds %s, "+
			"has %d of %d bytes free", e.Disk.MountOf(d.Path), d.Path, d.Free, d.Size)
	}
	if m.isFileSystem && !truncate && m.hasLearner {
		return what + ": remove other files, give the machine a larger disk, or delete keys to free its learner's room"
	} else if m.isFileSystem && !truncate {
		return fmt.Sprintf("%s, and the journal uses %d bytes: remove other files, "+
			"or give the acceptor a larger disk; deleting keys does not help", what, journal)
	}
	return what + "; the log is truncated automatically, within seconds, when enough learners have newer snapshots: " +
		"check that learners run and have room, and delete keys and compact if their snapshots are too large"
}

// watchSpace tells the acceptor whether its disk is full, as soon as that changes.
func (r *instance) watchSpace(ctx context.Context) error {
	var reported paxos.DiskSpace
	spare := false
	err := everyOrOnSignal(ctx, spaceEvery, r.space.checkNow, func() error {
		if !spare && r.disk.Stats().Segments > 0 { // until then the directory stays blank
			r.reserveSpace()
			spare = true
		}
		now, err := r.measureSpace()
		if err != nil || now == reported {
			return err
		}
		if now.Full != reported.Full {
			if now.Full {
				r.Log.Warnf("the disk is full: %s", r.space.status.Load().Why)
			} else {
				r.Log.Warn("the disk has room again")
			}
		}
		reported = now
		return r.loop.Submit(ctx, paxos.Envelope{To: r.settings.ID, Message: now})
	})
	if errors.Is(err, node.ErrStopped) || ctx.Err() != nil {
		return nil
	}
	return err
}

// A node that lacks room checks its disk every roomEvery. A node that has stopped restarts after maxRoomChecks even if
// there is still no room, because it can often run on a full disk.
const (
	roomEvery     = time.Second
	maxRoomChecks = 30
)

// Opener is an Application whose caller waits until all nodes have started. IsOpen reports whether they have. Until
// then a full disk is an error, and the node does not wait for free space.
type Opener interface{ IsOpen() bool }

// waitsForRoom reports whether a node that has ended with err starts again when its disk has room.
func (o Options) waitsForRoom(err error) bool {
	if a, ok := o.Application.(Opener); ok && !a.IsOpen() {
		return false
	}
	// A state machine may have its own files, and must not be called again after it has failed.
	return wal.NoSpace(err) && !errors.As(err, new(*learner.MachineError))
}

// awaitRoom waits until a node should restart, after a write has failed with cause. The node has sent nothing that
// depends on the write, and rereads its directory, as after a crash.
func (o Options) awaitRoom(ctx context.Context, s *config.Settings, cause error) {
	o.Log.Warnf("the disk is full, and the node waits for room: %v", o.withCause(cause, s.Data))
	for checks := 1; sleep.For(ctx, roomEvery) && checks < maxRoomChecks; checks++ {
		files, err := o.Disk.SpaceOf(s.Data)
		if err != nil || files == (wal.Space{}) || files.Free >= wal.SpareBytes && !files.NoInodes {
			return
		}
	}
}

// learnerReserveBytes is how many bytes of its disk a learner leaves to others.
const learnerReserveBytes = wal.SpareBytes / 4

// watchSnapshotRoom makes the learner retry a snapshot that did not fit, as soon as the disk has at least
// learnerReserveBytes more room than at that failure.
func (r *instance) watchSnapshotRoom(ctx context.Context) {
	_ = every(ctx, roomEvery, func() error {
		if !r.learner.disk.Keeper.Stats().NoRoom {
			return nil
		}
		if room, err := r.writableBytes(r.settings.Data); err != nil ||
			room-learnerReserveBytes < r.learner.freeAtLastFailure.Load() {
			return nil
		}
		return r.loop.Inspect(ctx, r.role.Learner.RetrySnapshot) // fails only if the node stops
	})
}

// diskStatus returns the node's disk as /health shows it, or nil if the node has none.
func (r *instance) diskStatus() *api.Disk {
	if r.learner == nil {
		return r.space.status.Load()
	}
	dir := filepath.Clean(r.settings.Data)
	files, err := r.Disk.SpaceOf(dir)
	if err != nil {
		return nil
	}
	d := newDiskStatus(dir, files.Used, files.Free)
	if cluster := r.learner.disk.Cluster(); !cluster.IsZero() {
		d.Cluster = &cluster
	}
	stats := r.learner.disk.Keeper.Stats()
	d.Saved, d.SavesWithin = stats.LastSaved.UTC(), int(r.learner.savesWithin()/time.Second)
	d.Full = stats.NoRoom || files.NoInodes || d.Size > 0 && files.Free < learnerReserveBytes+stats.RefusedBytes
	if files.NoInodes {
		d.Why = r.whyNoInodes(dir)
	} else if d.Full {
		d.Why = fmt.Sprintf("the file system at %s, which holds %s, has %d of %d bytes free, which is too little for "+
			"a snapshot: remove other files, or give the learner a larger disk; if the state is too large, "+
			"delete keys and compact", r.Disk.MountOf(dir), dir, d.Free, d.Size)
	}
	return d
}
