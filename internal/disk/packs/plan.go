package packs

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"paxos/internal/kv"
)

// A pack holds changes, each one version of a key. A root is the snapshot file that lists a state's packs, and the
// changes that the state keeps in each. Before a save, the Shelf (the manager of the packs) plans the next root. It
// either walks the whole state, or updates the last plan from the trail, the state's recent history.

// packUsage says which changes of a pack a state keeps, and their total size.
type packUsage struct {
	kept      bitset
	keptBytes int64
}

// plan says which packs hold the changes of a state. Making a plan modifies nothing, so a failed save leaves no trace.
type plan struct {
	usage   map[*pack]*packUsage
	unsaved []*kv.Change // the changes that are in none of these packs
	sum     uint64       // the sum of the checksums of all changes
}

// packs returns the packs in the order of their names.
func (p *plan) packs() []*pack {
	return slices.SortedFunc(maps.Keys(p.usage), func(a, b *pack) int { return strings.Compare(a.stem, b.stem) })
}

// sizes returns the size of all changes in the packs, and the size of the kept changes.
func (p *plan) sizes() (all, kept int64) {
	for pack, usage := range p.usage {
		all, kept = all+pack.changeBytes, kept+usage.keptBytes
	}
	return all, kept
}

// packOf returns the pack that holds a change, or nil. It also returns nil if the change only shares the
// value of an older change, or if its pack is retired: the newest root no longer lists it. The latter happens when a
// learner ignores a fetched state, and continues with its own.
func (s *Shelf) packOf(c *kv.Change) (_ *pack, index uint32) {
	if at := c.Location(); at != nil {
		if p, ok := at.Pack.(*pack); ok && p.shelf == s && p.changes != nil && p.changes[at.Index] == c {
			return p, at.Index
		}
	}
	return nil, 0
}

// planFromWalk makes a plan by visiting all changes of a state.
func (s *Shelf) planFromWalk(view *kv.View) *plan {
	p, trail := &plan{usage: map[*pack]*packUsage{}}, view.Trail()
	for c := range view.Changes() {
		p.sum += changeChecksum(c, trail.Has(c))
		pack, index := s.packOf(c)
		if pack == nil {
			p.unsaved = append(p.unsaved, c)
			continue
		}
		p.keep(pack, index, c)
	}
	return p
}

// keep marks a change as kept in its pack.
func (p *plan) keep(pack *pack, index uint32, c *kv.Change) {
	usage := p.usage[pack]
	if usage == nil {
		usage = &packUsage{kept: newBitset(pack.count)}
		p.usage[pack] = usage
	}
	usage.kept.set(index)
	usage.keptBytes += changeSize(c)
}

var errAccounting = errors.New("the record of which values are kept is wrong, which is a bug; no pack was removed")

// planFromTrail derives a plan from the newest root's plan. trail must continue that root's trail. It visits only the
// changes that have entered or left the trail since that root.
func (s *Shelf) planFromTrail(trail *kv.Trail) (*plan, error) {
	p := &plan{usage: map[*pack]*packUsage{}, sum: s.savedPlan.sum}
	for pack, usage := range s.savedPlan.usage {
		p.usage[pack] = &packUsage{slices.Clone(usage.kept), usage.keptBytes}
	}
	// markDead removes a change from the plan. It reports false if the plan did not keep the change.
	markDead := func(c *kv.Change) bool {
		pack, index := s.packOf(c)
		usage := p.usage[pack]
		if usage == nil || !usage.kept.has(index) {
			return false
		}
		usage.kept.clear(index)
		p.sum, usage.keptBytes = p.sum-changeChecksum(c, false), usage.keptBytes-changeSize(c)
		if usage.keptBytes == 0 {
			delete(p.usage, pack)
		}
		return true
	}
	// When a change leaves the trail, its checksum no longer covers its position in the trail. The state no longer
	// needs the change that it replaced, nor the change itself if that is a deletion (version 0).
	for c, replaced := range trail.Dropped(s.trail) {
		p.sum += changeChecksum(c, false) - changeChecksum(c, true)
		if replaced != nil && !markDead(replaced) || c.Head().Version == 0 && !markDead(c) {
			return nil, fmt.Errorf("%w: a change up to revision %d is in no pack", errAccounting, c.Head().Mod)
		}
	}
	for c := range trail.Added(s.trail) {
		p.unsaved, p.sum = append(p.unsaved, c), p.sum+changeChecksum(c, true)
	}
	slices.SortFunc(p.unsaved, (*kv.Change).Compare)
	return p, nil
}

// makePlan uses planFromTrail if it can, and planFromWalk otherwise. For an audit it uses both, and compares the two
// plans. Without audits, one bug in planFromTrail could delete a value on all learners. walked reports whether the
// whole state was visited.
func (s *Shelf) makePlan(view *kv.View, audit bool) (_ *plan, walked bool, _ error) {
	if s.trail == nil || !view.Trail().Continues(s.trail) {
		return s.planFromWalk(view), true, nil
	}
	incremental, err := s.planFromTrail(view.Trail())
	if err != nil || !audit {
		return incremental, false, err
	}
	sameUsage := func(a, b *packUsage) bool { return a.keptBytes == b.keptBytes && bytes.Equal(a.kept, b.kept) }
	if p := s.planFromWalk(view); p.sum != incremental.sum || !slices.Equal(p.unsaved, incremental.unsaved) ||
		!maps.EqualFunc(p.usage, incremental.usage, sameUsage) {
		return nil, false, fmt.Errorf("%w: it differs from the state of slot %d", errAccounting, view.Applied()-1)
	}
	s.audited = true
	return incremental, true, nil
}
