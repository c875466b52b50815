package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os"

	"paxos/internal/base/exit"
	"paxos/internal/disk/scratch"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// A backup holds either the state of the store, or a custom state: that of a program's own state machine (package
// replica).

// errPartial refuses the snapshot of a learner whose program keeps the state in its own files.
var errPartial = exit.Errorf(exit.Usage,
	"open that replica with its directory and its machine's files, and run paxosctl backup --stale, which needs no "+
		"quorum; if it has diverged, name its learner/broken.backup",
	"this is not a whole state: a DiskMachine keeps its data in its own files, not in the learner's snapshots")

// readState reads a state of either kind. For the store, spill may move each value out of memory. Of a custom state it
// keeps no data, which is read again when it is needed: see loadFile.
func readState(r io.Reader, spill kv.Spill) (paxos.State, error) {
	in := bufio.NewReader(r)
	switch mark, _ := in.Peek(len(custom.Mark)); string(mark) {
	case custom.Mark:
		return custom.Skim(in)
	case custom.PartialMark:
		return nil, errPartial
	}
	return kv.ReadSpilling(in, spill)
}

// holdsCustomState reports whether a backup seems to hold a custom state: custom.Mark follows the header of the file
// and that of its first chunk.
func holdsCustomState(backup *bufio.Reader) bool {
	head, _ := backup.Peek(snapshot.RootHeadBytes - len(snapshot.RootMark) + len(custom.Mark))
	return bytes.HasSuffix(head, []byte(custom.Mark))
}

// loadCustomState loads the backup of a custom state. A source that cannot be read twice is copied to a temporary file.
func (l *loader) loadCustomState(ctx context.Context, name string, from source, stream io.Reader) (*loadedBackup,
	error) {
	file, isFile := from.Closer.(*os.File)
	if !isFile || from.modified == nil || from.isEncrypted {
		var err error
		if file, err = scratch.Create(0); err == nil {
			l.files = append(l.files, file)
			_, err = io.Copy(io.MultiWriter(file, l.NewMeter("copied")), contextReader{ctx, stream})
		}
		if err != nil {
			return nil, copyError(name, err)
		}
	}
	return l.loadFile(ctx, name, file)
}

// loadFile loads a backup. A custom state is not kept in memory, but read from the file again whenever it is written.
func (l *loader) loadFile(ctx context.Context, name string, file io.ReaderAt) (*loadedBackup, error) {
	b, err := l.loadStream(ctx, name, io.NewSectionReader(file, 0, math.MaxInt64))
	if err != nil {
		return nil, err
	}
	if customState, ok := b.state.(*custom.State); ok {
		customState.SetSource(func(read func(io.Reader) error) error { return b.readAgain(file, read) })
	}
	return b, nil
}

// readAgain passes the state's bytes to read. It fails if they are not the ones that were loaded.
func (b *loadedBackup) readAgain(file io.ReaderAt, read func(io.Reader) error) error {
	from := &snapshot.Stoppable{Reader: io.NewSectionReader(file, 0, math.MaxInt64)}
	_, _, digest, err := snapshot.Load(from, b.name, func(r io.Reader) (paxos.State, error) {
		from.Stop(read(r))
		return b.state, nil
	})
	if err = cmp.Or(from.Err(), err); err == nil && digest != b.digest {
		return fmt.Errorf("%s has changed since it was checked", sourceName(b.name))
	}
	return err
}

// firstState is the state with which a restored cluster begins.
type firstState interface {
	paxos.State
	Time() paxos.LogTime
}

// newFirstState converts the state of a backup into the state with which the planned cluster begins.
func newFirstState(b *loadedBackup, plan restorePlan) firstState {
	now := plan.Cluster.RestoredAt()
	if customState, ok := b.state.(*custom.State); ok {
		return customState.Successor(now)
	}
	view := b.state.(*kv.View).WithAncestors(b.header.Cluster)
	if plan.Revisions != shortRevisions {
		return view.LongSuccessor(now)
	}
	return view.Successor(now)
}

// stateContents is what a state of either kind holds.
type stateContents struct {
	kv.Contents
	commands *paxos.Number // applied by a custom state machine; nil for the store
}

// stateCounter is kv.Counter for a state of either kind.
type stateCounter struct {
	store    kv.Counter
	storeErr error
	head     []byte // the first headBytes
}

// headBytes is more than the header of a custom.State has.
const headBytes = 64 << 10

// Write implements io.Writer. It never fails, because the kind of state is not known until its magic prefix (such as
// custom.Mark) has arrived completely.
func (c *stateCounter) Write(b []byte) (int, error) {
	c.head = append(c.head, b[:min(len(b), headBytes-len(c.head))]...)
	if c.storeErr == nil {
		_, c.storeErr = c.store.Write(b)
	}
	return len(b), nil
}

// Contents returns what was counted, after the whole state was written.
func (c *stateCounter) Contents() (stateContents, error) {
	if bytes.HasPrefix(c.head, []byte(custom.Mark)) {
		h, commands, err := custom.ReadHeader(bytes.NewReader(c.head))
		return stateContents{kv.Contents{Slot: h.Applied - 1, Sessions: h.Sessions, IdempotencyKeys: h.Keys},
			new(paxos.Number(commands))}, err
	}
	if bytes.HasPrefix(c.head, []byte(custom.PartialMark)) {
		return stateContents{}, errPartial
	}
	if c.storeErr != nil {
		return stateContents{}, c.storeErr
	}
	contents, err := c.store.Contents()
	return stateContents{Contents: contents}, err
}
