package packs

import (
	"cmp"
	"slices"

	"paxos/internal/kv"
)

const (
	// Packs smaller than 1/smallPart of Options.PackBytes are merged once there are joinAt of them.
	smallPart = 16
	joinAt    = 4
	// Disk space is short if less than shortPacks times Options.PackBytes is free for each copy. That is twice the free
	// space at which a learner stops writes, so garbage is collected before writes stop.
	shortPacks = 8
	// An audit is a walk over the whole state (see makePlan). It is due when the retired packs reach 1/auditPart of the
	// state's size, or auditBytes for each change that the walk will visit. So audits cost constant time for each byte
	// written.
	auditPart  = 8
	auditBytes = 1 << 10
)

// pressure says how much garbage a disk can afford: dead changes may take 1/pressure of the bytes of the kept changes.
type pressure int64

const (
	roomy pressure = 1
	// crowded leaves space for a transfer, during which a learner holds another learner's packs beside its own.
	crowded pressure = 4
	short   pressure = 16
)

// pressureAt returns the pressure on a disk that has room free bytes for each copy.
func (s *Shelf) pressureAt(room int64) pressure {
	switch all, _ := s.saved.weights(); {
	case room < shortPacks*s.opts.PackBytes:
		return short
	case room < all+all/2:
		return crowded
	}
	return roomy
}

// isWasteful reports whether packs should be collected, given the bytes of all their changes and of their kept changes.
func (s *Shelf) isWasteful(all, kept int64) bool { return all-kept > kept/int64(s.pressure) }

// collect removes packs from a plan, and returns their kept changes, sorted. It picks flawed packs, the emptiest packs
// and small packs, until the kept changes would fill a pack. The result never exceeds most bytes.
func (s *Shelf) collect(p *plan, most int64) (survivors []*kv.Change) {
	all, kept := p.weights()
	isSmall := func(pack *pack) bool { return pack.weight < s.opts.PackBytes/smallPart }
	packs, small, fill := p.packs(), 0, map[*pack]float64{}
	for _, pack := range packs {
		if !pack.flawed.Load() {
			fill[pack] = float64(p.shares[pack].weight) / float64(pack.weight)
		}
		if isSmall(pack) {
			small++
		}
	}
	slices.SortStableFunc(packs, func(a, b *pack) int { return cmp.Compare(fill[a], fill[b]) })
	var taken int64
	for _, pack := range packs {
		part := p.shares[pack]
		wanted := fill[pack] == 0 || small >= joinAt && isSmall(pack) ||
			s.isWasteful(all, kept) && s.isWasteful(pack.weight, part.weight)
		if !wanted || taken >= s.opts.PackBytes || taken+part.weight > most {
			continue
		}
		for i, c := range pack.changes {
			if part.kept.has(uint32(i)) {
				survivors = append(survivors, c)
			}
		}
		all, taken = all-pack.weight+part.weight, taken+part.weight
		delete(p.shares, pack)
	}
	slices.SortFunc(survivors, (*kv.Change).Compare)
	return survivors
}

// isAuditDue reports whether the next save should walk the whole state, so that retired packs can be removed. A damaged
// pack is removed as soon as it has been rewritten, however small it is.
func (s *Shelf) isAuditDue() bool {
	var retired, changes int64
	for _, r := range s.retired {
		if r.flawed {
			return true
		}
		retired += r.size
	}
	for pack := range s.saved.shares {
		changes += int64(pack.count)
	}
	_, kept := s.saved.weights()
	return s.dayHasPassed || retired > 0 && (s.pressure == short || retired >= min(kept/auditPart, changes*auditBytes))
}
