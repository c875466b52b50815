package snapshot

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// The Keeper, which manages a learner's snapshots, sends and receives them in parts. A root is a snapshot that lists
// data files (packs); these follow it in the same transfer, and their offsets continue where the root ends.
// Keeper.transfer handles the data files, and is nil if this learner has none. A refusal is a PartWritten with the
// reason in its field Damaged.

// PartBytes is the maximum number of snapshot bytes in one message.
const PartBytes = 1 << 20

// readPart reads a part of a complete snapshot for another learner. If the keeper has no snapshot of the requested slot
// (0 never matches), readPart returns the first part of its newest regular snapshot. With m.Offer it reads from the
// offer instead, a snapshot that was written only for another learner to fetch.
func (k *Keeper) readPart(m paxos.ReadPart) ([]paxos.Message, error) {
	if m.Offer {
		return k.readOffer(m)
	}
	part, err := k.partFor(m.Ask)
	if rejectionReason(err) != "" {
		// A newer root may not need the damaged file. Otherwise the receiver must ask another learner.
		if part, err = (paxos.SnapshotPart{}), nil; m.Ask.Slot != k.snapshotToSend().slot {
			part, err = k.partFor(paxos.SnapshotAsk{})
		}
	}
	k.stats.partsRead.Add(1)
	return []paxos.Message{paxos.PartRead{To: m.To, Part: part}}, err
}

// partFor reads the part that ask names, from the snapshot file or from the data files that follow it. The part is
// empty if the keeper has no snapshot.
func (k *Keeper) partFor(ask paxos.SnapshotAsk) (part paxos.SnapshotPart, err error) {
	if len(k.kept) == 0 {
		return part, nil
	}
	w, offset := k.snapshotToSend(), int64(0)
	for _, other := range k.kept {
		if other.slot == ask.Slot {
			w, offset = other, int64(min(ask.Offset, paxos.Number(other.size+sizeOf(other.files()))))
		}
	}
	part = paxos.SnapshotPart{Slot: w.slot, Size: paxos.Number(w.size), Digest: w.digest, Offset: paxos.Number(offset)}
	if offset < w.size {
		part.Bytes, err = k.readAt(w.name(), offset, min(PartBytes, w.size-offset))
	} else {
		part.Bytes, err = k.readFiles(w.files(), offset-w.size)
	}
	return part, err
}

