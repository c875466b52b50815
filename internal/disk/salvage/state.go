package salvage

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"strconv"

	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// savedState is a Source that is a file with a saved state: a backup, a snapshot, or a root. A root is a snapshot that
// has only the keys, and whose values are in packs. A value that a loaded state lacks is a hole, and any source may
// offer its values to fill holes.
type savedState struct {
	Source
	files  *Files
	file   *file
	digest paxos.Digest    // only for a root: the digest that learners compare
	packs  []snapshot.File // only for a root
}

// readState describes a file as a source. It reads all of a root, but only the ends of any other file.
func (fileSet *Files) readState(f *file) *Source {
	s := &savedState{files: fileSet, file: f}
	s.Holding = Holding{Name: f.Name(), Optional: f.isAside, Saved: f.modified}
	s.Load, s.Offer = s.loadSnapshot, s.offerSnapshotValues
	header, _, err := snapshot.ReadEnds(f, f.size, f.Name())
	slot, _ := strconv.ParseUint(f.stem, 16, 64) // the name has the slot, even if the file is damaged
	s.Cluster, s.Base = header.Cluster, max(header.Slot, paxos.Slot(slot))
	head := make([]byte, snapshot.RootHeadBytes)
	if _, _ = f.ReadAt(head, 0); err == nil && snapshot.IsRoot(head) {
		err = s.inspectRoot()
	} else if err == nil {
		s.inspectSnapshot()
	}
	if err != nil {
		s.Damage = err.Error()
	}
	return &s.Source
}

// inspectRoot reads a root's digest, its list of packs and the header of its state, and adds the root to Files.roots.
func (s *savedState) inspectRoot() (err error) {
	s.Load, s.Offer = s.loadRoot, s.offerPacks
	var files []snapshot.File
	s.digest, err = snapshot.InspectRoot(s.file.reader(), s.Name, func(list []snapshot.File, body io.Reader) error {
		files = list
		if err := binary.Read(body, binary.LittleEndian, new(uint64)); err != nil { // the sum of the packs
			return err
		}
		return s.readHeader(body)
	})
	if err == nil {
		s.packs, s.files.roots = files, append(s.files.roots, s)
	}
	return err
}

var errStopEarly = errors.New("the rest is not needed")

// inspectSnapshot reads the header of a state that contains its values. It ignores errors, because Load reports them
// better.
func (s *savedState) inspectSnapshot() {
	from := &snapshot.Stoppable{Reader: s.file.reader()}
	_, _, _, _ = snapshot.Load(from, s.Name, func(r io.Reader) (paxos.State, error) {
		defer from.Stop(errStopEarly)
		return nil, errors.Join(s.readHeader(r), errStopEarly)
	})
}

// readHeader describes the source from the header of its state. The state of a custom state machine has no values to
// offer.
func (s *savedState) readHeader(r io.Reader) error {
	in := bufio.NewReader(r)
	if mark, _ := in.Peek(len(custom.Mark)); string(mark) == custom.Mark || string(mark) == custom.PartialMark {
		s.files.HasOwnState, s.Offer = true, nil
		h, _, err := custom.ReadHeader(in)
		if err == nil {
			s.SetFromHeader(h.Applied, h.Members, h.Eras)
		}
		return err
	}
	view, err := kv.ReadHeader(in)
	if err == nil {
		s.setFromView(view)
	}
	return err
}

func (s *savedState) loadSnapshot(ctx context.Context) (*Base, error) {
	base, err := s.files.Load(ctx, s.Name, s.file)
	pathErr, _ := errors.AsType[*fs.PathError](err)
	if errors.As(err, new(*snapshot.DamageError)) || pathErr != nil && pathErr.Path == s.file.Name() {
		err = DamageError{err}
	}
	return base, err
}

// offerSnapshotValues fills holes from the file's values, up to the first damage.
func (s *savedState) offerSnapshotValues(ctx context.Context, holes *Holes) error {
	from := &snapshot.Stoppable{Reader: s.file.reader()}
	_, _, _, _ = snapshot.Load(from, s.Name, func(r io.Reader) (paxos.State, error) {
		return kv.ReadSpilling(r, func(c *kv.Change) (*kv.Location, error) {
			at, err := holes.SpillIntoHoles(c)
			from.Stop(errors.Join(err, ctx.Err()))
			return at, from.Err()
		})
	})
	return from.Err()
}

// loadRoot returns a state with the root's keys, in which all values are holes. The packs of all roots fill these
// later. The keys are read from the packs of every root with the same digest, so another learner's pack can replace a
// damaged one.
func (s *savedState) loadRoot(context.Context) (*Base, error) {
	var files []snapshot.File
	for _, other := range s.files.roots {
		if other.digest == s.digest {
			files = append(files, other.packs...)
		}
	}
	base := &Base{Digest: s.digest}
	_, err := snapshot.InspectRoot(s.file.reader(), s.Name, func(_ []snapshot.File, body io.Reader) error {
		view, err := s.files.packs.Keys(files, body)
		if err == nil {
			base.State, base.Bytes = view, int64(view.Sizes().StoredBytes)
		}
		return err
	})
	if err != nil {
		return nil, DamageError{err}
	}
	return base, nil
}

// offerPacks fills holes from the intact values in the root's packs.
func (s *savedState) offerPacks(ctx context.Context, holes *Holes) error {
	for _, f := range s.packs {
		for head, at := range s.files.packs.Values(f, holes.lacks) {
			holes.fill(head, at)
			s.files.Checked(int(head.Size))
		}
		if holes.AreFilled() || ctx.Err() != nil {
			break
		}
	}
	return nil
}
