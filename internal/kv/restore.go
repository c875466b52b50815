package kv

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// This file reads the encoded state that snapshot.go writes. Most of its records are changes: puts and deletions of
// keys, ordered by key and revision. A swept change is older than the compacted revision, and is kept only because
// reads still need its value. A hole is a change whose value was lost, so that only its size and hash are known.

// readMagic checks the first bytes of an encoded state, and returns the number of its format.
func readMagic(mark []byte) (byte, error) {
	format, ok := bytes.CutPrefix(mark, []byte(snapshotMagic))
	switch {
	case ok && format[0] > onDiskFormat:
		return 0, &paxos.NewerError{What: fmt.Sprintf("a state of form %d", format[0])}
	case !ok || format[0] < firstFormat:
		return 0, fmt.Errorf("%w: not a state: it begins with %q", ErrFormat, mark)
	}
	return format[0], nil
}

// Read is the inverse of WriteTo, and consumes all of r. It is strict: WriteTo reproduces any accepted input byte for
// byte. The error comes from r, or wraps ErrFormat.
func Read(r io.Reader) (*View, error) { return ReadMoving(r, func(*Change) error { return nil }) }

// read reads an encoded state. It leaves the records of the changes to readChanges, because each caller stores the
// values differently.
func read(r io.Reader, readChanges func(*loader, *rsm.RecordReader) error) (*View, error) {
	in := rsm.NewRecordReader(r)
	v, _, err := beginLoading(in)
	for _, read := range []func() error{
		func() error { return in.Each(v.leaseRecords, v.readLease) },
		func() error { return readChanges(v, in) },
		v.endOfHistory,
		func() error { return v.readEnd(in) },
	} {
		if err == nil {
			err = read()
		}
	}
	if err != nil {
		return nil, err
	}
	return v.View, nil
}

// beginLoading reads the magic bytes and the header. The header's bytes are valid until the next record is read.
func beginLoading(in *rsm.RecordReader) (_ *loader, header []byte, _ error) {
	magic := make([]byte, magicBytes)
	if err := in.ReadFull(magic); err != nil {
		return nil, nil, err
	}
	format, err := readMagic(magic)
	if err != nil {
		return nil, nil, err
	}
	r, err := in.Next()
	if err != nil {
		return nil, nil, err
	}
	v, start := &loader{View: new(newView())}, *r
	return v, start.Rest(), cmp.Or(v.readHeader(r, format), r.End(ErrFormat))
}

// readEnd reads all that follows the changes.
func (v *loader) readEnd(in *rsm.RecordReader) error {
	if err := v.log.ReadTable(in, &v.header); err != nil {
		return err
	}
	for _, s := range v.lastSections() {
		if err := in.Each(s.records, s.read); err != nil {
			return err
		}
	}
	v.recountQuotas()
	return in.End()
}

// section is a run of records of one kind.
type section struct {
	records int
	read    func(*codec.Reader)
}

// lastSections returns the sections that follow the records of package rsm, in their order.
func (v *loader) lastSections() []section {
	return []section{
		{v.roleRecords, v.readRole},
		{v.userRecords, v.readUser},
		{v.revokedRecords, func(r *codec.Reader) { readTime(r, v.users.revoked) }},
		{v.deletedRecords, func(r *codec.Reader) { readTime(r, v.users.deleted) }},
		{v.quotaRecords, v.readQuota},
	}
}

// ReadHeader reads only the beginning of a state or of a snapshot's root file (see WriteRoot). The result has no keys,
// leases or users, but it has the slot, the revision, the members, and which leader filled which slots (View.Eras).
func ReadHeader(r io.Reader) (*View, error) {
	v, _, err := beginLoading(rsm.NewRecordReader(r))
	if err != nil {
		return nil, err
	}
	return v.View, nil
}

// ReadState is like Read, but returns a paxos.State.
func ReadState(r io.Reader) (paxos.State, error) {
	view, err := Read(r)
	if err != nil {
		return nil, err // a nil *View would be a non-nil State
	}
	return view, nil
}

// loader builds a View from the records of an encoded state, and validates them.
type loader struct {
	*View
	previous *change      // the last change that was read
	steps    []loadedStep // the history, in the order of keys until it is sorted
	// lastSwept is the highest revision of a swept change.
	lastSwept Revision
	header    rsm.Header
	holeFlag  int // changeHole if holes are accepted, and otherwise 0
	// How many records of each kind there are.
	leaseRecords, changeRecords, roleRecords, userRecords, revokedRecords, deletedRecords, quotaRecords int
}

