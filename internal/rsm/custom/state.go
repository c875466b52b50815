package custom

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// The encoding of a State begins with a mark, whose last byte is the number of the format. A partial state ends after
// the table, because a DiskMachine stores the user's data itself.
//
//	| mark | header (a record) | the table of package rsm | the user's snapshot, up to the end |
//	header: | version | applied | time | 2 horizons | fresh bytes | commands | sessions | notes | keys |
//	        | hash of the results (32 bytes) | from version 5 on: life of keys, tenures, eras | members |
//	tenures: in version 5 | term | holder | until |, and later | count | count × (term | holder | until | task) |
//
// The table detects duplicate commands. In the header:
//
//   - sessions, notes (stored outcomes) and keys (idempotency keys) count the table's records;
//   - horizons are the slots below which the table has forgotten keys: those of users, and those that clients draw;
//   - fresh bytes is the amount of applied log, which decides when a snapshot is due;
//   - a tenure is a program's lease on a named task, and its term is the lease's fencing token, not a ballot;
//   - an era is a run of slots that one leader first proposed.
const (
	Mark        = "sm\x01"
	PartialMark = "sp\x01"
)

// State is an immutable view of the replicated state of a user's state machine. It implements paxos.State and
// snapshot.Skimmed.
type State struct {
	rsm.State
	ownState
	data io.WriterTo // the user's snapshot; nil in a partial state
}

// ownState holds this package's part of the replicated state.
type ownState struct {
	commands uint64        // how many commands the user's machine has applied
	results  paxos.Digest  // a chain of hashes over the results of all those commands
	keyLife  paxos.LogTime // how long idempotency keys are remembered
	tenures  tenures       // who leads each task
}

// Successor returns the first state of a new cluster that continues from s (see rsm.State.BeginNewCluster). Its terms
// exceed any that the old cluster may have issued after s, because programs use terms as fencing tokens outside the
// cluster.
func (s *State) Successor(now uint64) *State {
	next := *s
	// The previous release may have begun this restore.
	if next.BeginNewCluster(now); s.Version() >= paxos.TasksVersion {
		next.tenures = tenures{{Term: rsm.SkipTo(s.tenures.lastTerm(), now)}}
	}
	return &next
}

// Imported returns a state that has nothing but a user's snapshot, which counts as its first command.
func Imported(snapshot io.WriterTo) *State {
	return &State{State: rsm.NewState(), ownState: ownState{commands: 1}, data: snapshot}
}

// WriteTo implements paxos.State.
func (s *State) WriteTo(w io.Writer) (int64, error) {
	mark := Mark
	switch data := s.data.(type) {
	case nil:
		mark = PartialMark
	case failedData:
		return 0, data.err
	case *view:
		if !data.claim() {
			return 0, fmt.Errorf("%w: its view was released", paxos.ErrNoView)
		}
		defer data.finish()
	}
	out, h := rsm.NewRecordWriter(w, mark), s.Header()
	b := out.Buffer()
	for _, n := range []uint64{uint64(h.Version), uint64(h.Applied), uint64(h.Time), uint64(h.Horizons[0]),
		uint64(h.Horizons[1]), h.FreshBytes, s.commands, uint64(h.Sessions), uint64(h.Notes), uint64(h.Keys)} {
		b = codec.PutUint(b, n)
	}
	if b = append(b, s.results[:]...); h.Version >= paxos.LeadVersion {
		b = s.tenures.append(codec.PutUint(b, s.keyLife), h.Version)
	}
	out.Write(h.AppendLists(b))
	s.WriteTable(out)
	written, err := out.Flush()
	if err != nil || s.data == nil {
		return written, err
	}
	n, err := s.data.WriteTo(w)
	return written + n, err
}

// Release implements paxos.Release. It frees the view that the user's Freeze has returned, if the state has one.
func (s *State) Release() {
	if v, ok := s.data.(*view); ok {
		v.release()
	}
}

// Skim is the inverse of State.WriteTo. It consumes all of r, but does not keep the user's snapshot: call SetSource
// before the state is written or restored.
func Skim(r io.Reader) (*State, error) {
	in := rsm.NewRecordReader(r)
	s, h, err := readStart(in)
	if err == nil {
		err = s.ReadTable(in, &h)
	}
	if err != nil {
		return nil, err
	}
	if s.data == nil {
		return s, in.End()
	}
	_, err = io.Copy(io.Discard, in.Rest())
	return s, err
}

// SetSource sets the source from which the bytes that Skim has read can be read again. source must call read once, with
// all of those bytes.
func (s *State) SetSource(source func(read func(io.Reader) error) error) {
	if s.data != nil {
		s.data = storedData(source)
	}
}

// storedData stands for a user's snapshot that Skim has skipped. It calls read with all bytes of the encoded state,
// from the mark on.
type storedData func(read func(io.Reader) error) error

func noSource(func(io.Reader) error) error { return errors.New("the state was only skimmed") }

// open calls read with the user's snapshot.
func (d storedData) open(read func(io.Reader) error) error {
	return d(func(r io.Reader) error {
		in := rsm.NewRecordReader(r)
		_, h, err := readStart(in)
		if err = cmp.Or(err, in.Each(h.Sessions+h.Notes+h.Keys, func(r *codec.Reader) { r.Rest() })); err != nil {
			return err
		}
		return read(in.Rest())
	})
}

func (d storedData) WriteTo(w io.Writer) (n int64, err error) {
	err = d.open(func(r io.Reader) (err error) {
		n, err = io.Copy(w, r)
		return err
	})
	return n, err
}

// ReadHeader reads only the beginning of a state. It also returns how many commands the user's machine has applied.
func ReadHeader(r io.Reader) (h rsm.Header, commands uint64, err error) {
	s, h, err := readStart(rsm.NewRecordReader(r))
	return h, s.commands, err
}

// readStart reads the mark and the header of an encoded state, and stops before the table.
func readStart(in *rsm.RecordReader) (s *State, h rsm.Header, err error) {
	s, mark := &State{State: rsm.NewState()}, make([]byte, len(Mark))
	if err = in.ReadFull(mark); string(mark) == Mark {
		s.data = storedData(noSource)
	} else if err == nil && string(mark) != PartialMark {
		err = fmt.Errorf("%w: it begins with %q, not %q (the key-value store's begins with \"kv\")", rsm.ErrFormat,
			mark, Mark)
	}
	if err == nil {
		err = in.Each(1, func(r *codec.Reader) { s.readHeader(r, &h) })
	}
	if h.Version > paxos.Reads { // the newest version that this release can read
		err = &paxos.NewerError{What: "the state", Version: h.Version}
	}
	return s, h, err
}

func (s *State) readHeader(r *codec.Reader, h *rsm.Header) {
	h.Version, h.Applied = paxos.Number(r.Uint("version")), paxos.Slot(r.Uint("applied"))
	h.Time = paxos.LogTime(r.Uint("time"))
	h.Horizons = [...]paxos.Slot{paxos.Slot(r.Uint("horizon")), paxos.Slot(r.Uint("horizon of drawn keys"))}
	h.FreshBytes, s.commands = r.Uint("bytes since the last snapshot"), r.Uint("commands")
	h.Sessions, h.Notes, h.Keys = r.Int("sessions"), r.Int("notes"), r.Int("keys")
	r.Fixed(s.results[:], "hash of the results")
	if h.Version >= paxos.LeadVersion {
		s.keyLife, s.tenures = paxos.LogTime(r.Uint("life of keys")), readTenures(r, h.Version)
	}
	h.ReadLists(r)
	s.SetHeader(h, r)
}
