package packs

import (
	"cmp"
	"slices"

	"paxos/internal/kv"
)

const (
	// Packs below 1/smallPart of Options.PackBytes are joined when there are joinAt of them.
	smallPart = 16
	joinAt    = 4
	// Room is short below shortPacks times Options.PackBytes, for each copy. That is twice the room at which a learner
	// stops the writes, so garbage goes first.
	shortPacks = 8
	// An audit is due when retired packs weigh 1/auditPart of the state, or auditBytes for each change that the walk
	// will visit. So audits cost a constant time for each byte that is written.
	auditPart  = 8
	auditBytes = 1 << 10
)

// pressure says how much garbage a disk can afford: dead changes may weigh 1/pressure of the kept ones.
type pressure int64

const (
	roomy pressure = 1
	// crowded keeps room for a transfer, during which a learner holds another's packs beside its own.
	crowded pressure = 4
	short   pressure = 16
)

// pressureAt returns the pressure on a disk that has so much room for each copy.
func (s *Shelf) pressureAt(room int64) pressure {
	switch all, _ := s.saved.weights(); {
	case room < shortPacks*s.opts.PackBytes:
		return short
	case room < all+all/2:
		return crowded
	}
	return roomy
}

// isWasteful reports whether packs of these weights should be collected.
func (s *Shelf) isWasteful(all, kept int64) bool { return all-kept > kept/int64(s.pressure) }

// collect takes packs out of a plan, and returns their kept changes in order. It takes flawed packs, the emptiest ones
// and small ones, until it has the weight of a full pack. It never takes more than most.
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

// isAuditDue reports whether the next save should walk, so that retired packs can be removed. A damaged pack
// goes as soon as it is rewritten, however small it is.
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