// loadedStep is an entry of the history with a copy of its sort key, so that sorting millions of entries avoids cache
// misses.
type loadedStep struct {
	mod Revision
	sub uint32
	step
}

// compare orders changes by revision, and then by their index within the revision.
func (a loadedStep) compare(b loadedStep) int {
	if a.mod != b.mod {
		return cmp.Compare(a.mod, b.mod)
	}
	return cmp.Compare(a.sub, b.sub)
}

// readHeader reads the first record of a state, which includes the counts of all later records.
func (v *loader) readHeader(r *codec.Reader, format byte) error {
	h := &v.header
	if h.Version = paxos.FirstVersion; format > firstFormat {
		// paxos.Reads is the newest cluster version that this release can read.
		if h.Version = paxos.Number(r.Uint("version of the cluster")); h.Version > paxos.Reads {
			return &paxos.NewerError{What: "the state", Version: h.Version}
		}
		v.onDisk = format == onDiskFormat
		if h.Version <= paxos.FirstVersion || v.onDisk && h.Version < paxos.PacksVersion {
			r.Fail("a version that does not match the format")
		}
		v.readUsersHeader(r, h.Version)
	}
	h.Applied, h.Time = paxos.Slot(r.Uint("applied")), paxos.LogTime(r.Uint("time"))
	// The horizons say up to which slot idempotency keys may have been forgotten: those of users, and generated ones.
	h.Horizons = [...]paxos.Slot{paxos.Slot(r.Uint("horizon")), paxos.Slot(r.Uint("horizon of drawn keys"))}
	v.revision, v.compacted = Revision(r.Uint("revision")), Revision(r.Uint("compacted"))
	v.lastLease = LeaseID(r.Uint("last lease"))
	h.FreshBytes = r.Uint("bytes since the last snapshot")
	limits := r.Int("limits")
	for _, count := range []*int{&v.leaseRecords, &v.changeRecords, &h.Sessions, &h.Notes, &h.Keys} {
		*count = r.Int("count")
	}
	if format > firstFormat {
		h.ReadLists(r)
	}
	v.log.SetHeader(h, r)
	v.readLimits(r, limits)
	if v.readGaps(r); r.Len() > 0 && h.Version >= paxos.QuotaVersion {
		v.quotaRecords = r.Int("count of quotas") // 0 is left out, unless more follows
		if v.quotaRecords == 0 && r.Len() == 0 || v.quotaRecords > MaxQuotas {
			r.Fail("count of quotas")
		}
	}
	v.readAncestors(r)
	if v.revision == 0 || v.compacted > v.revision {
		r.Fail("a header that contradicts itself")
	}
	return nil
}

func readLease(r *codec.Reader) *lease {
	l := &lease{id: LeaseID(r.ID("lease")), ttl: paxos.LogTime(r.Uint("time to live")),
		due: paxos.LogTime(r.Uint("due time")), renewal: r.Uint("renewal"),
		origin: leaseOrigin(r.Enum(int(byPut), "origin"))}
	if r.Len() > 0 {
		l.owner = new(r.String("owner"))
	}
	return l
}

func (v *loader) readLease(r *codec.Reader) {
	l := readLease(r)
	last, _ := trees.Of(v.leases).Max()
	if l.id == 0 || last != nil && last.id >= l.id {
		r.Fail("leases are not in order")
		return
	}
	if l.owner != nil && (v.Version() < paxos.QuotaVersion || *l.owner == "") {
		r.Fail("the owner of a lease")
	}
	v.setLease(l)
}

// decodeChange decodes the change that follows v.previous.
func (v *loader) decodeChange(r *codec.Reader) (_ *change, flags byte) {
	before := v.previous
	flags = r.Enum(changeDeleted|changeSameKey|changeSwept|v.holeFlag, "change flags")
	same, swept := flags&changeSameKey != 0, flags&changeSwept != 0
	var key, value []byte
	switch {
	case !same:
		key = r.Bytes("key")
	case before != nil:
		key = []byte(before.key())
	}
	mod, sub := Revision(r.Uint("mod revision")), uint32(0)
	if !swept {
		sub = r.Uint32("place in its revision")
	}
	deleted, isHole := flags&changeDeleted != 0, flags&changeHole != 0
	if !deleted && !isHole {
		value = r.Bytes("value")
	}
	c := newChange(key, value, v.onDisk)
	if isHole {
		c.valueSize = r.Uint32("size")
		if c.Move(Hole(r.ID("hash"))); deleted || c.valueSize == 0 || c.valueSize > MaxValue {
			r.Fail("a hole that no value can have left")
		}
	}
	c.mod, c.sub = mod, sub
	if !deleted {
		c.create, c.version, c.lease = Revision(r.Uint("create revision")), r.Uint("version"), LeaseID(r.ID("lease"))
	}
	return c, flags
}

