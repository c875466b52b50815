package packs

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// A save has two steps. Stage writes the packs that a state needs, and returns a root: the snapshot file that lists
// them. Once the root is on disk, Commit makes the Shelf, the manager of the packs, use it.
//
// A pack holds changes, each one version of a key. A change is kept while the state contains it, and dead afterwards.
// To collect a pack is to copy its kept changes to a new pack. The old pack is then retired, and removed later.

// root implements snapshot.Root. It is a state, the plan that assigns its changes to packs, and the batch of new packs
// that it needs.
type root struct {
	*plan
	batch  batch
	view   *kv.View
	walked bool // a walk over all of view has confirmed the plan
}

// LearnersWithoutTwins is the smallest number of learners with which packs need no twins. A twin is a second copy of a
// pack on the same disk. Smaller clusters need twins, because a learner's two roots share their packs, so the older
// root is not a second copy.
const LearnersWithoutTwins = 3

// Copies returns how many copies of each pack a learner keeps. During a change of members, the smaller set of learners
// decides.
func Copies(members paxos.Members) int {
	const enough = LearnersWithoutTwins
	c := members.Configuration
	if c == nil || len(c.Learners) < enough || !c.Complete() && len(c.Before.Learners) < enough {
		return 2
	}
	return 1
}

// bulkRate is the write rate, in bytes per second, above which a save counts as a bulk load. New packs normally stay in
// the page cache, because new values are usually read soon. The packs of a bulk load are dropped from the cache,
// because they would only displace values that are in use.
const bulkRate = 8 << 20

// Stage implements snapshot.Shelf. It writes the state's unsaved changes to new packs, and collects old packs with at
// most half of the room that is then left. It returns nil if the state keeps its values in memory, and so needs no
// root.
func (s *Shelf) Stage(state paxos.State, pause snapshot.Pause) (snapshot.Root, error) {
	view, ok := state.(*kv.View)
	if !ok || !view.OnDisk() {
		return nil, nil
	}
	room, err := s.opts.Room()
	if err != nil {
		return nil, err
	}
	r := &root{batch: batch{shelf: s, pause: pause, copies: Copies(view.Members())}, view: view}
	room /= int64(r.batch.copies)
	s.pressure = s.pressureAt(room)
	if r.plan, r.walked, err = s.makePlan(view, s.isAuditDue()); err != nil {
		return nil, err
	}
	var newBytes int64
	for _, c := range r.unsaved {
		newBytes += changeSize(c)
	}
	r.batch.isBulk, s.stagedAt = float64(newBytes) > bulkRate*time.Since(s.stagedAt).Seconds(), time.Now()
	// Changes from collected packs get packs of their own, because they tend to live longer than new changes.
	if err := r.write(r.unsaved, s.collect(r.plan, (room-newBytes)/2)); err != nil {
		return nil, errors.Join(err, r.Abort())
	}
	r.unsaved = nil
	return r, nil
}

// write writes each list of changes into new packs, and makes all packs of the root durable. That includes their twins,
// and the marker files by which the next start knows of damaged packs.
func (r *root) write(lists ...[]*kv.Change) error {
	for _, list := range lists {
		for _, c := range list {
			if err := r.add(c); err != nil {
				return err
			}
		}
		if err := r.batch.finish(); err != nil {
			return err
		}
	}
	if err := r.addTwins(); err != nil {
		return err
	}
	for _, p := range r.batch.packs {
		usage := &packUsage{newBitset(p.count), p.changeBytes}
		for i := range uint32(p.count) {
			usage.kept.set(i)
		}
		r.usage[p.pack] = usage
	}
	for _, p := range r.packs() {
		if !p.damaged.Load() {
			continue
		}
		if err := p.writeDamageMarker(); err != nil {
			return err
		}
	}
	failpoint.Hit("pack-before-dir-sync")
	opts := &r.batch.shelf.opts
	return opts.FS.SyncDir(opts.Dir)
}