func (k *Keeper) readAt(name string, offset, n int64) ([]byte, error) {
	file, err := k.opts.FS.Open(k.path(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	b := make([]byte, n)
	if got, err := file.ReadAt(b, offset); int64(got) < n {
		return nil, fmt.Errorf("%s at byte %d: %w", k.path(name), offset+int64(got), errors.Join(io.ErrUnexpectedEOF, err))
	}
	return b, nil
}

// incomingSnapshot is a snapshot being received. Its file reaches the full size only when the last byte is written.
type incomingSnapshot struct {
	fileID
	file      wal.File // nil after a restart, until the first part arrives
	next      int64    // all bytes before this offset are written
	unsynced  int64
	syncEvery int64 // bytes between two syncs

	// These fields are set when the file is complete and verified.
	cluster paxos.ClusterID
	files   *incomingFiles // nil unless it is a root
}

func (i *incomingSnapshot) name() string { return i.incomingName() }

// writePart stores the next part of another learner's snapshot. There is one transfer at a time: a part with another
// slot, size or digest starts a new transfer from offset 0. A transfer that fills the disk is discarded.
func (k *Keeper) writePart(m paxos.WritePart) ([]paxos.Message, error) {
	answers, err := k.storePart(m)
	if wal.NoSpace(err) && k.incoming != nil {
		return refusalReply(m, err.Error()), cmp.Or(k.discardIncoming(), k.dropTransferFiles(m.Part.Slot))
	}
	if why := rejectionReason(err); why != "" && k.incoming != nil {
		return refusalReply(m, why), k.discardIncoming()
	}
	return answers, err
}

// storePart writes a part, and replies with the offset of the next byte that it needs. It ignores the bytes of a part
// that begins at another offset. After the last byte it completes the transfer.
func (k *Keeper) storePart(m paxos.WritePart) ([]paxos.Message, error) {
	p := m.Part
	w := fileID{p.Slot, int64(p.Size), p.Digest}
	if why := k.refusalReason(w); why != "" {
		return refusalReply(m, why), nil
	}
	if k.incoming == nil || k.incoming.fileID != w {
		if refusal, err := k.checkRoom(m, w.size); refusal != nil || err != nil {
			return refusal, err
		}
	}
	if err := k.beginTransfer(w); err != nil {
		return nil, err
	}
	i := k.incoming
	if i.files != nil {
		return k.storeFilePart(m)
	}
	if k.transfer != nil && p.Offset >= p.Size {
		p.Bytes = nil // these bytes belong to the data files of a root that has not arrived yet
	}
	if uint64(len(p.Bytes)) > uint64(p.Size-min(p.Offset, p.Size)) {
		why := fmt.Sprintf("a part of %d bytes at offset %d is outside a snapshot of %d bytes",
			len(p.Bytes), p.Offset, p.Size)
		return refusalReply(m, why), k.discardIncoming()
	}
	if int64(p.Offset) == i.next && len(p.Bytes) > 0 {
		if err := i.write(p.Bytes); err != nil {
			return nil, err
		}
	}
	if i.next < i.size {
		return []paxos.Message{paxos.PartWritten{From: m.From, Slot: p.Slot, Next: paxos.Number(i.next)}}, nil
	}
	return k.completeTransfer(m)
}

// checkRoom returns a refusal unless the disk has room for size more bytes.
func (k *Keeper) checkRoom(m paxos.WritePart, size int64) ([]paxos.Message, error) {
	if k.opts.Room == nil {
		return nil, nil
	}
	room, err := k.opts.Room()
	if err == nil && size <= room {
		k.stats.refusedBytes.Store(0)
		return nil, nil
	}
	k.stats.refusedBytes.Store(size)
	refusal := paxos.PartWritten{From: m.From, Slot: m.Part.Slot, NoRoom: true,
		Damaged: fmt.Sprintf("it has %d bytes, and this disk has room for %d", size, room)}
	if i := k.incoming; i != nil && i.files != nil {
		refusal.Total = sizeOf(i.files.list)
	}
	return []paxos.Message{refusal}, err
}

func refusalReply(m paxos.WritePart, why string) []paxos.Message {
	return []paxos.Message{paxos.PartWritten{From: m.From, Slot: m.Part.Slot, Damaged: why}}
}

// refusalReason returns the reason to reject snapshot w regardless of its content, or "" if there is none.
func (k *Keeper) refusalReason(w fileID) string {
	last := k.newest()
	switch {
	case w.slot == 0:
		return "it has no snapshot"
	case w.slot <= last:
		return fmt.Sprintf("it is of slot %d, and this learner already has slot %d", w.slot, last)
	case w.size < minFileBytes || w.size > MaxBytes:
		return fmt.Sprintf("a snapshot has %d to %d bytes, not %d", minFileBytes, int64(MaxBytes), uint64(w.size))
	}
	return ""
}

// beginTransfer makes w the current transfer. A new transfer starts at offset 0. A transfer left by an earlier process
// resumes after its last intact chunk.
func (k *Keeper) beginTransfer(w fileID) error {
	if k.incoming != nil && k.incoming.fileID != w {
		if err := k.discardIncoming(); err != nil {
			return err
		}
	}
	if k.incoming == nil {
		k.incoming = &incomingSnapshot{fileID: w, syncEvery: int64(k.opts.Sizes.Sync)}
		file, err := k.opts.FS.Create(k.path(w.incomingName()))
		if err != nil {
			return err
		}
		k.incoming.file = file
		return k.opts.FS.SyncDir(k.opts.Dir)
	}
	if k.incoming.file != nil {
		return nil
	}
	file, err := k.opts.FS.Open(k.path(w.incomingName()))
	if err != nil {
		return err
	}
	k.incoming.file = file
	return k.incoming.resume(k.path(w.incomingName()), k.betweenSteps)
}

// resume finds the intact prefix that an earlier process received, and writes it again unchanged. That process may have
// exited after a failed sync, and the kernel then marks pages clean that never reached the disk. Package
// internal/disk/wal rewrites its last batch for the same reason.
func (i *incomingSnapshot) resume(name string, betweenSteps func() error) error {
	s, err := openChunkReader(i.file, name, sha256.New())
	for err == nil {
		if err = i.rewriteUpTo(s.offset); err == nil {
			err = betweenSteps()
		}
		if err == nil {
			_, err = s.next()
		}
	}
	if errors.Is(err, io.EOF) {
		return i.rewriteUpTo(s.offset)
	}
	if errors.As(err, new(*DamageError)) || errors.As(err, new(*UnknownError)) {
		return nil // the rest is requested again
	}
	return err
}

// rewriteUpTo reads the bytes from i.next up to the offset to, and writes them back, so that the next sync covers them.
func (i *incomingSnapshot) rewriteUpTo(to int64) error {
	b := make([]byte, to-i.next)
	if got, err := i.file.ReadAt(b, i.next); got < len(b) {
		return errors.Join(io.ErrUnexpectedEOF, err)
	}
	return i.write(b)
}

// write writes b at i.next, and syncs the file after every syncEvery bytes.
func (i *incomingSnapshot) write(b []byte) error {
	failpoint.Hit("transfer-before-write")
	if _, err := i.file.WriteAt(b, i.next); err != nil {
		return err
	}
	failpoint.Hit("transfer-after-write")
	i.next += int64(len(b))
	if i.unsynced += int64(len(b)); i.unsynced < i.syncEvery {
		return nil
	}
	i.unsynced = 0
	return i.file.Sync()
}

// discardIncoming abandons the current transfer and removes its file.
func (k *Keeper) discardIncoming() error {
	name := k.incoming.name()
	err := k.Close()
	k.incoming = nil
	if err != nil && !errors.Is(err, fs.ErrClosed) {
		return err
	}
	return k.remove([]string{name})
}

// completeTransfer finishes a transfer. It syncs, verifies and decodes the file, and only then gives it its final name.
// If the file is a root, its data files must be received first.
func (k *Keeper) completeTransfer(m paxos.WritePart) ([]paxos.Message, error) {
	i := k.incoming
	failpoint.Hit("transfer-before-sync")
	if err := i.file.Sync(); err != nil {
		return nil, err
	}
	failpoint.Hit("transfer-after-sync")
	if err := k.verifyIncoming(i); err != nil {
		return nil, err
	}
	if i.files != nil {
		return k.storeFilePart(m)
	}
	state, err := load(i.file, k.path(i.name()), k.opts.Decode)
	if err == nil {
		err = k.keepIncoming(keptFile{fileID: i.fileID, incomparable: isIncomparable(state)}, state)
	}
	if err != nil {
		return nil, err
	}
	k.setSource(state, snapshotName(i.slot))
	return k.finishTransfer(m, state)
}

// keepIncoming gives the incoming file its final name.
func (k *Keeper) keepIncoming(w keptFile, state paxos.State) error {
	if err := errors.Join(k.Close(), k.raiseVersion(state)); err != nil {
		return err
	}
	i := k.incoming
	k.incoming = nil
	failpoint.Hit("transfer-before-rename")
	return k.install(i.name(), w, i.cluster, func() { failpoint.Hit("transfer-before-dir-sync") })
}

// finishTransfer returns the replies to the last part of a transfer.
func (k *Keeper) finishTransfer(m paxos.WritePart, state paxos.State) ([]paxos.Message, error) {
	failpoint.Hit("transfer-after-dir-sync")
	k.stats.received.Add(1)
	k.ballast.stateBytes = storedBytes(state)
	k.stats.noRoom.Store(false)
	return []paxos.Message{k.describeKept(),
		paxos.PartWritten{From: m.From, Slot: m.Part.Slot, State: state}}, k.prune()
}

// verifyIncoming checks that a received file is intact, is the snapshot that its parts announced, and belongs to this
// cluster. It sets i.cluster and i.files.
func (k *Keeper) verifyIncoming(i *incomingSnapshot) error {
	name := k.path(i.name())
	h, w, err := verify(i.file, name, k.betweenSteps)
	if err != nil {
		return err
	}
	if w != i.fileID {
		return &DamageError{File: name, Reason: "it is not the snapshot that its parts announced"}
	}
	if err := checkHeader(name, h, k.opts.Cluster); err != nil {
		return err
	}
	i.cluster = h.Cluster
	i.files, err = k.listFiles(i)
	return err
}

// rejectionReason returns the reason to reject a received snapshot if it is damaged or foreign, and "" otherwise. A
// disk error or an *UnknownError must stop the process instead. An intact snapshot that this release cannot read comes
// from a newer release, and fetching it again and again would hide the problem.
func rejectionReason(err error) string {
	if errors.As(err, new(*DamageError)) || errors.As(err, new(*ForeignError)) {
		return err.Error()
	}
	return ""
}
