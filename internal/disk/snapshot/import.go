package snapshot

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// The Keeper manages a learner's snapshots. For a large state it saves a root: a snapshot file that lists data files
// (packs), and has the rest of the state as its body. A Shelf manages these data files.

// Importer is a Shelf that can import a state that does not fit into memory. Any goroutine may call its methods.
type Importer interface {
	// ImportState decodes a state, and streams its values into data files, which a later save of the state adopts.
	// discard removes these files.
	ImportState(io.Reader, Pause) (_ paxos.State, discard func() error, _ error)
	// SkimState decodes a state without its values. The result must not be saved or served.
	SkimState(io.Reader) (paxos.State, error)
	// Body returns the body of the state's root, or nil if the state is saved as an ordinary snapshot.
	Body(paxos.State) io.WriterTo
	// RemoveStrays removes the files of earlier processes. Call it only if the disk has no root.
	RemoveStrays() error
}

// ImportMode says what Import may do to the disk. With ToSave it writes the values of a large state to data files,
// which the state's first save adopts.
type ImportMode int

// The modes of Import.
const (
	ToCompare ImportMode = iota // write nothing; the state must not be saved or served
	ToSave
	ToSaveFirst // like ToSave, but first remove the files of interrupted imports; only if the disk never had a state
)

// Imported is a state that was read from a backup.
type Imported struct {
	Header
	State paxos.State
	// FileDigest is the backup's digest. SavedDigest is the digest that a keeper reports after it has saved State.
	FileDigest, SavedDigest paxos.Digest
	// Discard removes the state's files. Call it only if neither the keeper nor the learner can use the state.
	Discard func() error
}

// Import reads a backup like Load, but writes the values of a large state to the keeper's directory instead of memory.
// It also returns errors of that disk. Any goroutine may call it, but only one at a time.
func (k *Keeper) Import(from io.Reader, name string, mode ImportMode) (Imported, error) {
	if k.opts.Skims && mode != ToCompare {
		return k.importSkimmed(from, name)
	}
	shelf, ok := k.opts.Shelf.(Importer)
	if !ok {
		return ImportWhole(from, name, k.opts.Decode)
	}
	if mode == ToSaveFirst {
		if err := shelf.RemoveStrays(); err != nil {
			return Imported{}, err
		}
	}
	source, discard := &Stoppable{Reader: from}, func() error { return nil }
	in, err := ImportWhole(source, name, func(r io.Reader) (paxos.State, error) {
		if mode == ToCompare {
			return shelf.SkimState(r)
		}
		state, remove, err := shelf.ImportState(r, k.checkRoomLeft)
		if err == nil {
			discard = remove
		} else if wal.NoSpace(err) || errors.As(err, new(*fs.PathError)) || errors.As(err, new(*DamageError)) {
			source.Stop(err)
		}
		return state, err
	})
	if err != nil {
		return in, errors.Join(cmp.Or(source.Err(), err), discard())
	}
	in.Discard = discard
	if body := shelf.Body(in.State); body != nil {
		sum := newRootSum(in.Header)
		_, _ = body.WriteTo(sum) // a hash never fails
		in.SavedDigest = paxos.Digest(sum.Sum(nil))
	}
	return in, nil
}

// ImportWhole is like Import, but keeps the whole state in memory.
func ImportWhole(from io.Reader, name string, decode func(io.Reader) (paxos.State, error)) (Imported, error) {
	h, state, digest, err := Load(from, name, decode)
	return Imported{h, state, digest, digest, func() error { return nil }}, err
}

// Stoppable is a reader for Load that a decoder can stop when the disk that it writes to fails. Load would otherwise
// read the rest of the file, and report the failure as a fault of the file.
type Stoppable struct {
	io.Reader
	err error
}

// Stop makes all later reads fail with err, unless that is nil.
func (s *Stoppable) Stop(err error) { s.err = cmp.Or(s.err, err) }

// Err returns the first error that was passed to Stop.
func (s *Stoppable) Err() error { return s.err }

func (s *Stoppable) Read(b []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	return s.Reader.Read(b)
}

// RootHeadBytes is how much of a file IsRoot needs.
const RootHeadBytes = headerBytes + chunkHeadBytes + len(RootMark)

// IsRoot reports whether a file that begins with head is a root.
func IsRoot(head []byte) bool {
	return len(head) >= RootHeadBytes && bytes.HasPrefix(head, magic) &&
		bytes.HasSuffix(head[:RootHeadBytes], []byte(RootMark))
}

// InspectRoot verifies a root's own file, and passes its parts to use. It returns the digest that learners compare.
func InspectRoot(from io.Reader, name string, use func(files []File, body io.Reader) error) (paxos.Digest, error) {
	info, err := readRoot(from, name, use)
	if err != nil {
		return paxos.Digest{}, err
	}
	return info.digest, nil
}
