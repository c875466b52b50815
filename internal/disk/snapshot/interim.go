package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/paxos"
)

// An interim snapshot is triggered by time, not by the size of the log. It has the name and the format of a regular
// snapshot, and an empty file beside it, its mark. The mark is durable before the snapshot has its name, and is removed
// after the snapshot.
//
// Only the newest snapshot can be an interim one. The learner does not report it, so the acceptors keep their log, and
// the regular snapshots that allowed their last truncation are kept. Without its mark it is a regular snapshot.
const markSuffix = ".interim"

func markName(slot paxos.Slot) string { return fmt.Sprintf("%016x%s", uint64(slot), markSuffix) }

// offered returns the snapshot that other learners get. An interim one might be replaced before its transfer ends, and
// no other learner could continue it. There must be a snapshot.
func (k *Keeper) offered() keptFile {
	if regular := k.regular(); len(regular) > 0 {
		return regular[0]
	}
	return k.kept[0]
}

// stageMarked is stage, but first marks an interim snapshot. After an error no mark is left.
func (k *Keeper) stageMarked(name string, h Header, m paxos.SaveSnapshot) (w keptFile, root Root, err error) {
	if !m.Interim {
		return k.stage(name, h, m.State)
	}
	k.interimBegan = time.Now()
	defer func() { k.interimBegan = time.Time{} }()
	if err = k.mark(h.Slot); err == nil {
		w, root, err = k.stage(name, h, m.State)
	}
	if err != nil {
		return w, nil, cmp.Or(k.remove([]string{markName(h.Slot)}), err)
	}
	w.interim = true
	return w, root, nil
}

func (k *Keeper) mark(slot paxos.Slot) error {
	file, err := k.opts.FS.Create(k.path(markName(slot)))
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), k.opts.FS.SyncDir(k.opts.Dir))
}

// promote turns the interim snapshot, if there is one, into a regular snapshot.
func (k *Keeper) promote() error {
	if len(k.kept) == 0 || !k.kept[0].interim {
		return nil
	}
	if err := k.remove([]string{markName(k.newest())}); err != nil {
		return err
	}
	k.kept[0].interim = false
	return k.prune()
}

// removeStaleMarks removes the marks that a crash has left without their snapshots.
func (k *Keeper) removeStaleMarks(names []string) error {
	return k.remove(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		isOwn := func(w keptFile) bool { return w.interim && name == markName(w.slot) }
		return !strings.HasSuffix(name, markSuffix) || slices.ContainsFunc(k.kept, isOwn)
	}))
}
