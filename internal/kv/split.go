package kv

import (
	"cmp"
	"io"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
)

// This file lets a state be exported as an etcd snapshot, and be restored from it again. Split divides the state into
// what etcd can hold, and a remainder. Hidden keys go to the remainder: these are the store's own keys, such as those
// of locks, which the clients of etcd do not see (flat.go).
//
// The remainder is encoded like a state (snapshot.go). But where a state has the history of all keys, the remainder has
// only the current value of each hidden key:
//
//	| "kv" | format | header | leases… | hidden keys… | empty record | the rest of the state |
//
// ResumeImport joins the two again. Only the history is lost.

// Exporter receives the leases, and the keys that are not hidden.
type Exporter interface {
	Grant(LeaseInfo) error
	Put(KeyValue) error
	// Delete receives the keys that the state's last revision has deleted.
	Delete(key string, at Revision) error
}

// Split reads an encoded state to the end. It passes the leases and the visible keys to an Exporter, and writes all
// else to remainder. It returns the state's revision and its users. It holds two values in memory at most, and checks
// less than Read.
func Split(state io.Reader, to Exporter, remainder io.Writer) (Revision, *Users, error) {
	in := rsm.NewRecordReader(state)
	v, header, err := beginLoading(in)
	if err != nil {
		return 0, nil, err
	}
	s := &splitter{loader: v, in: in, out: rsm.NewRecordWriter(remainder, snapshotMagic+string(v.format())), to: to}
	s.out.Write(append(s.out.Buffer(), header...))
	s.copy(v.leaseRecords, func(r *codec.Reader) { s.err = to.Grant(*readLease(r).info()) })
	s.each(v.changeRecords, s.readChange)
	s.exportKey()
	s.out.Write(s.out.Buffer())
	// Copy the replication layer's records: sessions, their results, and idempotency keys.
	s.copy(v.header.Sessions+v.header.Notes+v.header.Keys, func(r *codec.Reader) { r.Rest() })
	for _, section := range v.lastSections() {
		s.copy(section.records, section.read)
	}
	if s.err != nil {
		return 0, nil, s.err
	}
	_, err = s.out.Flush()
	return v.revision, v.users, cmp.Or(err, in.End())
}

// splitter holds the state of one call of Split. After the first error, its methods do nothing.
type splitter struct {
	*loader
	in  *rsm.RecordReader
	out *rsm.RecordWriter
	to  Exporter
	err error
}

// each calls read for the next n records.
func (s *splitter) each(n int, read func(*codec.Reader)) {
	for ; n > 0 && s.err == nil; n-- {
		if err := s.in.Each(1, read); err != nil {
			s.err = err
		}
	}
}

// copy is like each, and also writes the records to the remainder.
func (s *splitter) copy(n int, read func(*codec.Reader)) {
	s.each(n, func(r *codec.Reader) {
		start := *r
		s.out.Write(append(s.out.Buffer(), start.Rest()...))
		read(r)
	})
}

// readChange reads one put or deletion. The records are ordered by key and revision, so a new key completes the
// previous one.
func (s *splitter) readChange(r *codec.Reader) {
	c, flags := s.decodeChange(r)
	if flags&changeSameKey == 0 {
		s.exportKey()
	}
	s.previous = c
}

// exportKey passes on the change that was read last, which is the newest of its key. A hidden key goes to the
// remainder, and any other to the Exporter.
func (s *splitter) exportKey() {
	switch c := s.previous; {
	case c == nil || s.err != nil:
	case c.deleted():
		if c.mod == s.revision && !isHidden(c.key()) {
			s.err = s.to.Delete(c.key(), c.mod)
		}
	case isHidden(c.key()):
		s.out.Write(putKeyValue(s.out.Buffer(), c.keyValue()))
	default:
		s.err = s.to.Put(c.keyValue())
	}
}

// ResumeImport reads the remainder of a Split into an importer. To rebuild the state, the caller puts the keys that
// Exporter.Put received.
func ResumeImport(remainder io.Reader) (*Importer, error) {
	in := rsm.NewRecordReader(remainder)
	v, _, err := beginLoading(in)
	if err != nil {
		return nil, err
	}
	i := &Importer{view: v.View}
	if err := in.Each(v.leaseRecords, v.readLease); err != nil {
		return nil, err
	}
	for {
		r, err := in.Next()
		if err != nil {
			return nil, err
		}
		if r.Len() == 0 {
			return i, v.readEnd(in)
		}
		if err := cmp.Or(i.Put(readKeyValue(r)), r.End(ErrFormat)); err != nil {
			return nil, err
		}
	}
}

// NamesIn converts a span of stored keys, such as that of a permission, to the span that a client of etcd would use for
// the same keys. It reports false if the span has only hidden keys. Unlike FlatNames, it takes spans that begin or end
// among hidden keys.
func NamesIn(keys Span) (Span, bool) {
	if keys.End == "" {
		return FlatNames(keys), !isHidden(keys.Key)
	}
	for i := range reservedAreas {
		hidden := reservedAreas[i].hidden
		if hidden.has(keys.Key) {
			keys.Key = hidden.End
		}
		if hidden.has(keys.End) {
			keys.End = hidden.End
		}
	}
	return FlatNames(keys), keys.has(keys.Key)
}
