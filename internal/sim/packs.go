package sim

import (
	"cmp"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"slices"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// This file simulates learners that keep their values in packs. A shelf is the part of a learner's disk that holds the
// packs. A root is a snapshot whose values are in packs. A World is one simulated run. World.object records a
// violation, which ends the run.

// Packs makes the learners of a scenario move their values to disk.
//
// A shelf alters the views (states) that it saves, so two learners must never share a view. They do share the state
// from which a restored cluster begins, but its values are in memory, and kv.MoveValues copies them.
type Packs struct {
	// After is how many slots a learner applies before it proposes to move the values to disk.
	After paxos.Slot `json:"after"`
	// Bytes is the size of a full pack.
	Bytes int64 `json:"bytes"`
	// Revisions is how many old revisions the store keeps. A low number leaves many dead values to collect.
	Revisions uint64 `json:"revisions"`
	// Spare is how many bytes of extra log the acceptors keep for slow learners (learner.Config.SpareBytes).
	Spare paxos.Number `json:"spare"`
}

// drawPacks makes the scenario move its values to tiny packs at a random slot. If the scenario may lose a learner's
// disk, drawPacks also flips a bit on one, in the second half of the phase with faults (Scenario.Safety).
func (s *Scenario) drawPacks() {
	d := rand.New(rand.NewPCG(s.Seed, 0x9ac5))
	s.SnapshotSlots = min(s.SnapshotSlots, uint64(oneOf(d, 4, 15, 40)))
	s.Packs = &Packs{
		After:     paxos.Slot(d.IntN(oneOf(d, 1, 20, 80))),
		Bytes:     int64(oneOf(d, 4, 16, 64) * (50 + s.Bulk)),
		Revisions: uint64(oneOf(d, 2, 10, 40)),
		Spare:     paxos.Number(oneOf(d, 0, 1000, 10_000)),
	}
	if s.Members != nil && s.Members.LearnerLoss {
		s.Faults = append(s.Faults, Fault{At: s.Safety/2 + d.Int64N(s.Safety/2), Kind: BitFlip,
			Host: s.Acceptors + s.Proposers + d.IntN(s.Learners), For: 1 + d.Int64N(second), Dice: d.Uint64()})
		slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	}
}

// newShelf returns the shelf of a learner that starts, or nil in a world without packs.
func (w *World) newShelf(h *host) snapshot.Shelf {
	if w.scenario.Packs == nil {
		return nil
	}
	return packs.New(packs.Options{FS: h.disk, Dir: dir, ID: w.randomID(), PackBytes: w.scenario.Packs.Bytes,
		Warn: func(err error) {
			if w.counts.DamagedPacks++; !h.mayHaveDamagedPack() {
				w.object("snapshot", h.id, 0, "nothing was done to its disk, and a pack is damaged: %v", err)
			}
		},
		Copies: func(head kv.Head) iter.Seq[string] { return w.copiesFor(h, head) },
	})
}

func (s *Scenario) spareBytes() paxos.Number {
	if s.Packs == nil {
		return 0
	}
	return s.Packs.Spare
}

// mayHaveDamagedPack reports whether a fault explains damage in h's packs.
func (h *host) mayHaveDamagedPack() bool { return h.diskLost || h.lackedCopy }

// copiesFor yields the other running learners' copies of the value that head describes. If the asker takes none of
// them, and a bit was flipped on a learner's disk, the asker may keep a pack from that disk with a hole in it.
func (w *World) copiesFor(asker *host, head kv.Head) iter.Seq[string] {
	return func(yield func(string) bool) {
		w.counts.DamagedValues++
		for _, h := range w.hosts {
			for _, p := range h.processes {
				if h != asker && p.machine != nil &&
					!yield(p.machine.kvMachine().View().CopyOf(head.Key, head.Mod, head.Hash)) {
					return
				}
			}
		}
		asker.lackedCopy = asker.lackedCopy || w.learnerFlipped
	}
}

// runOrFail runs work on behalf of a process. If the work fails, it ends the process and returns false.
func (w *World) runOrFail(p *process, work func() error) bool {
	err := work()
	if err != nil {
		w.handleFatalError(p, err)
	}
	return err == nil
}

// isDamagedPack reports whether err is about damage that a fault has done to a learner with packs.
func (w *World) isDamagedPack(h *host, err error) bool {
	return w.scenario.Packs != nil && h.role == paxos.LearnerRole && h.mayHaveDamagedPack() &&
		(errors.As(err, new(*snapshot.DamageError)) || errors.Is(err, paxos.ErrMissingValue))
}

// readsAllValues reports whether a learner can read or repair all of its values.
func (w *World) readsAllValues(p *process) bool {
	if w.scenario.Packs == nil || !p.host.mayHaveDamagedPack() {
		return true
	}
	_, err := p.machine.Machine.Freeze().WriteTo(io.Discard)
	return err == nil
}

// countRoots counts a task of a learner's snapshot writer, if the task has saved or fetched a root.
func (w *World) countRoots(task paxos.Message, answers []paxos.Message) {
	isOnDisk := func(s paxos.State) bool { v, ok := s.(*kv.View); return ok && v.OnDisk() }
	if save, ok := task.(paxos.SaveSnapshot); ok && isOnDisk(save.State) {
		w.counts.RootsSaved++
	}
	for _, answer := range answers {
		if written, ok := answer.(paxos.PartWritten); ok && isOnDisk(written.State) {
			w.counts.RootsFetched++
		}
	}
}

// packCounts returns, by name, the counts of the things that happen only in worlds with packs.
func (c *Counts) packCounts() map[string]int64 {
	return map[string]int64{
		"roots saved":            c.RootsSaved,
		"roots fetched":          c.RootsFetched,
		"damaged packs found":    c.DamagedPacks,
		"values asked of others": c.DamagedValues,
	}
}
