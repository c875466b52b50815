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
// snapshot, and an empty marker file beside it. The marker is durable before the snapshot gets its final name, and is
// removed after the snapshot.
//
// Only the newest snapshot can be an interim one. The learner does not report it, so the acceptors keep their log, and
// the regular snapshots that allowed their last truncation are kept. Without its marker it is a regular snapshot.
const interimSuffix = ".interim"

func interimMarkerName(slot paxos.Slot) string {
	return fmt.Sprintf("%016x%s", uint64(slot), interimSuffix)
}

// snapshotToSend returns the snapshot that other learners get. It prefers a regular snapshot: an interim snapshot might
// be replaced before its transfer ends, and no other learner could continue that transfer. There must be a snapshot.
func (k *Keeper) snapshotToSend() keptFile {
	if regular := k.regular(); len(regular) > 0 {
		return regular[0]
	}
	return k.kept[0]
}

// stageWithMarker writes a state to a temporary file. For an interim snapshot, it first writes the marker. After an
// error no marker is left.
func (k *Keeper) stageWithMarker(name string, h Header, m paxos.SaveSnapshot) (w keptFile, root Root, err error) {
	if !m.Interim {
		return k.stage(name, h, m.State)
	}
	k.interimBegan = time.Now()
	defer func() { k.interimBegan = time.Time{} }()
	if err = k.writeInterimMarker(h.Slot); err == nil {
		w, root, err = k.stage(name, h, m.State)
	}
	if err != nil {
		return w, nil, cmp.Or(k.remove([]string{interimMarkerName(h.Slot)}), err)
	}
	w.interim = true
	return w, root, nil
}

func (k *Keeper) writeInterimMarker(slot paxos.Slot) error {
	file, err := k.opts.FS.Create(k.path(interimMarkerName(slot)))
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
	if err := k.remove([]string{interimMarkerName(k.newest())}); err != nil {
		return err
	}
	k.kept[0].interim = false
	return k.prune()
}

// removeStaleMarkers removes the markers that a crash has left without their snapshots.
func (k *Keeper) removeStaleMarkers(names []string) error {
	return k.remove(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		isOwn := func(w keptFile) bool { return w.interim && name == interimMarkerName(w.slot) }
		return !strings.HasSuffix(name, interimSuffix) || slices.ContainsFunc(k.kept, isOwn)
	}))
}
