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

// share is the part of a pack that a state keeps.
type share struct {
	kept   bitset
	weight int64
}

// plan says which packs hold the changes of a state. Making a plan modifies nothing, so a failed save leaves no trace.
type plan struct {
	shares  map[*pack]*share
	unsaved []*kv.Change // the changes that are in none of these packs
	sum     uint64
}

// packs returns the packs in the order of their names.
func (p *plan) packs() []*pack {
	return slices.SortedFunc(maps.Keys(p.shares), func(a, b *pack) int { return strings.Compare(a.stem, b.stem) })
}

// weights returns the weight of all changes in the packs, and that of the kept ones.
func (p *plan) weights() (all, kept int64) {
	for pack, share := range p.shares {
		all, kept = all+pack.weight, kept+share.weight
	}
	return all, kept
}

// home returns the pack that holds the head of a change, or nil. It also returns nil if the change only shares the
// value of an older change, or if its pack is retired. The latter happens when a learner ignores a fetched state, and
// continues with its own.
func (s *Shelf) home(c *kv.Change) (_ *pack, index uint32) {
	if at := c.Location(); at != nil {
		if p, ok := at.Pack.(*pack); ok && p.shelf == s && p.changes != nil && p.changes[at.Index] == c {
			return p, at.Index
		}
	}
	return nil, 0
}

// walk makes a plan from all changes of a state.
func (s *Shelf) walk(view *kv.View) *plan {
	p, trail := &plan{shares: map[*pack]*share{}}, view.Trail()
	for c := range view.Changes() {
		p.sum += changeChecksum(c, trail.Has(c))
		pack, index := s.home(c)
		if pack == nil {
			p.unsaved = append(p.unsaved, c)
			continue
		}
		p.keep(pack, index, c)
	}
	return p
}

// keep adds a change to the share of its pack.
func (p *plan) keep(pack *pack, index uint32, c *kv.Change) {
	part := p.shares[pack]
	if part == nil {
		part = &share{kept: newBitset(pack.count)}
		p.shares[pack] = part
	}
	part.kept.set(index)
	part.weight += weight(c)
}

var errBooks = errors.New("the record of which values are kept is wrong, which is a bug; no pack was removed")

// follow derives a plan from the newest root's plan. trail must continue that root's trail. Unlike walk, follow visits
// only the changes that were added or dropped since that root.
func (s *Shelf) follow(trail *kv.Trail) (*plan, error) {
	p := &plan{shares: map[*pack]*share{}, sum: s.saved.sum}
	for pack, part := range s.saved.shares {
		p.shares[pack] = &share{slices.Clone(part.kept), part.weight}
	}
	bury := func(c *kv.Change) bool {
		pack, index := s.home(c)
		part := p.shares[pack]
		if part == nil || !part.kept.has(index) {
			return false
		}
		part.kept.clear(index)
		if p.sum, part.weight = p.sum-changeChecksum(c, false), part.weight-weight(c); part.weight == 0 {
			delete(p.shares, pack)
		}
		return true
	}
	for c, replaced := range trail.Dropped(s.trail) {
		p.sum += changeChecksum(c, false) - changeChecksum(c, true)
		if replaced != nil && !bury(replaced) || c.Head().Version == 0 && !bury(c) {
			return nil, fmt.Errorf("%w: a change up to revision %d is in no pack", errBooks, c.Head().Mod)
		}
	}
	for c := range trail.Added(s.trail) {
		p.unsaved, p.sum = append(p.unsaved, c), p.sum+changeChecksum(c, true)
	}
	slices.SortFunc(p.unsaved, (*kv.Change).Compare)
	return p, nil
}

// makePlan uses follow if it can, and walk otherwise. For an audit it uses both, and compares the two plans. Without
// audits, one bug in follow could delete a value on all learners.
func (s *Shelf) makePlan(view *kv.View, audit bool) (_ *plan, walked bool, _ error) {
	if s.trail == nil || !view.Trail().Continues(s.trail) {
		return s.walk(view), true, nil
	}
	followed, err := s.follow(view.Trail())
	if err != nil || !audit {
		return followed, false, err
	}
	sameShare := func(a, b *share) bool { return a.weight == b.weight && bytes.Equal(a.kept, b.kept) }
	if p := s.walk(view); p.sum != followed.sum || !slices.Equal(p.unsaved, followed.unsaved) ||
		!maps.EqualFunc(p.shares, followed.shares, sameShare) {
		return nil, false, fmt.Errorf("%w: it differs from the state of slot %d", errBooks, view.Applied()-1)
	}
	s.audited = true
	return followed, true, nil
}
