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

// Disk is an acceptor's Store. It consists of the identity file and the journal in one data directory. The identity
// says to which node and cluster the disk belongs. A disk without one is blank, and a disk that must not vote is mute.
type Disk struct {
	fs            wal.FS
	dir           string
	opts          wal.Options
	starts        uint64
	identity      wal.StoredIdentity // the content of the identity file; zero if the disk is blank or mute
	journal       *wal.Journal
	sharedJournal atomic.Pointer[wal.Journal] // the journal, for Stats, which any goroutine may call
	positions     slotPositions
	cache         cachedBatch // a cache for Value; Keep clears it
	oldest        uint64      // the segments before this one have been dropped
	// failed is the first fatal error of a write. All later writes return it.
	failed error
	buf    []byte
	// turn is the loop's turn in which Admit last counted proposals (see space.go).
	turn          uint64
	admittedBytes int64 // bytes of proposals that Admit has admitted in this turn
}

// Found describes the data directory as OpenDisk read it.
type Found struct {
	Identity paxos.Identity
	Records  []paxos.Record
	// Mute is the reason why the disk must not vote, or "" if it may vote.
	Mute string
	// Damaged is true if the reason is damage. An intact disk with another owner is mute but not damaged.
	Damaged bool
}

// OpenDisk reads the data directory of an acceptor. A damaged or foreign directory is not an error: the acceptor runs
// but does not vote (see Found.Mute). If OpenDisk returns an error, the process must exit.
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

// OpenDiskInto is like OpenDisk for a journal that may not fit in memory. Instead of filling Found.Records, it passes
// each record to the function that begin returns. It calls begin only if the directory holds this node's identity. If
// the disk turns out to be mute, the caller must discard all the records.
func OpenDiskInto(fsys wal.FS, dir string, node paxos.NodeID, opts wal.Options, begin func(*Disk, paxos.Identity) (take func(paxos.Record))) (*Disk, Found, error) {
	d := &Disk{fs: fsys, dir: dir, opts: opts}
	stored, found, err := wal.ReadIdentity(fsys, dir)
	if err != nil {
		return d.muteOnDamage(Found{}, err)
	}
	if !found {
		return d.openBlank()
	}
	state := Found{Identity: stored.Identity}
	if stored.Node != node {
		// Leave another node's disk untouched, including its start count.
		state.Mute = fmt.Sprintf("the disk belongs to %s, this is %s", stored.Node, node)
		return d, state, nil
	}
	stored.Starts++
	if err := wal.WriteIdentityAtStart(fsys, dir, stored); err != nil {
		return nil, Found{}, fmt.Errorf("identity in %s: %w", dir, err)
	}
	d.starts = stored.Starts
	if err := d.openJournal(stored.Identity, begin(d, stored.Identity)); err != nil {
		return d.muteOnDamage(state, err)
	}
	d.identity = stored
	return d, state, nil
}

// openBlank handles a directory without an identity. If the directory holds a journal, the identity file was lost.
func (d *Disk) openBlank() (*Disk, Found, error) {
	exists, err := wal.Exists(d.fs, d.dir)
	if err != nil {
		return d.muteOnDamage(Found{}, err)
	}
	if exists {
		return d, Found{Mute: fmt.Sprintf("%s holds a journal but no identity: the disk is damaged", d.dir),
			Damaged: true}, nil
	}
	return d, Found{}, nil
}

// muteOnDamage turns damage or a foreign journal into a reason not to vote. It returns other errors unchanged.
func (d *Disk) muteOnDamage(state Found, err error) (*Disk, Found, error) {
	if errors.As(err, new(*paxos.NewerError)) {
		return nil, Found{}, err
	}
	var foreign *wal.ForeignError
	if errors.As(err, new(*wal.DamageError)) || errors.As(err, &foreign) || errors.As(err, new(*wal.ReplayError)) {
		state.Mute, state.Damaged = err.Error(), foreign == nil
		return d, state, nil
	}
	return nil, Found{}, err
}

