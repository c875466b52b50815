package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Contents is what a state holds, in numbers.
type Contents struct {
	Slot      paxos.Slot // the last one whose effects are in it
	Revision  Revision
	Compacted Revision // below it the history is forgotten; 0 if none is
	Keys      int      // all of them: those of locks, elections and the log of values too
	Values    int      // of the log of values
	Locks     int      // that are held
	Elections int      // that have a leader
	Leases    int
	Sessions  int
	// IdempotencyKeys are those that are remembered.
	IdempotencyKeys int
}

// Counter counts what a state in its binary form holds while it is written to the Counter.
// It takes no more memory for a large state. It checks little: that is for Read.
type Counter struct {
	found   Contents
	begun   bool
	skip    int    // bytes of the last record that are of no interest
	pending []byte // the beginning of a record whose rest is to come
	leases  int    // records of leases that are to come
	changes int    // records of changes that are to come
	key     []byte // of the last change
	present bool   // the last change left the key there
	queue   string // the last lock or election
}

// countedBytes are those of a record that are looked at: a header has fewer, and so has a
// change up to the end of its key.
const countedBytes = mostPlainKey + 1<<10

// Write implements io.Writer.
func (c *Counter) Write(p []byte) (int, error) {
	size := len(p)
	for {
		n := min(c.skip, len(p))
		c.skip, p = c.skip-n, p[n:]
		if len(p) == 0 || c.begun && c.changes == 0 { // nothing else is counted one by one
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

// record looks at the record at the beginning of b, and gives how much of b that took: 0 if
// it needs more.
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
	v := &loading{View: &view}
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

// endOfKey counts the last key, if its last change left it there.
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

// countQueue counts a queue at the first of its places, which stand together.
func (c *Counter) countQueue(n *int) {
	queue := c.key[:bytes.LastIndexByte(c.key, '/')]
	if string(queue) != c.queue {
		*n, c.queue = *n+1, string(queue)
	}
}

// Contents gives what was counted, when all of the state was written.
func (c *Counter) Contents() (Contents, error) {
	if !c.begun || c.changes > 0 {
		return Contents{}, fmt.Errorf("%w: the state ends early", ErrFormat)
	}
	return c.found, nil
}
