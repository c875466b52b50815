package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Contents counts the objects in a state.
type Contents struct {
	Slot            paxos.Slot // the last applied slot
	Revision        Revision
	Compacted       Revision // the history below it is gone; 0 if nothing is compacted
	Keys            int      // including those of locks, elections and the log of values
	Values          int      // entries of the append-only log of values (values.go)
	Locks           int      // that are held
	Elections       int      // that have a leader
	Leases          int
	Sessions        int
	IdempotencyKeys int
}

// Counter is an io.Writer that computes the Contents of an encoded state. Its memory does not grow with the state. It
// validates little; Read does that.
//
// An encoded state (snapshot.go) is a header, a record for each lease, and a record for each change (a put or
// deletion), ordered by key and revision. So a key exists if its last change is not a deletion.
type Counter struct {
	contents  Contents
	hasHeader bool
	skip      int    // bytes of the current record that remain to be skipped
	pending   []byte // the beginning of an incomplete record
	leases    int    // lease records that remain
	changes   int    // change records that remain
	key       []byte // of the last change
	keyExists bool   // the last change was not a deletion
	queue     string // the last lock or election
}

// parsedBytes is how much of a record a Counter parses. That covers a header, and a change up to the end of its key.
const parsedBytes = maxPlainKey + 1<<10

// Write implements io.Writer. It parses the beginning of each record, and skips the rest. If p ends within such a
// beginning, Write keeps those bytes in c.pending, and adds later bytes in growing steps until the record can be
// parsed.
func (c *Counter) Write(p []byte) (int, error) {
	size := len(p)
	for {
		n := min(c.skip, len(p))
		c.skip, p = c.skip-n, p[n:]
		if len(p) == 0 || c.hasHeader && c.changes == 0 { // the header has the counts of all later records
			return size, nil
		}
		b, buffered := p, len(c.pending)
		if buffered > 0 {
			c.pending = append(c.pending, p[:min(len(p), max(buffered, 64))]...)
			b = c.pending
		}
		used, err := c.record(b)
		switch {
		case err != nil:
			return size - len(p), err
		case used > 0:
			p, c.pending = p[used-buffered:], c.pending[:0]
		case buffered > 0:
			p = p[len(c.pending)-buffered:]
		default:
			c.pending, p = append(c.pending, p...), nil
		}
	}
}

// record parses the record at the start of b, and returns the number of bytes that it used, or 0 if b is too short.
func (c *Counter) record(b []byte) (used int, err error) {
	format := byte(0)
	if !c.hasHeader {
		if len(b) < magicBytes {
			return 0, nil
		}
		if format, err = readMagic(b[:magicBytes]); err != nil {
			return 0, err
		}
		used = magicBytes
	}
	length, n := binary.Uvarint(b[used:])
	if n == 0 {
		return 0, nil
	}
	if n < 0 || length > 1<<62 {
		return 0, fmt.Errorf("%w: invalid record length", ErrFormat)
	}
	used += n
	parsed := min(int(length), parsedBytes)
	if len(b)-used < parsed {
		return 0, nil
	}
	r := codec.NewReader(b[used : used+parsed])
	switch {
	case !c.hasHeader:
		if err := c.header(&r, format); err != nil {
			return 0, err
		}
	case c.leases > 0:
		c.leases--
	default:
		c.change(&r)
	}
	c.skip = int(length) - parsed
	return used + parsed, r.Err(ErrFormat)
}

func (c *Counter) header(r *codec.Reader, format byte) error {
	view := newView()
	v := &loader{View: &view}
	err := v.readHeader(r, format)
	c.hasHeader, c.leases, c.changes = true, v.leaseRecords, v.changeRecords
	c.contents = Contents{Slot: v.Applied() - 1, Revision: v.revision, Compacted: v.compacted,
		Leases: v.leaseRecords, Sessions: v.header.Sessions, IdempotencyKeys: v.header.Keys}
	return err
}

func (c *Counter) change(r *codec.Reader) {
	flags := r.Enum(changeDeleted|changeSameKey|changeSwept, "change flags")
	if flags&changeSameKey == 0 {
		c.endOfKey()
		c.key = append(c.key[:0], r.Bytes("key")...)
	}
	c.keyExists = flags&changeDeleted == 0
	if c.changes--; c.changes == 0 {
		c.endOfKey()
	}
}

// endOfKey counts the last key, unless its last change was a deletion.
func (c *Counter) endOfKey() {
	if !c.keyExists {
		return
	}
	c.contents.Keys++
	switch {
	case bytes.HasPrefix(c.key, []byte(valuePrefix)):
		if isValue(string(c.key)) {
			c.contents.Values++
		}
	case bytes.HasPrefix(c.key, []byte(lockPrefix)):
		c.countQueue(&c.contents.Locks)
	case bytes.HasPrefix(c.key, []byte(electionPrefix)):
		c.countQueue(&c.contents.Elections)
	}
}

// countQueue counts a lock or election once, at the first of its keys. It has a key for each contender, and these keys
// are adjacent.
func (c *Counter) countQueue(n *int) {
	queue := c.key[:bytes.LastIndexByte(c.key, '/')]
	if string(queue) != c.queue {
		*n, c.queue = *n+1, string(queue)
	}
}

// Contents returns the counts. Call it after the whole state was written.
func (c *Counter) Contents() (Contents, error) {
	if !c.hasHeader || c.changes > 0 {
		return Contents{}, fmt.Errorf("%w: the state ends early", ErrFormat)
	}
	return c.contents, nil
}
