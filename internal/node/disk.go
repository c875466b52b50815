package node

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Disk is an acceptor's Store: the identity file and the journal in one data
// directory.
type Disk struct {
	fs      wal.FS
	dir     string
	opts    wal.Options
	starts  uint64
	whose   wal.Stored // as the identity file has it; zero for a disk that is blank or mute
	journal *wal.Journal
	shown   atomic.Pointer[wal.Journal] // for Stats, from any goroutine
	places  places
	opened  opened // until something else is kept
	oldest  uint64 // segments before it were dropped
	failed  error
	buf     []byte
	turn    uint64
	let     int64 // bytes of proposals that were let in during that turn
}

// Found is what OpenDisk found.
type Found struct {
	Identity paxos.Identity
	Records  []paxos.Record
	// Mute says why the disk must not vote, "" if it may.
	Mute string
	// Damaged says that the reason is damage. A disk that is whole and somebody else's is not damaged.
	Damaged bool
}

// OpenDisk reads the data directory of an acceptor. Damage, or a directory
// that is not what it should be, is no error: the acceptor lives, and does not
// vote (Found.Mute). Errors are those after which the process must end.
func OpenDisk(fsys wal.FS, dir string, node paxos.NodeID, opts wal.Options) (*Disk, Found, error) {
	var records []paxos.Record
	d, found, err := OpenDiskInto(fsys, dir, node, opts, func(*Disk, paxos.Identity) func(paxos.Record) {
		return func(rec paxos.Record) { records = append(records, rec) }
	})
	if found.Mute == "" {
		found.Records = records
	}
	return d, found, err
}

// OpenDiskInto is OpenDisk for a journal that is larger than memory: it finds no
// Records, but gives them one by one. Begin is called when the identity is known,
// and gives who takes them; it is not called if there is no journal. If the disk
// turns out to be mute, nothing that was taken counts.
func OpenDiskInto(fsys wal.FS, dir string, node paxos.NodeID, opts wal.Options, begin func(*Disk, paxos.Identity) (take func(paxos.Record))) (*Disk, Found, error) {
	d := &Disk{fs: fsys, dir: dir, opts: opts}
	stored, found, err := wal.ReadIdentity(fsys, dir)
	if err != nil {
		return d.mute(Found{}, err)
	}
	if !found {
		return d.blank()
	}
	state := Found{Identity: stored.Identity}
	if stored.Node != node {
		// Nothing of another node's disk is touched, its start count neither.
		state.Mute = fmt.Sprintf("the disk belongs to %s, this is %s", stored.Node, node)
		return d, state, nil
	}
	stored.Starts++
	if err := wal.Restart(fsys, dir, stored); err != nil {
		return nil, Found{}, fmt.Errorf("identity in %s: %w", dir, err)
	}
	d.starts = stored.Starts
	if err := d.openJournal(stored.Identity, begin(d, stored.Identity)); err != nil {
		return d.mute(state, err)
	}
	d.whose = stored
	return d, state, nil
}

// blank is a directory without an identity; a journal in it has lost its own.
func (d *Disk) blank() (*Disk, Found, error) {
	exists, err := wal.Exists(d.fs, d.dir)
	if err != nil {
		return d.mute(Found{}, err)
	}
	if exists {
		return d, Found{Mute: fmt.Sprintf("%s holds a journal but no identity: the disk is damaged", d.dir),
			Damaged: true}, nil
	}
	return d, Found{}, nil
}

// mute turns damage into a reason not to vote, and lets other errors pass.
func (d *Disk) mute(state Found, err error) (*Disk, Found, error) {
	if errors.As(err, new(*paxos.NewerError)) {
		return nil, Found{}, err
	}
	var damage *wal.DamageError
	var foreign *wal.ForeignError
	var replay *wal.ReplayError
	if errors.As(err, &damage) || errors.As(err, &foreign) || errors.As(err, &replay) {
		state.Mute, state.Damaged = err.Error(), foreign == nil
		return d, state, nil
	}
	return nil, Found{}, err
}

