package kv

import (
	"io"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// A state in its binary form is a mark and a sequence of records, each with
// its length before it: a header, which counts the others, and what it counts.
// Whatever can be computed from them is not written. The mark ends with the
// number of the form. While the cluster has its first version, form 3 is
// written; then form 4, whose header begins with the cluster's version and what is
// said of users and ends with the members, and which has the records of roles and users at its end.
// From paxos.LimitVersion on, the learners' limits may follow the members.
const (
	snapshotMark = "kv"
	markBytes    = len(snapshotMark) + 1
	firstForm    = 3
	lastForm     = 4
	mostBuffered = 64 << 10 // bytes
)

func (v *View) form() byte {
	if v.version == paxos.FirstVersion {
		return firstForm
	}
	return lastForm
}

// What a change in a snapshot is, in its first byte.
const (
	changeDeleted = 1 << iota
	changeSameKey // as the one before it
	changeSwept   // no watcher needs it, but readers do
)

// sink writes records.
type sink struct {
	w   io.Writer
	b   []byte // not written yet
	rec []byte
	n   int64
	err error
}

// record ends the record that is in rec.
func (s *sink) record() {
	s.b = codec.PutBytes(s.b, s.rec)
	s.rec = s.rec[:0]
	if len(s.b) >= mostBuffered {
		s.flush()
	}
}

func (s *sink) flush() {
	if s.err == nil {
		var n int
		n, s.err = s.w.Write(s.b)
		s.n += int64(n)
	}
	s.b = s.b[:0]
}

// ok goes on with a walk unless a write has failed.
func (s *sink) ok() bool { return s.err == nil }

// WriteTo implements io.WriterTo and paxos.State: it writes the whole state.
// Equal states give equal bytes. Its error is the writer's.
func (v *View) WriteTo(w io.Writer) (int64, error) {
	s := &sink{w: w, b: append([]byte(snapshotMark), v.form())}
	v.writeHeader(s)
	v.leases.Scan(func(l *lease) bool {
		s.rec = codec.PutUint(codec.PutUint(codec.PutUint(codec.PutID(s.rec, l.id), l.ttl), l.due), l.renewal)
		s.rec = codec.PutBool(s.rec, l.acquired)
		s.record()
		return s.ok()
	})
	v.writeHistory(s)
	v.sessions.Scan(func(_ paxos.SessionID, e *session) bool {
		s.rec = codec.PutUint(codec.PutUint(codec.PutBool(codec.PutID(s.rec, e.id), e.open), e.since), e.confirmed)
		s.rec = codec.PutUint(codec.PutUint(s.rec, e.used), e.slot)
		s.record()
		return s.ok()
	})
	v.sessions.Scan(func(_ paxos.SessionID, e *session) bool {
		e.notes.Scan(func(_ paxos.Sequence, o paxos.Outcome) bool {
			s.rec = paxos.AppendOutcome(s.rec, o)
			s.record()
			return s.ok()
		})
		return s.ok()
	})
	for class := range v.keyed {
		l := &v.keyed[class]
		for n := l.first; n != l.end && s.ok(); n = l.after(n) {
			s.rec = append(s.rec, l.record(n)...)
			s.record()
		}
	}
	if v.form() > firstForm {
		v.users.write(s)
	}
	s.flush()
	return s.n, s.err
}

func (v *View) writeHeader(s *sink) {
	if v.form() > firstForm {
		s.rec = v.users.putHead(codec.PutUint(s.rec, v.version))
	}
	for _, n := range []uint64{uint64(v.next), uint64(v.time), uint64(v.horizons[chosen]), uint64(v.horizons[drawn]), uint64(v.revision), uint64(v.compacted),
		uint64(v.lastLease), v.freshBytes, uint64(len(v.limits))} {
		s.rec = codec.PutUint(s.rec, n)
	}
	for _, n := range []int{v.leases.Len(), v.keys.Len() + v.old, v.sessions.Len(), v.notes, v.keyed[chosen].count + v.keyed[drawn].count} {
		s.rec = codec.PutUint(s.rec, n)
	}
	s.rec = v.appendLimits(v.members.Append(s.rec))
	s.record()
}

func (v *View) writeHistory(s *sink) {
	var before *change
	v.eachChange(func(c *change) bool {
		flags := byte(0)
		if c.deleted() {
			flags |= changeDeleted
		}
		if before != nil && before.key() == c.key() {
			flags |= changeSameKey
		}
		swept := !v.changes.has(c)
		if swept {
			flags |= changeSwept
		}
		s.rec = append(s.rec, flags)
		if flags&changeSameKey == 0 {
			s.rec = codec.PutBytes(s.rec, c.key())
		}
		s.rec = codec.PutUint(s.rec, c.mod)
		if !swept {
			s.rec = codec.PutUint(s.rec, c.sub)
		}
		if !c.deleted() {
			s.rec = codec.PutUint(codec.PutUint(codec.PutBytes(s.rec, c.value()), c.create), c.version)
			s.rec = codec.PutID(s.rec, c.lease)
		}
		s.record()
		before = c
		return s.ok()
	})
}