// add writes a change to a new pack. If its value is damaged and cannot be repaired, the change stays in its old pack:
// the disk may have failed only briefly, and an operator may still be able to use the damaged bytes.
func (r *root) add(c *kv.Change) error {
	value, missing := c.Read()
	if owner, index := r.batch.shelf.packOf(c); missing != nil && owner != nil {
		r.keep(owner, index, c)
		return r.batch.throttle()
	}
	return r.batch.add(c, value)
}

// addTwins copies the packs that need a twin and lack one. A change of members waits for these copies, because a
// learner reports a new configuration only after it has saved a root with that configuration.
func (r *root) addTwins() error {
	if Copies(r.view.Members()) == 1 {
		return nil
	}
	single := slices.DeleteFunc(r.packs(), func(p *pack) bool { return len(p.files()) > 1 || p.damaged.Load() })
	if err := r.batch.shelf.checkRoom(single); err != nil {
		return err
	}
	for _, p := range single {
		err := r.batch.addTwin(p, p.locationOf)
		if isDamage(err) && isDamage(p.verify(p.files()[0], p.locationOf, r.batch.throttle)) {
			p.markDamaged(err) // the next save rewrites the pack, with a twin
		} else if err != nil {
			return err
		}
	}
	for _, p := range r.batch.packs {
		if err := r.batch.addTwin(p.pack, p.locationOf); err != nil {
			return err
		}
	}
	return nil
}

// checkRoom fails unless the disk has space for twins of all these packs. If only some twins were written, Abort would
// not remove them, and they would fill the disk.
func (s *Shelf) checkRoom(packs []*pack) error {
	room, err := s.opts.Room()
	for _, p := range packs {
		if room -= p.size; err == nil && room < 0 {
			return fmt.Errorf("%s has no room for twins of %d packs: %w", s.opts.Dir, len(packs), syscall.ENOSPC)
		}
	}
	return err
}

func (r *root) State() paxos.State { return r.view }

// Files lists the root's packs. The note of each has the pack's layout, and says which of its changes are kept.
func (r *root) Files() (files []snapshot.File) {
	for _, p := range r.packs() {
		files = append(files,
			snapshot.File{Name: p.stem + snapshot.FileSuffix, Size: p.size, Note: p.encodeNote(r.usage[p].kept)})
	}
	return files
}

// WriteTo writes the root's body: the sum of the checksums of all changes, and then the state without its changes.
func (r *root) WriteTo(w io.Writer) (int64, error) {
	sum, err := w.Write(binary.LittleEndian.AppendUint64(nil, r.sum))
	rest, rootErr := r.view.WriteRoot(w)
	return int64(sum) + rest, cmp.Or(err, rootErr)
}

func (r *root) Abort() error { return r.batch.discard() }

// Commit frees the memory of the saved values and of dead changes, and retires the packs that the root does not name.
func (r *root) Commit() {
	s := r.batch.shelf
	for _, p := range r.batch.packs {
		p.move()
	}
	for p := range s.savedPlan.usage {
		if r.usage[p] == nil {
			p.changes, s.retired[p.stem] = nil, retiredPack{p.size, p.diskBytes(), p.damaged.Load()}
		}
	}
	for p, usage := range r.usage {
		s.releaseStem(p.stem)
		delete(s.retired, p.stem) // a fetched root may name it again
		before := bytes.Repeat([]byte{0xff}, len(usage.kept))
		if old := s.savedPlan.usage[p]; old != nil {
			before = old.kept
		}
		p.forgetDead(before, usage.kept)
	}
	s.savedPlan, s.trail, s.audited, s.copies = r.plan, r.view.Trail(), r.walked, Copies(r.view.Members())
	s.scanRoundDone = s.scanRoundDone && !r.walked
	s.forgetRepaired()
	s.updateStats()
}

// forgetDead drops the changes that have died since the last save. before and now have a bit for each change of the
// pack, which is set if the change is kept.
func (p *pack) forgetDead(before, now bitset) {
	for at := range now {
		for i := 8 * at; before[at] != now[at] && i < min(8*at+8, p.count); i++ {
			if !now.has(uint32(i)) {
				p.changes[i] = nil
			}
		}
	}
}
