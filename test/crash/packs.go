package crash

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"strings"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/kv"
	"paxos/paxos"
)

// packsDriver is a learner of the real store, whose values move to tiny packs. It saves, fetches and imports states.
//
// The keeper stores the snapshots, and the shelf the packs. A root is a snapshot file that refers to packs. The script
// supplies the log, and the expected state after each slot.
type packsDriver struct {
	packsExpectation
	fs      wal.FS
	mem     *memfs.Disk
	keeper  *snapshot.Keeper
	shelf   *packs.Shelf
	machine *kv.Machine
}

// packsExpectation is the part of a packsDriver that outlives a crash.
type packsExpectation struct {
	script           *logScript
	starts           uint64
	newest, previous paxos.Slot // the slots of the last two snapshots that the keeper has acknowledged
	saving           paxos.Slot // the slot of the save in progress, or 0
	currentOp        string
}

func (o *packsDriver) fork() diskDriver { return &packsDriver{packsExpectation: o.packsExpectation} }
func (o *packsDriver) activity() string { return o.currentOp }
func (o *packsDriver) close() error     { return o.keeper.Close() }

// open restarts the learner on a disk, and checks that it finds the acknowledged snapshots intact. A save that was in
// progress at the crash may have completed or not.
func (o *packsDriver) open(fs wal.FS, mem *memfs.Disk) (err error) {
	o.fs, o.mem, o.currentOp, o.machine = fs, mem, "start", kv.New()
	o.starts++
	var found snapshot.Found
	if o.keeper, o.shelf, found, err = o.script.open(fs, o.starts); err != nil {
		return violationf("open: %v", err)
	}
	if o.saving != 0 && found.Kept.Slot == o.saving {
		o.newest, o.previous = o.saving, o.newest
	}
	if o.saving = 0; found.Kept.Slot != o.newest || found.Kept.Previous != o.previous || len(found.Damaged) > 0 {
		return violationf("slots %d and %d were saved, and it finds %+v %q",
			o.newest, o.previous, found.Kept, found.Damaged)
	}
	if err := o.script.check(found.State, o.newest); err != nil || found.State == nil {
		return err
	}
	if o.shelf.Stats().DamagedPacks > 0 {
		return violationf("a copy of a pack is damaged, and has only lost its power")
	}
	return errors.Join(o.checkFallbacks(), o.machine.Restore(found.State))
}

// checkFallbacks checks that the previous root is intact, and that the twins (the second copies of the packs) alone
// hold all values.
func (o *packsDriver) checkFallbacks() error {
	without := func(suffix string, want paxos.Slot) (err error) {
		disk := o.mem.Clone()
		for _, name := range filesWithSuffix(disk, suffix) {
			err = errors.Join(err, disk.Remove(path.Join(dataDir, name)))
		}
		_, _, found, laterErr := o.script.open(disk, 0)
		if err = errors.Join(err, laterErr, o.script.check(found.State, want)); err != nil {
			return violationf("without *%s: %v %q", suffix, err, found.Damaged)
		}
		return nil
	}
	if o.newest < o.script.movesAt {
		return nil
	}
	if err := without(fmt.Sprintf("%016x.root", uint64(o.newest)), o.previous); err != nil || !o.script.twins {
		return err
	}
	return without(snapshot.FileSuffix, o.newest)
}

func (o *packsDriver) do(s step) error {
	switch s.kind {
	case "save":
		o.currentOp, o.saving = "save", o.newest+paxos.Slot(s.n)
		return o.noteSaved(o.script.save(o.keeper, o.machine, o.saving))
	case "import":
		return o.importState(o.newest + paxos.Slot(s.n))
	case "parts", "fetch", "fetch and ignore":
		return o.fetch(s)
	}
	return errors.Join(o.close(), o.open(o.fs, o.mem))
}

// noteSaved handles the keeper's answers once the save in progress is durable.
func (o *packsDriver) noteSaved(answers []paxos.Message, err error) error {
	if err != nil {
		return violationf("slot %d: %v", o.saving, err)
	}
	if saved, _ := answers[0].(paxos.SnapshotSaved); saved.Slot != o.saving || saved.Previous != o.newest {
		return violationf("slot %d follows slot %d, and the keeper answers %+v", o.saving, o.newest, answers)
	}
	o.newest, o.previous, o.saving = o.saving, o.newest, 0
	return nil
}

