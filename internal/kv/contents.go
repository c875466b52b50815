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
	Values          int      // of the log of values
	Locks           int      // that are held
	Elections       int      // that have a leader
	Leases          int
	Sessions        int
	IdempotencyKeys int
}

// Counter is an io.Writer that computes the Contents of an encoded state. Its memory does not grow with the state. It
// validates little; Read does that.
type Counter struct {
	found   Contents
	begun   bool
	skip    int    // bytes of the current record that remain to be skipped
	pending []byte // the beginning of an incomplete record
	leases  int    // lease records that remain
	changes int    // change records that remain
	key     []byte // of the last change
	present bool   // the last change was not a deletion
	queue   string // the last lock or election
}

// countedBytes is how much of a record a Counter parses. That covers a header, and a change up to the end of its key.
const countedBytes = maxPlainKey + 1<<10

// Write implements io.Writer.
func (c *Counter) Write(p []byte) (int, error) {
	size := len(p)
	for {
		n := min(c.skip, len(p))
		c.skip, p = c.skip-n, p[n:]
		if len(p) == 0 || c.begun && c.changes == 0 { // the header counts all later records
			return size, nil
		}
		b, had := p, len(c.pending)
		if had > 0 {
			c.pending = append(c.pending, p[:min(len(p), max(had, 64))]...)
			b = c.pending
		}
		used, err := c.record(b)
		switch {
		case err != nil:
			return size - len(p), err
		case used > 0:
			p, c.pending = p[used-had:], c.pending[:0]
		case had > 0:
			p = p[len(c.pending)-had:]
		default:
			c.pending, p = append(c.pending, p...), nil
		}
	}
}

// record parses the record at the start of b, and returns the number of bytes that it used, or 0 if b is too short.
func (c *Counter) record(b []byte) (used int, err error) {
	form := byte(0)
	if !c.begun {
		if len(b) < markBytes {
			return 0, nil
		}
		if form, err = readMark(b[:markBytes]); err != nil {
			return 0, err
		}
		used = markBytes
	}
	length, n := binary.Uvarint(b[used:])
	if n == 0 {
		return 0, nil
	}
	if n < 0 || length > 1<<62 {
		return 0, fmt.Errorf("%w: invalid record length", ErrFormat)
	}
	used += n
	look := min(int(length), countedBytes)
	if len(b)-used < look {
		return 0, nil
	}
	r := codec.NewReader(b[used : used+look])
	switch {
	case !c.begun:
		if err := c.header(&r, form); err != nil {
			return 0, err
		}
	case c.leases > 0:
		c.leases--
	default:
		c.change(&r)
	}
	c.skip = int(length) - look
	return used + look, r.Err(ErrFormat)
}

func (c *Counter) header(r *codec.Reader, form byte) error {
	view := newView()
	v := &loader{View: &view}
	err := v.readHeader(r, form)
	c.begun, c.leases, c.changes = true, v.leaseRecords, v.changeRecords
	c.found = Contents{Slot: v.Applied() - 1, Revision: v.revision, Compacted: v.compacted,
		Leases: v.leaseRecords, Sessions: v.header.Sessions, IdempotencyKeys: v.header.Keys}
	return err
}

func (c *Counter) change(r *codec.Reader) {
	flags := r.Enum(changeDeleted|changeSameKey|changeSwept, "change flags")
	if flags&changeSameKey == 0 {
		c.endOfKey()
		c.key = append(c.key[:0], r.Bytes("key")...)
	}
	c.present = flags&changeDeleted == 0
	if c.changes--; c.changes == 0 {
		c.endOfKey()
	}
}

// endOfKey counts the last key, unless its last change was a deletion.
func (c *Counter) endOfKey() {
	if !c.present {
		return
	}
	c.found.Keys++
	switch {
	case bytes.HasPrefix(c.key, []byte(valuePrefix)):
		if isValue(string(c.key)) {
			c.found.Values++
		}
	case bytes.HasPrefix(c.key, []byte(lockPrefix)):
		c.countQueue(&c.found.Locks)
	case bytes.HasPrefix(c.key, []byte(electionPrefix)):
		c.countQueue(&c.found.Elections)
	}
}

// countQueue counts a queue at its first key. The keys of a queue are adjacent.
func (c *Counter) countQueue(n *int) {
	queue := c.key[:bytes.LastIndexByte(c.key, '/')]
	if string(queue) != c.queue {
		*n, c.queue = *n+1, string(queue)
	}
}

// Contents returns the counts. Call it after the whole state was written.
func (c *Counter) Contents() (Contents, error) {
	if !c.begun || c.changes > 0 {
		return Contents{}, fmt.Errorf("%w: the state ends early", ErrFormat)
	}
	return c.found, nil
}
