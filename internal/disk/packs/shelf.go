package packs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/kv"
)

// A pack is a file that holds changes, each one version of a key. Its twin is its second copy on the same disk. A
// change is kept while the state contains it. A root is the snapshot file that lists a state's packs. A pack's stem is
// its file name without the suffix. An audit is a walk over the whole state, which confirms that the newest root lists
// every pack that is needed. A scan reads one pack in the background, and verifies its hashes.

// DefaultPackBytes is the size of a full pack.
const DefaultPackBytes = 64 << 20

// Options configure a Shelf.
type Options struct {
	FS  wal.FS
	Dir string
	// ID is the prefix of the names of new packs. It must be random, and new at each start.
	ID uint64
	// PackBytes is the size of a full pack. DefaultPackBytes is the maximum, and is used for 0.
	PackBytes int64
	// Room, if not nil, returns how many more bytes may be written to the disk.
	Room func() (int64, error)
	// Warn, if not nil, is called once for each pack with a damaged copy, and for each value that cannot be repaired.
	Warn func(error)
	// Copies returns other learners' copies of a damaged value. Any goroutine may call it, and it may block. If it is
	// nil, values are repaired only from twins, and a damaged pack is neither sent nor accepted.
	Copies func(kv.Head) iter.Seq[string]
}

// Shelf manages the packs of one learner. It implements snapshot.Shelf. Any goroutine may call Import, Lost, Supply and
// Stats.
type Shelf struct {
	opts Options

	// These fields describe the newest root. savedPlan says which packs hold its changes, and copies is how many copies
	// each pack should have.
	savedPlan *plan
	trail     *kv.Trail // the root's uncompacted history; nil if there is no root
	copies    int
	audited   bool // an audit has confirmed that the root needs no other pack

	retired       map[string]retiredPack // by stem
	pressure      pressure               // how short disk space was at the last save
	stagedAt      time.Time              // when the last save began; before that, when the shelf was created
	lastScanned   string                 // the stem of the pack that was scanned last
	scanRoundDone bool                   // all packs were scanned since the last audit
	urgent        urgentScans

	mu            sync.Mutex
	number        uint64          // the running number in the stem of the last new pack
	reservedStems map[string]bool // the stems of new packs that no root names yet
	stats         Stats

	repairs repairs
	// damageCount and removed are the counters for Stats.DamagedPacks and Stats.Removed.
	damageCount atomic.Int64
	removed     atomic.Int64
	// hasGarbage means that the next save would free space, and needsRepair that it would repair a pack.
	hasGarbage, needsRepair atomic.Bool
}

// retiredPack is a pack on the disk that the newest root does not name.
type retiredPack struct {
	size, diskBytes int64
	damaged         bool
}

// New returns a shelf. It does not touch the disk.
func New(opts Options) *Shelf {
	opts.PackBytes = min(cmp.Or(opts.PackBytes, DefaultPackBytes), DefaultPackBytes)
	if opts.Room == nil {
		opts.Room = func() (int64, error) { return math.MaxInt64, nil }
	}
	if opts.Warn == nil {
		opts.Warn = func(error) {}
	}
	return &Shelf{opts: opts, savedPlan: &plan{}, retired: map[string]retiredPack{}, reservedStems: map[string]bool{},
		pressure: lowPressure, stagedAt: time.Now(), repairs: repairs{all: map[*kv.Location]repair{}}}
}

func (s *Shelf) path(name string) string { return filepath.Join(s.opts.Dir, name) }

// remove removes a file if it exists. The removal need not be durable: a file that reappears after a crash is removed
// again.
func (s *Shelf) remove(name string) error {
	if err := s.opts.FS.Remove(s.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// reserveStem returns the name of a new pack, without a suffix. Tidy does not remove that pack until releaseStem is
// called.
func (s *Shelf) reserveStem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.number++
	stem := fmt.Sprintf("%016x-%08x", s.opts.ID, s.number)
	s.reservedStems[stem] = true
	return stem
}

// releaseStem ends the reservation of a stem, and reports whether the stem was reserved.
func (s *Shelf) releaseStem(stem string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.reservedStems[stem]
	delete(s.reservedStems, stem)
	return was
}

// Tidy implements snapshot.Shelf. It removes the packs that are not needed, but only after an audit of the newest root.
func (s *Shelf) Tidy(needed []snapshot.File) error {
	if !s.audited {
		return nil
	}
	names, err := s.opts.FS.ReadDir(s.opts.Dir)
	if err != nil {
		return err
	}
	s.mu.Lock()
	keep := maps.Clone(s.reservedStems) // after ReadDir, because an Import may be running
	s.mu.Unlock()
	for _, f := range needed {
		keep[stemOf(f.Name)] = true
	}
	suffixes := []string{snapshot.FileSuffix, snapshot.TwinSuffix, damageMarkerSuffix, tempSuffix}
	for _, name := range names {
		if stem := stemOf(name); !keep[stem] && slices.Contains(suffixes, name[len(stem):]) {
			failpoint.Hit("pack-before-delete")
			if err := s.remove(name); err != nil {
				return err
			}
			s.removed.Add(1)
		}
	}
	maps.DeleteFunc(s.retired, func(stem string, _ retiredPack) bool { return !keep[stem] })
	s.updateStats()
	return nil
}

// Stats describe a shelf.
type Stats struct {
	Packs        int   // number of packs in the newest root
	Copies       int   // how many copies each pack should have
	KeptBytes    int64 // approximate size of the kept changes, for one copy
	DiskBytes    int64 // size of all packs and twins
	DamagedPacks int64 // packs that were found damaged since the start
	Repairs      int64 // values that were repaired since the start
	Lost         int   // values that could not be repaired
	Files        int64 // approximate number of open files
	Removed      int64 // files that were removed since the start
	LowOnSpace   bool  // disk space was short at the last save
	// NeedsSave means that a save would free space or repair a pack, even if the state has not changed.
	NeedsSave bool
	// NeedsRepair means that a save would repair a pack. It implies NeedsSave.
	NeedsRepair bool
}

// Stats returns the shelf's statistics.
func (s *Shelf) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.DamagedPacks, stats.Removed, stats.NeedsRepair = s.damageCount.Load(), s.removed.Load(), s.needsRepair.Load()
	stats.NeedsSave = stats.NeedsRepair || s.hasGarbage.Load()
	s.repairs.mu.Lock()
	defer s.repairs.mu.Unlock()
	stats.Repairs, stats.Lost = s.repairs.count, s.repairs.lost
	return stats
}

// DiskBytes implements snapshot.Shelf.
func (s *Shelf) DiskBytes() int64 { return s.Stats().DiskBytes }

// updateStats recomputes the statistics, and whether a save would free space or repair a pack.
func (s *Shelf) updateStats() {
	all, kept := s.savedPlan.sizes()
	stats := Stats{Packs: len(s.savedPlan.usage), Copies: s.copies, KeptBytes: kept,
		LowOnSpace: s.pressure == highPressure}
	stats.Files = int64(s.copies * len(s.retired))
	s.hasGarbage.Store(s.isWasteful(all, kept) || s.isAuditDue())
	s.needsRepair.Store(false)
	for p := range s.savedPlan.usage {
		stats.Files += int64(len(p.files()))
		if stats.DiskBytes += p.diskBytes(); p.damaged.Load() || len(p.files()) < s.copies {
			s.needsRepair.Store(true)
		}
	}
	for _, r := range s.retired {
		if stats.DiskBytes += r.diskBytes; r.damaged {
			s.needsRepair.Store(true)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats = stats
}