// openJournal opens the journal of a disk that has an identity. Only a forming or waiting disk may lack a journal,
// because it may have crashed between writing the identity and creating the journal.
func (d *Disk) openJournal(id paxos.Identity, take func(paxos.Record)) error {
	opts := d.opts
	opts.Create = id.Standing == paxos.Forming || id.Standing == paxos.Waiting
	var at wal.Position
	opts.AtBatch = func(p wal.Position) { at = p }
	j, err := wal.Open(d.fs, d.dir, wal.Binding{Cluster: id.Cluster, Store: id.Store}, opts, func(kind byte, payload []byte) error {
		rec, err := paxos.DecodeRecord(paxos.RecordKind(kind), append([]byte(nil), payload...))
		if err == nil {
			d.positions.update(rec, at)
			take(rec)
		}
		return err
	})
	if err == nil {
		d.journal = j
		d.sharedJournal.Store(j)
	}
	return err
}

// Keep implements Store. Records become durable in order, so an identity is on disk before any promise or vote made
// under it. The records after the last identity share one sync. After syncing a FloorRecord, Keep removes the segments
// that are no longer needed.
func (d *Disk) Keep(records []paxos.Record) error {
	if d.failed == nil {
		d.failed = d.keep(records)
	}
	return d.failed
}

func (d *Disk) keep(records []paxos.Record) error {
	d.cache = cachedBatch{}
	for len(records) > 0 {
		// Sync the records before an identity first, because the identity may depend on them: a member whose log begins
		// above slot 1 needs its floor.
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
	// Raise the disk's version before storing records that need it. A leader may learn of a new cluster version before
	// this node does, and use it on a stream that is already open.
	if err := d.Raise(versionOf(records)); err != nil && !wal.NoSpace(err) {
		return err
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
		d.positions.update(rec, d.journal.Position())
	}
	if floor > 0 {
		return d.drop(floor)
	}
	return nil
}

// versionOf returns the cluster version that a release needs to read the records, or 0 if they raise no requirement.
func versionOf(records []paxos.Record) (version paxos.Number) {
	for _, rec := range records {
		if rec.RecordKind() == paxos.HistoryKind {
			version = paxos.HistoryVersion
		}
		accepted, _ := rec.(paxos.AcceptedRecord)
		for _, p := range accepted.Proposals {
			if p.Value.Checksums {
				return paxos.ChecksumsVersion
			} else if p.Value.Author != 0 {
				version = paxos.HistoryVersion
			}
		}
	}
	return version
}

// keepIdentity writes a new identity, and creates the journal if the disk has none yet. An identity with a
// configuration can be read only from paxos.MembersVersion on, so it raises the stored version.
func (d *Disk) keepIdentity(id paxos.Identity) error {
	d.starts = max(d.starts, 1)
	stored := wal.StoredIdentity{Starts: d.starts, Version: d.identity.Version, Identity: id}
	if id.Configuration != nil {
		stored.Version = max(stored.Version, paxos.MembersVersion)
	}
	if err := d.write(stored); err != nil {
		return err
	}
	if d.journal != nil {
		return nil
	}
	return d.openJournal(id, func(paxos.Record) {}) // a new journal has no records to replay
}

func (d *Disk) write(stored wal.StoredIdentity) error {
	if err := wal.WriteIdentity(d.fs, d.dir, stored); err != nil {
		return fmt.Errorf("identity in %s: %w", d.dir, err)
	}
	d.identity = stored
	return nil
}

// Raise records the cluster's version durably, so that a release that cannot read this version leaves the disk alone.
// Like Keep, it runs in the loop's goroutine. It does nothing while the disk is blank or mute, so call it again once a
// blank disk has an identity.
func (d *Disk) Raise(version paxos.Number) error {
	if d.failed != nil || version <= max(d.identity.Version, paxos.FirstVersion) || d.journal == nil {
		return d.failed
	}
	stored := d.identity
	stored.Version = version
	err := d.write(stored)
	if !wal.NoSpace(err) { // a full disk leaves the old identity intact, so it is not fatal
		d.failed = err
	}
	return err
}

// Version returns the cluster's version as the disk has recorded it, or 0.
func (d *Disk) Version() paxos.Number { return d.identity.Version }

// Starts returns how often the acceptor has started with this disk, or 0 while the disk is blank.
func (d *Disk) Starts() uint64 { return d.starts }

// Stats returns the journal's statistics, or zero if there is no journal. Any goroutine may call it.
func (d *Disk) Stats() wal.Stats {
	if j := d.sharedJournal.Load(); j != nil {
		return j.Stats()
	}
	return wal.Stats{}
}

// Close closes the journal. All records that Keep has stored are already durable.
func (d *Disk) Close() error {
	if d.journal == nil {
		return nil
	}
	if err := d.journal.Close(); err != nil && !errors.Is(err, fs.ErrClosed) {
		return err
	}
	return nil
}