// importState streams a backup into packs, and saves it.
func (o *packsDriver) importState(slot paxos.Slot) error {
	o.currentOp, o.saving = "import", slot
	if err := o.script.extend(slot); err != nil {
		return err
	}
	view, release, err := o.shelf.Import(bytes.NewReader(o.script.states[slot-1]), func(int64) error { return nil })
	if err != nil {
		return violationf("import: %v", err)
	}
	err = o.noteSaved(o.keeper.Do(paxos.SaveSnapshot{Cluster: o.script.cluster, State: view}))
	return errors.Join(err, release(), o.machine.Restore(view))
}

// fetch transfers the state of the script's other learner, at the next slot at which that learner has a snapshot. The
// step "parts" stops after s.n parts, and "fetch and ignore" saves the state without loading it into the machine.
func (o *packsDriver) fetch(s step) error {
	const partBytes, maxParts = 700, 500
	o.currentOp, o.saving = "transfer", (o.newest/sourceEvery+1)*sourceEvery
	source, err := o.script.source(o.saving)
	if err != nil {
		return err
	}
	var written paxos.PartWritten
	for parts := range maxParts {
		if s.kind == "parts" && parts == s.n {
			o.saving = 0
			return nil
		}
		answers, err := source.Do(paxos.ReadPart{Ask: paxos.SnapshotAsk{Slot: o.saving, Offset: written.Next}})
		if err != nil {
			return err
		}
		part := answers[0].(paxos.PartRead).Part
		part.Bytes = part.Bytes[:min(len(part.Bytes), partBytes)]
		if answers, err = o.keeper.Do(paxos.WritePart{From: "l2", Part: part}); err != nil {
			return violationf("a part: %v", err)
		}
		if written = answers[len(answers)-1].(paxos.PartWritten); written.State == nil {
			continue
		}
		if s.kind != "fetch and ignore" {
			err = o.machine.Restore(written.State)
		}
		return o.noteSaved(answers, errors.Join(err, o.script.check(written.State, o.saving)))
	}
	return violationf("the transfer does not end: %+v", written)
}

// checkDamaged checks that a damaged disk yields no wrong value. The learner may report a value as missing, or fall
// back to an older state or to none. With twins, damage to one copy of a pack must have no effect.
func (o *packsDriver) checkDamaged(mem *memfs.Disk, dmg damage) (verdict, error) {
	suffix := path.Ext(dmg.files[0])
	harmless := o.script.twins && (suffix == snapshot.FileSuffix || suffix == snapshot.TwinSuffix)
	_, _, found, err := o.script.open(mem, 0)
	if err != nil && !harmless && strings.Contains(err.Error(), path.Base(dmg.files[0])) {
		return refusedDisk, nil
	}
	switch err = errors.Join(err, o.script.check(found.State, found.Kept.Slot)); {
	case errors.Is(err, paxos.ErrMissingValue) && !harmless:
		return refusedFile, nil
	case err != nil || found.Kept.Slot == o.newest:
		return sameState, err
	case harmless || len(found.Damaged) == 0 && !dmg.missing:
		return "", violationf("it goes back from slot %d to %d: %q", o.newest, found.Kept.Slot, found.Damaged)
	}
	return refusedFile, nil
}

// packsLifecycle generates the steps of a learner with packs. Even seeds keep twins. Seed 0 has every kind of step.
func packsLifecycle(seed uint64, rng *rand.Rand) lifecycle {
	s := &logScript{
		cluster:   clusterOf(seed),
		packBytes: 300 << rng.IntN(6),
		twins:     seed%2 == 0,
		movesAt:   paxos.Slot(2 + rng.IntN(10)),
		rng:       rand.New(rand.NewPCG(seed, 0x9ac5)),
		model:     kv.New(),
		sources:   map[paxos.Slot]*snapshot.Keeper{},
	}
	l := lifecycle{driver: &packsDriver{packsExpectation: packsExpectation{script: s}},
		afterRecovery: []step{{kind: "fetch"}, {kind: "save", n: 2}}}
	all := []string{"save", "save", "parts", "restart", "fetch", "save", "fetch and ignore", "save", "import", "save"}
	if seed == 0 {
		s.packBytes, s.movesAt = 1200, 5
	} else if rng.IntN(2) == 0 {
		l.afterRecovery = l.afterRecovery[1:]
	}
	for _, what := range all {
		next := step{kind: what, n: 3}
		if seed != 0 {
			next = step{kind: all[rng.IntN(len(all))], n: 1 + rng.IntN(5)}
		}
		l.steps = append(l.steps, next)
	}
	return l
}
