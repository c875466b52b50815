package kv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// form reads the mark of a state.
func (s *source) form() (byte, error) {
	mark := make([]byte, markBytes)
	if err := s.take(mark); err != nil {
		return 0, err
	}
	return readMark(mark)
}

// readMark gives the form of a state.
func readMark(mark []byte) (byte, error) {
	form, ok := bytes.CutPrefix(mark, []byte(snapshotMark))
	switch {
	case ok && form[0] > lastForm:
		return 0, &paxos.NewerError{What: fmt.Sprintf("a state of form %d", form[0])}
	case !ok || form[0] < firstForm:
		return 0, fmt.Errorf("%w: not a state: it begins with %q", ErrFormat, mark)
	}
	return form[0], nil
}

// Read is the inverse of WriteTo; it takes all of r. It is strict: what it
// takes, WriteTo gives back byte for byte. Its error is r's, or wraps
// ErrFormat.
func Read(r io.Reader) (*View, error) {
	s := &source{r: r}
	form, err := s.form()
	if err != nil {
		return nil, err
	}
	view := newView()
	v := &loading{View: &view}
	rec, err := s.record()
	if err != nil {
		return nil, err
	}
	counts, err := v.readHeader(rec, form)
	if err != nil {
		return nil, err
	}
	if err := rec.End(ErrFormat); err != nil {
		return nil, err
	}
	records := append(counts[:], v.roleRecords, v.userRecords)
	for i, read := range []func(*codec.Reader){v.readLease, v.readChange, v.readSession, v.readNote, v.readKey,
		v.readRole, v.readUser} {
		for range records[i] {
			if rec, err = s.record(); err != nil {
				return nil, err
			}
			read(rec)
			if err := rec.End(ErrFormat); err != nil {
				return nil, err
			}
		}
		if i == 1 {
			if err := v.endOfHistory(); err != nil {
				return nil, err
			}
		}
	}
	if len(s.b) == 0 {
		err = s.more()
	}
	if err == nil {
		return nil, fmt.Errorf("%w: bytes after the state", ErrFormat)
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return v.View, nil
}

// ReadState is Read for those to whom a state is a paxos.State.
func ReadState(r io.Reader) (paxos.State, error) {
	view, err := Read(r)
	if err != nil {
		return nil, err // and no State: a nil *View would be one
	}
	return view, nil
}

// loading is a state that is being read, and what its records are checked by.
type loading struct {
	*View
	before    *change // the last change that was read
	steps     []step  // what is to be in the trail, by key
	lastSwept Revision
	lastNoted paxos.SessionID
	lastKeyed *keyNote
	// How many records of roles and of users there are.
	roleRecords, userRecords int
}

func (v *loading) readVersion(r *codec.Reader) error {
	v.version = paxos.Number(r.Uint("version of the cluster"))
	switch {
	case v.version > paxos.Reads:
		return &paxos.NewerError{What: "the state", Version: v.version}
	case v.version <= paxos.FirstVersion:
		r.Fail("a version that does not match the format")
	}
	return nil
}

func (v *loading) readHeader(r *codec.Reader, form byte) (counts [5]int, err error) {
	if form > firstForm {
		if err := v.readVersion(r); err != nil {
			return counts, err
		}
		v.readUsersHead(r)
	}
	v.next, v.time = paxos.Slot(r.Uint("applied")), paxos.LogTime(r.Uint("time"))
	v.horizons = [classes]paxos.Slot{paxos.Slot(r.Uint("horizon")), paxos.Slot(r.Uint("horizon of drawn keys"))}
	v.revision, v.compacted = Revision(r.Uint("revision")), Revision(r.Uint("compacted"))
	v.lastLease = LeaseID(r.Uint("last lease"))
	v.freshBytes = r.Uint("bytes since the last snapshot")
	limits := r.Int("limits")
	for i := range counts {
		counts[i] = r.Int("count")
	}
	if form > firstForm {
		v.members = paxos.ReadMembers(r)
	}
	v.readLimits(r, limits)
	if c := v.members.Configuration; c != nil && c.At >= v.next {
		r.Fail("a configuration from the future")
	}
	if v.next == 0 || v.revision == 0 || v.compacted > v.revision {
		r.Fail("a header that contradicts itself")
	}
	return counts, nil
}

func (v *loading) readLease(r *codec.Reader) {
	l := &lease{id: LeaseID(r.ID("lease")), ttl: paxos.LogTime(r.Uint("time to live")),
		due: paxos.LogTime(r.Uint("due time")), renewal: r.Uint("renewal"), acquired: r.Bool("acquired")}
	last, _ := v.leases.Max()
	if l.id == 0 || last != nil && last.id >= l.id {
		r.Fail("leases are not in order")
		return
	}
	v.setLease(l)
}

func (v *loading) readChange(r *codec.Reader) {
	flags := r.Enum(changeDeleted|changeSameKey|changeSwept, "change flags")
	before, same, swept := v.before, flags&changeSameKey != 0, flags&changeSwept != 0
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
	deleted := flags&changeDeleted != 0
	if !deleted {
		value = r.Bytes("value")
	}
	c := copied(key, value)
	if deleted && same && before != nil {
		c.text = before.key() // as when it was made: see change.heap
	}
	c.mod, c.sub = mod, sub
	if !deleted {
		c.create, c.version, c.lease = Revision(r.Uint("create revision")), r.Uint("version"), LeaseID(r.ID("lease"))
	}
	if same && (before == nil || before.mod >= c.mod) || !same && before != nil && before.key() >= c.key() {
		r.Fail("changes are not in order")
	}
	if c.mod < 2 || c.mod > v.revision || !deleted && (c.version == 0 || c.create == 0 || c.create > c.mod || c.version-1 > uint64(c.mod-c.create)) {
		r.Fail("a change that contradicts itself")
	}
	if same && !r.Failed() && !before.leadsTo(c) {
		r.Fail("a change that contradicts the one before it")
	}
	if swept && (deleted || same || c.mod >= v.compacted) {
		r.Fail("a change wrongly marked as swept")
	}
	if r.Failed() {
		return
	}
	v.addChange(r, c, swept, same)
}

// leadsTo reports whether a key's next change may be this one.
func (c *change) leadsTo(next *change) bool {
	if c.deleted() {
		return next.version == 1
	}
	return next.deleted() || next.version == c.version+1
}

func (v *loading) addChange(r *codec.Reader, c *change, swept, same bool) {
	var old *change
	if !same {
		v.endOfKey(r)
	} else {
		v.bury(v.before)
		if c.version != 1 {
			old = v.before
		}
	}
	v.before = c
	if swept {
		v.lastSwept = max(v.lastSwept, c.mod)
	} else {
		v.steps = append(v.steps, step{c, old})
	}
}

// endOfKey takes the last change of a key for what the key is now.
func (v *loading) endOfKey(r *codec.Reader) {
	c := v.before
	if c == nil {
		return
	}
	if c.deleted() {
		v.bury(c)
		return
	}
	v.keys.Set(presentOf(c))
	v.keyUsage.add(c)
	if isValue(c.key()) {
		v.values++
	}
	if c.lease != 0 {
		if v.lease(c.lease) == nil {
			r.Fail("a key's lease is missing")
			return
		}
		v.attach(c.lease, c.key())
	}
}

func (v *loading) endOfHistory() error {
	r := &codec.Reader{}
	v.endOfKey(r)
	slices.SortFunc(v.steps, func(a, b step) int { return cmp.Or(cmp.Compare(a.mod, b.mod), cmp.Compare(a.sub, b.sub)) })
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

func (v *loading) readSession(r *codec.Reader) {
	s := v.newSession(paxos.SessionID(r.ID("session")))
	s.open, s.since, s.confirmed = r.Bool("open"), paxos.Slot(r.Uint("since")), paxos.Sequence(r.Uint("confirmed"))
	s.used, s.slot = paxos.LogTime(r.Uint("last use")), paxos.Slot(r.Uint("last slot"))
	if last, _, ok := v.sessions.Max(); ok && last >= s.id {
		r.Fail("sessions are not in order")
		return
	}
	if s.slot >= v.next || s.used > v.time {
		r.Fail("a session from the future")
	}
	v.sessions.Set(s.id, s)
	v.used.Set(s)
}

// readOutcome takes the rest of the record.
func readOutcome(r *codec.Reader) paxos.Outcome {
	o, err := paxos.DecodeOutcome(bytes.Clone(r.Rest()))
	if err != nil {
		r.Fail(err.Error())
	}
	return o
}

func (v *loading) readNote(r *codec.Reader) {
	n := readOutcome(r)
	s := v.session(n.Session)
	if s == nil || n.Sequence < s.confirmed {
		r.Fail("a note that is confirmed or has no session")
		return
	}
	if last, _, ok := s.notes.Max(); ok && last >= n.Sequence || n.Session < v.lastNoted {
		r.Fail("notes are not in order")
		return
	}
	v.lastNoted = n.Session
	v.setNote(s, n)
}

func (v *loading) readKey(r *codec.Reader) {
	size := r.Len()
	k := readKeyNote(r)
	if r.Failed() {
		return
	}
	if size > math.MaxInt32 {
		r.Fail("idempotency key size")
		return
	}
	if last := v.lastKeyed; last != nil && !k.follows(last) {
		r.Fail("idempotency keys are not in order")
	}
	v.lastKeyed = &keyNote{key: k.key, outcome: k.outcome}
	if l := &v.keyed[classOf(k.key)]; !r.Failed() {
		if _, known := l.find(k.key); known || k.used > v.time || k.outcome.Slot >= v.next {
			r.Fail("an idempotency key twice, or from the future")
			return
		}
		l.add(&k)
	}
}
