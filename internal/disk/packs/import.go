package packs

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

// These methods let the Shelf, which manages a learner's packs, import a backup. A root is the snapshot file that lists
// the packs. Its body is the rest of the state, with a checksum of all key versions (changes).

var _ snapshot.Importer = (*Shelf)(nil)

// ImportState implements snapshot.Importer.
func (s *Shelf) ImportState(r io.Reader, pause snapshot.Pause) (paxos.State, func() error, error) {
	return s.Import(r, pause)
}

// SkimState implements snapshot.Importer. It reads a state, and drops the values.
func (s *Shelf) SkimState(r io.Reader) (paxos.State, error) { return kv.ReadSpilling(r, Drop) }

// Body implements snapshot.Importer.
func (s *Shelf) Body(state paxos.State) io.WriterTo {
	view, ok := state.(*kv.View)
	if !ok || !view.OnDisk() {
		return nil
	}
	return &root{plan: &plan{sum: stateChecksum(view)}, view: view}
}

// stateChecksum returns the checksum that a root stores for a state: the sum of the checksums of all its changes.
func stateChecksum(view *kv.View) (sum uint64) {
	trail := view.Trail()
	for c := range view.Changes() {
		sum += changeChecksum(c, trail.Has(c))
	}
	return sum
}

// RemoveStrays implements snapshot.Importer. It removes the packs that earlier processes have written.
func (s *Shelf) RemoveStrays() error {
	names, err := s.opts.FS.ReadDir(s.opts.Dir)
	own, suffixes := fmt.Sprintf("%016x-", s.opts.ID), []string{snapshot.FileSuffix, snapshot.TwinSuffix, tempSuffix}
	for _, name := range names {
		if err == nil && !strings.HasPrefix(name, own) && slices.Contains(suffixes, name[len(stemOf(name)):]) {
			err = s.remove(name)
		}
	}
	return err
}
