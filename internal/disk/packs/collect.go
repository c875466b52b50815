package packs

import (
	"cmp"
	"slices"

	"paxos/internal/kv"
)

// This file is the garbage collection of packs. A pack holds changes, each one version of a key. A change is kept while
// the state contains it, and dead afterwards. To collect a pack, a save copies its kept changes to a new pack. The old
// pack is then retired: the newest snapshot no longer lists it, but its files still exist. A plan says which changes of
// which packs a snapshot keeps.

const (
	// Packs smaller than Options.PackBytes/smallPackDivisor are merged once there are minPacksToMerge of them.
	smallPackDivisor = 16
	minPacksToMerge  = 4
	// Disk space is low if less than lowSpacePacks times Options.PackBytes is free for each copy. That is twice the
	// free space at which a learner stops writes, so garbage is collected before writes stop.
	lowSpacePacks = 8
	// An audit is a walk over the whole state (see makePlan), after which the files of retired packs may be removed. It
	// is due when these packs reach 1/auditDivisor of the state's size, or auditBytesPerChange for each change that the
	// walk will visit. So audits cost constant time for each byte written.
	auditDivisor        = 8
	auditBytesPerChange = 1 << 10
)

// pressure says how much garbage a disk can afford. Dead changes may take 1/pressure of the bytes of the kept changes.
type pressure int64

const (
	lowPressure pressure = 1
	// mediumPressure leaves space for a transfer, during which a learner holds another learner's packs beside its own.
	mediumPressure pressure = 4
	highPressure   pressure = 16
)

// pressureAt returns the pressure on a disk that has room free bytes for each copy.
func (s *Shelf) pressureAt(room int64) pressure {
	switch all, _ := s.savedPlan.sizes(); {
	case room < lowSpacePacks*s.opts.PackBytes:
		return highPressure
	case room < all+all/2:
		return mediumPressure
	}
	return lowPressure
}

// isWasteful reports whether packs should be collected, given the bytes of all their changes and of their kept changes.
func (s *Shelf) isWasteful(all, kept int64) bool { return all-kept > kept/int64(s.pressure) }

// collect removes packs from a plan, and returns their kept changes, sorted, which the caller must write to new packs.
// It picks damaged packs, the emptiest packs and small packs, until the kept changes would fill a pack. The result
// never exceeds maxBytes.
func (s *Shelf) collect(p *plan, maxBytes int64) (moved []*kv.Change) {
	all, kept := p.sizes()
	isSmall := func(pack *pack) bool { return pack.changeBytes < s.opts.PackBytes/smallPackDivisor }
	packs, small, keptFraction := p.packs(), 0, map[*pack]float64{}
	for _, pack := range packs {
		if !pack.damaged.Load() {
			keptFraction[pack] = float64(p.usage[pack].keptBytes) / float64(pack.changeBytes)
		}
		if isSmall(pack) {
			small++
		}
	}
	slices.SortStableFunc(packs, func(a, b *pack) int { return cmp.Compare(keptFraction[a], keptFraction[b]) })
	var movedBytes int64
	for _, pack := range packs {
		usage := p.usage[pack]
		wanted := keptFraction[pack] == 0 || small >= minPacksToMerge && isSmall(pack) ||
			s.isWasteful(all, kept) && s.isWasteful(pack.changeBytes, usage.keptBytes)
		if !wanted || movedBytes >= s.opts.PackBytes || movedBytes+usage.keptBytes > maxBytes {
			continue
		}
		for i, c := range pack.changes {
			if usage.kept.has(uint32(i)) {
				moved = append(moved, c)
			}
		}
		all, movedBytes = all-pack.changeBytes+usage.keptBytes, movedBytes+usage.keptBytes
		delete(p.usage, pack)
	}
	slices.SortFunc(moved, (*kv.Change).Compare)
	return moved
}

// isAuditDue reports whether the next save should walk the whole state, so that retired packs can be removed. A damaged
// pack is removed as soon as it has been rewritten, however small it is.
func (s *Shelf) isAuditDue() bool {
	var retired, changes int64
	for _, r := range s.retired {
		if r.damaged {
			return true
		}
		retired += r.size
	}
	for pack := range s.savedPlan.usage {
		changes += int64(pack.count)
	}
	_, kept := s.savedPlan.sizes()
	return s.scanRoundDone ||
		retired > 0 && (s.pressure == highPressure || retired >= min(kept/auditDivisor, changes*auditBytesPerChange))
}
