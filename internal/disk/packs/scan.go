package packs

import (
	"errors"
	"slices"
	"time"

	"paxos/internal/disk/snapshot"
)

// The Shelf, which manages a learner's packs, scans them in the background, one at a time. A scan reads a pack, and
// verifies its hashes. A twin is a second copy of a pack on the same disk. It is needless if the cluster has enough
// learners to repair values from each other.

// scanPeriod is the time in which all packs are verified once. Without scans, damage to a value that nobody reads might
// be found only when the other copies are damaged too.
const scanPeriod = 24 * time.Hour

// urgentInterval is the pause between scans after damage was found, or while a pack has a needless twin.
const urgentInterval = time.Second / 10

// urgentScans is a fast round of scans over all packs. It starts when damage is found, because more damage is then
// likely.
type urgentScans struct {
	damageCount int64 // Shelf.damageCount when the round began
	left        int   // number of packs still to scan
}

// ScanInterval implements snapshot.Shelf.
func (s *Shelf) ScanInterval() time.Duration {
	if count := s.damageCount.Load(); count != s.urgent.damageCount {
		s.urgent = urgentScans{count, len(s.savedPlan.usage)}
	}
	if s.urgent.left > 0 {
		return urgentInterval
	}
	for p := range s.savedPlan.usage {
		if s.hasNeedlessTwin(p) {
			return urgentInterval
		}
	}
	return min(time.Hour, scanPeriod/time.Duration(1+len(s.savedPlan.usage)))
}

// Scan implements snapshot.Shelf. It verifies one pack. If the pack is damaged, the next save rewrites it, and takes
// each value from an intact copy. If the pack is intact and the cluster has grown to LearnersWithoutTwins, Scan removes
// the twin.
func (s *Shelf) Scan(pause snapshot.Pause) error {
	p := s.nextToScan()
	if s.urgent.left--; p == nil {
		return nil
	}
	defer s.updateStats()
	for _, f := range p.files() {
		file, err := s.opts.FS.Open(f.path) // reopen it: the open file would not show that it was deleted
		if err == nil {
			err = p.verify(packFile{file, f.path}, p.locationOf, func() error { return pause(0) })
			err = errors.Join(err, file.Close())
		}
		if err = asDamage(f.path, 0, err); isDamage(err) {
			p.markDamaged(err)
		} else if err != nil {
			return err
		}
	}
	if !s.hasNeedlessTwin(p) {
		return nil
	}
	p.setFiles(p.files()[0])
	s.removed.Add(1)
	return s.remove(p.stem + snapshot.TwinSuffix)
}

func (s *Shelf) hasNeedlessTwin(p *pack) bool { return len(p.files()) > s.copies && !p.damaged.Load() }

// nextToScan returns the next pack to scan. It goes from new packs to old packs, so that writes cannot prolong a round.
// The first round begins at a random pack. Otherwise a learner that restarts often would always scan the same packs.
func (s *Shelf) nextToScan() *pack {
	packs := s.savedPlan.packs()
	if len(packs) == 0 {
		return nil
	}
	slices.Reverse(packs)
	i := slices.IndexFunc(packs, func(p *pack) bool { return p.stem < s.lastScanned })
	if s.lastScanned == "" {
		i = int(s.opts.ID % uint64(len(packs)))
	} else if i < 0 {
		// The round is over. Ask the next save for an audit (see makePlan), if that may let it remove old packs.
		i, s.scanRoundDone = 0, !s.audited || len(s.retired) > 0
	}
	s.lastScanned = packs[i].stem
	return packs[i]
}
