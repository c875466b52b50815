package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// A state is saved as one snapshot file, unless the shelf (the manager of the packs) takes its values. The file is then
// a root, which lists the packs. An interim snapshot is an extra one beside the two regular snapshots; to promote it is
// to make it regular. The ballast is a file that reserves disk space for a save.

// save makes a state durable. It writes a temporary file, syncs it, reads it back, and only then renames it. If the
// state is not newer than the newest snapshot, save writes nothing and replies with the existing snapshots. If the disk
// is full, save replies NoRoom. That error is not fatal, because nothing relies on the temporary file.
func (k *Keeper) save(m paxos.SaveSnapshot) ([]paxos.Message, error) {
	if err := k.freeBallastIfNeeded(m.State); err != nil {
		return nil, err
	}
	answers, err := k.trySave(m)
	if err == nil && answers[0].(paxos.SnapshotSaved).NoRoom && len(k.kept) > 2 {
		// An interim snapshot must not make a save fail. Promoting it removes the oldest snapshot, which frees room.
		if err = k.promote(); err == nil {
			answers, err = k.trySave(m)
		}
	}
	if err != nil {
		return nil, err
	}
	k.updateStats()
	return answers, k.resizeBallast()
}

// trySave makes one attempt at a save. Unless it returns an error, its only reply is a SnapshotSaved.
func (k *Keeper) trySave(m paxos.SaveSnapshot) ([]paxos.Message, error) {
	h := Header{m.Cluster, m.Config, m.State.Applied() - 1}
	if h.Slot == 0 || m.Cluster.IsZero() {
		return nil, fmt.Errorf("cannot save a snapshot of slot %d of cluster %q", h.Slot, m.Cluster.String())
	}
	name := snapshotName(h.Slot)
	if err := checkHeader(name, h, k.opts.Cluster); err != nil {
		return nil, err
	}
	if h.Slot <= k.newest() {
		var err error
		if !m.Interim {
			err = k.promote()
		}
		return []paxos.Message{k.describeKept()}, err
	}
	if err := k.dropTransferFiles(h.Slot); err != nil {
		return nil, err
	}
	if err := k.raiseVersion(m.State); wal.NoSpace(err) {
		return []paxos.Message{paxos.SnapshotSaved{NoRoom: true}}, nil
	} else if err != nil {
		return nil, err
	}
	begin := time.Now()
	tempName := strings.TrimSuffix(name, snapshotSuffix) + tempSuffix
	w, root, err := k.stageWithMarker(tempName, h, m)
	if errors.Is(err, paxos.ErrNoView) {
		return []paxos.Message{paxos.SnapshotSaved{NoView: true}}, k.remove([]string{tempName})
	}
	if wal.NoSpace(err) {
		k.stats.noRoom.Store(true)
		return []paxos.Message{paxos.SnapshotSaved{NoRoom: true}}, cmp.Or(k.remove([]string{tempName}),
			k.removeUnusedFiles())
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return nil, cmp.Or(k.remove([]string{tempName}), err)
	}
	if err != nil {
		return nil, err
	}
	k.stats.noRoom.Store(false)
	k.stats.refusedBytes.Store(0)
	w.incomparable = isIncomparable(m.State)
	failpoint.Hit("snapshot-before-rename")
	err = k.install(tempName, w, m.Cluster, func() { failpoint.Hit("snapshot-before-dir-sync") })
	if err != nil {
		return nil, err
	}
	failpoint.Hit("snapshot-after-dir-sync")
	if root != nil {
		root.Commit()
	}
	k.stats.took.Store(int64(time.Since(begin)))
	k.stats.saved.Add(1)
	k.ballast.stateBytes = storedBytes(m.State)
	return []paxos.Message{k.describeKept()}, k.prune()
}

// raiseVersion passes the state's cluster version to Options.Raise, which makes it durable. That must happen before a
// snapshot of the state is kept.
func (k *Keeper) raiseVersion(state paxos.State) error {
	if s, ok := state.(interface{ Version() paxos.Number }); ok && k.opts.Raise != nil {
		return k.opts.Raise(s.Version())
	}
	return nil
}

// pause implements Pause. It checks the free room, and lets other work run.
func (k *Keeper) pause(written int64) error {
	return errors.Join(k.checkRoomLeft(written), k.betweenSteps())
}

// stage writes a state to the named temporary file. If the shelf takes the state's values, the file is a root, and
// stage also returns the shelf's Root, which the caller commits once the file has its final name.
func (k *Keeper) stage(name string, h Header, state paxos.State) (w keptFile, root Root, err error) {
	if k.opts.Shelf != nil {
		if root, err = k.opts.Shelf.Stage(state, k.pause); err != nil {
			return w, nil, err
		}
	}
	if root == nil {
		paced := k.betweenSteps
		defer func() { k.betweenSteps = paced }()
		k.betweenSteps = func() error {
			if k.behind.Load() {
				return paxos.ErrNoView // abandon this save: a newer state is waiting
			}
			return paced()
		}
		w.fileID, err = k.writeTemp(name, h, state)
		return w, nil, err
	}
	w.root = &rootInfo{}
	if w.fileID, err = k.writeTemp(name, h, rootPayload{h, root, w.root}); err != nil {
		return w, nil, errors.Join(err, root.Abort())
	}
	return w, root, nil
}

// writeTemp writes a state to the named temporary file, syncs the file, and reads it back.
func (k *Keeper) writeTemp(name string, h Header, state io.WriterTo) (fileID, error) {
	if err := k.opts.FS.Remove(k.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fileID{}, err
	}
	file, err := k.opts.FS.Create(k.path(name))
	if err != nil {
		return fileID{}, err
	}
	w, err := k.writeAll(file, name, h, state)
	return w, errors.Join(err, file.Close())
}

// writeAll writes the header and the state to an open file, syncs the file, and verifies it by reading it back.
func (k *Keeper) writeAll(file wal.File, name string, h Header, state io.WriterTo) (fileID, error) {
	to := &syncedFile{file: file, syncEvery: int64(k.opts.Sizes.Sync)}
	s, err := newChunkWriter(to, h, k.opts.Sizes.Chunk)
	if err != nil {
		return fileID{}, err
	}
	s.betweenSteps = func() error { return k.pause(s.offset) }
	if _, err := state.WriteTo(s); err != nil {
		return fileID{}, err
	}
	digest, err := s.finish()
	if err != nil {
		return fileID{}, err
	}
	failpoint.Hit("snapshot-before-sync")
	err = file.Sync()
	failpoint.Hit("snapshot-after-sync")
	if err != nil {
		return fileID{}, err
	}
	// Do not recompute the digest, which would take longer than the rest of the save. It is enough that every chunk is
	// intact and has the checksum that was written.
	read, err := readAll(file, k.path(name), nil, k.betweenSteps)
	if err != nil {
		return fileID{}, fmt.Errorf("reading it back: %w", err)
	}
	if read.head != h || read.digest != digest || read.chunkHeadsCRC != s.chunkHeadsCRC {
		return fileID{}, fmt.Errorf("%s: the data read back differs from the data written", k.path(name))
	}
	return fileID{h.Slot, read.offset, digest}, nil
}