// openJournal opens the journal of a disk that has an identity. Only a forming
// or waiting disk may lack one: a crash came between the two.
func (d *Disk) openJournal(id paxos.Identity, take func(paxos.Record)) error {
	opts := d.opts
	opts.Create = id.Standing == paxos.Forming || id.Standing == paxos.Waiting
	var at wal.Position
	opts.AtBatch = func(p wal.Position) { at = p }
	j, err := wal.Open(d.fs, d.dir, wal.Binding{Cluster: id.Cluster, Store: id.Store}, opts, func(kind byte, payload []byte) error {
		rec, err := paxos.DecodeRecord(paxos.RecordKind(kind), append([]byte(nil), payload...))
		if err == nil {
			d.places.note(rec, at)
			take(rec)
		}
		return err
	})
	if err == nil {
		d.journal = j
		d.shown.Store(j)
	}
	return err
}

// Keep implements Store. Records are durable in their order: an acceptor is who it
// says before it says anything as such. All records behind the last identity are synced once. When
// one of them is a FloorRecord, segments of which nothing is needed any more are
// removed afterwards.
func (d *Disk) Keep(records []paxos.Record) error {
	if d.failed == nil {
		d.failed = d.keep(records)
	}
	return d.failed
}

func (d *Disk) keep(records []paxos.Record) error {
	d.opened = opened{}
	for len(records) > 0 {
		// What was written before an identity may be what makes it true: a member whose log
		// begins above slot 1 has that floor.
		n := slices.IndexFunc(records, func(rec paxos.Record) bool { return rec.RecordKind() == paxos.IdentityKind })
		if n < 0 {
			return d.keepBatch(records)
		}
		if err := d.keepBatch(records[:n]); err != nil {
			return err
		}
		if err := d.keepIdentity(records[n].(paxos.IdentityRecord).Identity); err != nil {
			return err
		}
		records = records[n+1:]
	}
	return nil
}

// keepBatch writes records to the journal, with one sync.
func (d *Disk) keepBatch(records []paxos.Record) error {
	switch {
	case len(records) == 0:
		return nil
	case d.journal == nil:
		return fmt.Errorf("a record for %s, which has no journal", d.dir)
	}
	var floor paxos.Slot
	for _, rec := range records {
		d.buf = paxos.AppendRecord(d.buf[:0], rec)
		d.journal.Append(byte(rec.RecordKind()), d.buf)
		if f, ok := rec.(paxos.FloorRecord); ok {
			floor = max(floor, f.Floor)
		}
	}
	if floor > 0 {
		failpoint.Hit("truncate-before-sync")
	}
	if err := d.journal.Sync(); err != nil {
		return err
	}
	for _, rec := range records {
		d.places.note(rec, d.journal.Position())
	}
	if floor > 0 {
		return d.drop(floor)
	}
	return nil
}

func (d *Disk) keepIdentity(id paxos.Identity) error {
	d.starts = max(d.starts, 1)
	whose := wal.Stored{Starts: d.starts, Version: d.whose.Version, Identity: id}
	if id.Configuration != nil {
		whose.Version = max(whose.Version, paxos.MembersVersion)
	}
	if err := d.write(whose); err != nil {
		return err
	}
	if d.journal != nil {
		return nil
	}
	return d.openJournal(id, func(paxos.Record) {}) // which is new
}

func (d *Disk) write(whose wal.Stored) error {
	if err := wal.WriteIdentity(d.fs, d.dir, whose); err != nil {
		return fmt.Errorf("identity in %s: %w", d.dir, err)
	}
	d.whose = whose
	return nil
}

// Raise notes that the cluster has this version, so that a release that does not read it leaves the disk alone. It is
// called in the loop, like Keep. A blank disk says so once it is somebody's, and one that is mute is left as it is.
func (d *Disk) Raise(version paxos.Number) error {
	if d.failed != nil || version <= max(d.whose.Version, paxos.FirstVersion) || d.journal == nil {
		return d.failed
	}
	whose := d.whose
	whose.Version = version
	err := d.write(whose)
	if !wal.NoSpace(err) { // then the old identity is as it was
		d.failed = err
	}
	return err
}

// Starts counts the starts of the acceptor with this disk; 0 while it is blank.
func (d *Disk) Starts() uint64 { return d.starts }

// Stats gives the journal's figures; the zero Stats while there is none. Any
// goroutine may ask.
func (d *Disk) Stats() wal.Stats {
	if j := d.shown.Load(); j != nil {
		return j.Stats()
	}
	return wal.Stats{}
}

// Close closes the journal. What was kept is durable already.
func (d *Disk) Close() error {
	if d.journal == nil {
		return nil
	}
	if err := d.journal.Close(); err != nil && !errors.Is(err, fs.ErrClosed) {
		return err
	}
	return nil
}