func (v *loader) readChange(r *codec.Reader) {
	c, flags := v.decodeChange(r)
	if flags&changeDeleted == 0 && c.deleted() {
		r.Fail("a change that contradicts itself")
	}
	v.checkAndAdd(r, c, flags&changeSwept != 0, flags&changeSameKey != 0)
}

// continuesKey reports whether c has the key of the last change.
func (v *loader) continuesKey(c *change) bool {
	return v.previous != nil && v.previous.key() == c.key()
}

// checkAndAdd checks the next change, and adds it. same means that the previous change has the same key.
func (v *loader) checkAndAdd(r *codec.Reader, c *change, swept, same bool) {
	before := v.previous
	if same && (before == nil || before.mod >= c.mod) || !same && before != nil && before.key() >= c.key() {
		r.Fail("changes are not in order")
	}
	if c.mod > v.revision || !c.isConsistent() {
		r.Fail("a change that contradicts itself")
	}
	if same && !r.Failed() && !before.mayPrecede(c) {
		r.Fail("a change that contradicts the one before it")
	}
	if swept && (c.deleted() || same || c.mod >= v.compacted) {
		r.Fail("a change wrongly marked as swept")
	}
	if r.Failed() {
		return
	}
	v.addChange(r, c, swept, same)
}

// isConsistent reports whether a store can have made a change of these revisions and this version. An empty store has
// revision 1, and each version of a key needs a revision of its own.
func (c *change) isConsistent() bool {
	return c.mod >= 2 && (c.deleted() || c.create != 0 && c.create <= c.mod && c.version-1 <= uint64(c.mod-c.create))
}

// mayPrecede reports whether next can follow c in the history of a key.
func (c *change) mayPrecede(next *change) bool {
	if c.deleted() {
		return next.version == 1
	}
	return next.deleted() || next.version == c.version+1
}

// addChange adds a checked change to the state. Only the next change shows whether a change is its key's current one,
// so addChange files the previous change: in the history if c has the same key, and otherwise by endOfKey.
func (v *loader) addChange(r *codec.Reader, c *change, swept, same bool) {
	var old *change
	if !same {
		v.endOfKey(r)
	} else {
		if v.addToHistory(v.previous); c.deleted() {
			c.text = v.previous.text // a deletion shares the previous change's key; see change.heapBytes
		}
		if c.version != 1 {
			old = v.previous
		}
	}
	v.previous = c
	if swept {
		v.lastSwept = max(v.lastSwept, c.mod)
	} else {
		if n := len(v.steps); n == cap(v.steps) { // the header's count may be false, so it only bounds the growth
			v.steps = slices.Grow(v.steps, min(7*n+64, v.changeRecords-n))
		}
		v.steps = append(v.steps, loadedStep{c.mod, c.sub, step{c, old}})
	}
}

// endOfKey makes the last change that was read the current state of its key.
func (v *loader) endOfKey(r *codec.Reader) {
	c := v.previous
	if c == nil {
		return
	}
	if c.deleted() {
		v.addToHistory(c)
		return
	}
	trees.Of(v.keys).Load(keyEntryOf(c))
	if v.addKey(c); c.lease != 0 && v.lease(c.lease) == nil {
		r.Fail("a key's lease is missing")
	}
}

// addKey accounts for a change that was loaded into the tree of keys.
func (s *store) addKey(c *change) {
	s.keyUsage.add(c, s.onDisk)
	if isValue(c.key()) {
		s.values++
	}
	if c.lease != 0 {
		s.attach(c.lease, c.key())
	}
}

// endOfHistory finishes the last key, sorts the changes by revision, and builds the history's queue from them.
func (v *loader) endOfHistory() error {
	r := &codec.Reader{}
	v.endOfKey(r)
	slices.SortFunc(v.steps, loadedStep.compare)
	for i, s := range v.steps {
		if i > 0 && s.mod == v.steps[i-1].mod && s.sub == v.steps[i-1].sub {
			r.Fail("two changes at one position of a revision")
		}
		v.changes.add(s.change, s.old)
	}
	if len(v.steps) > 0 && (v.lastSwept > v.steps[0].mod || v.lastSwept == v.steps[0].mod && v.steps[0].sub == 0) {
		r.Fail("a swept change is newer than an unswept one")
	}
	v.steps = nil
	return r.End(ErrFormat)
}
