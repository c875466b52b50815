package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"paxos/paxos"
)

// A root is a snapshot file that lists data files (see shelf.go). It is sent like a snapshot. Its data files follow in
// order, at offsets that begin at the root's size. The receiver skips the bytes that it already has, so little is lost
// if the source moves on to a newer root. The Keeper, which manages a learner's snapshots, runs both ends.

// incomingFiles is the second phase of a transfer, which begins when a root has arrived.
type incomingFiles struct {
	list     []File
	admitted bool  // the disk has room for the files
	index    int   // the files before this one are verified
	start    int64 // the offset of that file in the transfer
	next     int64 // the offset of its first missing byte in the transfer
	have     int64 // bytes of all files that are on the disk
}

func sizeOf(files []File) (size int64) {
	for _, f := range files {
		size += f.Size
	}
	return size
}

// files returns the data files that f lists, or nil if f is not a root.
func (f keptFile) files() []File {
	if f.root == nil {
		return nil
	}
	return f.root.files
}

// readFiles returns a part of the file that contains offset. Offsets count from the start of the first file.
func (k *Keeper) readFiles(files []File, offset int64) ([]byte, error) {
	for _, f := range files {
		if offset < f.Size {
			b := make([]byte, min(PartBytes, f.Size-offset))
			return b, k.transfer.ReadAt(f, b, offset)
		}
		offset -= f.Size
	}
	return nil, nil
}

// listFiles returns the data files that the incoming file lists, if that is a root. It returns nil for an ordinary
// snapshot. The incoming file must be complete and verified.
func (k *Keeper) listFiles(i *incomingSnapshot) (*incomingFiles, error) {
	if k.transfer == nil {
		return nil, nil
	}
	name, mark := k.path(i.name()), make([]byte, len(RootMark))
	s, err := openChunkReader(i.file, name, nil)
	if err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(s, mark); err != nil || string(mark) != RootMark {
		return nil, nil // Decode will report any error
	}
	info, err := readRoot(io.NewSectionReader(i.file, 0, i.size), name, func([]File, io.Reader) error { return nil })
	if err != nil {
		return nil, err
	}
	return &incomingFiles{list: info.files, start: i.size}, nil
}

// storeFilePart stores a part if it is the next one, and asks for the first byte that is still missing. The first call
// stores nothing, and only admits the transfer. When no byte is missing, storeFilePart completes the transfer.
func (k *Keeper) storeFilePart(m paxos.WritePart) ([]paxos.Message, error) {
	files, b := k.incoming.files, m.Part.Bytes
	if !files.admitted {
		if refusal, err := k.admit(m); refusal != nil || err != nil {
			return refusal, err
		}
	} else if int64(m.Part.Offset) == files.next {
		if err := k.transfer.WriteAt(files.list[files.index], b, files.next-files.start); err != nil {
			return nil, err
		}
		files.have += int64(len(b))
	}
	for ; files.index < len(files.list); files.index++ {
		f := files.list[files.index]
		have, err := k.transfer.Resume(f, k.yieldAfter)
		if rejectionReason(err) != "" && k.retriedFile != f.Name {
			// Request the file once more. A local power failure may have damaged it, and another source would have to
			// send all files.
			k.retriedFile, files.have = f.Name, max(0, files.have-f.Size)
		} else if err != nil {
			return nil, err
		}
		if files.next = files.start + have; have < f.Size {
			return []paxos.Message{paxos.PartWritten{From: m.From, Slot: m.Part.Slot, Next: paxos.Number(files.next),
				Have: files.have, Total: sizeOf(files.list)}}, nil
		}
		files.start += f.Size
	}
	return k.completeRoot(m)
}

// admit prepares the disk for the files of the incoming root, or returns a refusal.
func (k *Keeper) admit(m paxos.WritePart) ([]paxos.Message, error) {
	files := k.incoming.files
	inventory, err := k.transfer.Inventory(files.list, m.Configuration)
	if err != nil {
		return nil, err
	}
	// After a restart the learner has forgotten which source it was using. So refuse, once, each source whose files
	// mostly differ from the files on disk. The learner then tries the other sources, and finds the original one.
	if k.refusedSources != nil && !k.refusedSources[m.From] && inventory.Unrelated > inventory.Present {
		k.refusedSources[m.From] = true
		return refusalReply(m, fmt.Sprintf("%d bytes of another learner's files are here", inventory.Unrelated)), nil
	}
	k.refusedSources = nil
	if err := cmp.Or(k.removeUnusedFiles(), k.transfer.Expect(files.list)); err != nil {
		return nil, err
	}
	if refusal, err := k.checkRoom(m, inventory.Needed+roomToLeave(inventory.Needed)); refusal != nil || err != nil {
		return refusal, err
	}
	files.admitted, files.have = true, inventory.Present
	return nil, nil
}

// completeRoot ends a transfer whose files are all verified.
func (k *Keeper) completeRoot(m paxos.WritePart) ([]paxos.Message, error) {
	i := k.incoming
	load := func(files []File, body io.Reader) (Root, error) { return k.transfer.Load(files, body, k.yieldAfter) }
	info, root, err := loadRoot(io.NewSectionReader(i.file, 0, i.size), k.path(i.name()), i.slot, load)
	if err != nil {
		return nil, err
	}
	if err := k.keepIncoming(keptFile{fileID: i.fileID, root: info}, root.State()); err != nil {
		if k.incoming != nil { // otherwise the root may already have its final name
			err = errors.Join(err, root.Abort())
		}
		return nil, err
	}
	root.Commit()
	return k.finishTransfer(m, root.State())
}

// dropTransferFiles removes the files of an unfinished transfer, unless the transfer is of a later slot.
func (k *Keeper) dropTransferFiles(slot paxos.Slot) error {
	i := k.incoming
	if k.transfer == nil || i != nil && i.slot > slot {
		return nil
	}
	if i != nil && i.files != nil {
		if err := k.discardIncoming(); err != nil {
			return err
		}
	}
	return k.transfer.Expect(nil)
}
