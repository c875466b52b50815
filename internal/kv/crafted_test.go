package kv_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"testing"

	"paxos/internal/kv"
)

// alterRecords returns an encoded state in which each record is replaced by the result of alter.
func alterRecords(state []byte, alter func(record []byte) []byte) []byte {
	altered, rest := bytes.Clone(state[:3]), state[3:]
	for len(rest) > 0 {
		size, n := binary.Uvarint(rest)
		record := alter(bytes.Clone(rest[n : n+int(size)]))
		altered = append(binary.AppendUvarint(altered, uint64(len(record))), record...)
		rest = rest[n+int(size):]
	}
	return altered
}

// mustRefuse checks that Read accepts state, and refuses altered.
func mustRefuse(t *testing.T, what string, state, altered []byte) {
	t.Helper()
	if _, err := kv.Read(bytes.NewReader(state)); err != nil {
		t.Fatal(err)
	}
	if bytes.Equal(state, altered) {
		t.Fatalf("%s: nothing was altered", what)
	}
	if _, err := kv.Read(bytes.NewReader(altered)); !errors.Is(err, kv.ErrFormat) {
		t.Errorf("%s is accepted: %v", what, err)
	}
}

// The test patches single bytes of encoded states, so that their records contradict each other. No machine writes such
// states, and a machine that was restored from one would have wrong counts.
func TestReadRefusesInconsistentState(t *testing.T) {
	d := newDriver(t)
	d.mustApply(singlePut("key", "value"))
	tail := append([]byte{1}, make([]byte, 8)...) // the end of a put's record: version 1, and no lease
	mustRefuse(t, "a version above the number of revisions", d.encodedState(),
		alterRecords(d.encodedState(), func(r []byte) []byte {
			if !bytes.Contains(r, []byte("key\x02")) {
				return r
			}
			return append(binary.AppendUvarint(bytes.TrimSuffix(r, tail), math.MaxUint64), tail[1:]...)
		}))

	b := newTestbed(t)
	b.applyOne(1, withKey(appendCommand(1, 1, "v"), "its-key"))
	mustRefuse(t, "an idempotency key of a slot that is not applied", b.encodedState(),
		alterRecords(b.encodedState(), func(r []byte) []byte {
			if at := bytes.Index(r, []byte("its-key")); at >= 0 {
				// The key is followed by a digest, a time, and an outcome with its session, sequence and verdict.
				// The next byte is the outcome's slot.
				r[at+len("its-key")+32+1+8+1+1] = 100
			}
			return r
		}))

	d.mustApply(singlePut("key", "again"))
	mustRefuse(t, "a key that is created while it exists", d.encodedState(),
		alterRecords(d.encodedState(), func(r []byte) []byte {
			if bytes.Contains(r, []byte("again")) {
				r[len(r)-len(tail)] = 1 // the second put gets version 1
			}
			return r
		}))

	d = newDriver(t)
	for i := range 300 {
		d.mustApply(singlePut(fmt.Sprintf("key%03d", i), ""))
	}
	d.mustApply(kv.Compact{Revision: d.m.Revision()})
	d.mustApply(kv.Txn{}) // frees a part of the compacted history: up to revision 257
	last, beyond := binary.AppendUvarint([]byte("key255"), 257), binary.AppendUvarint([]byte("key255"), 258)
	// The put of key255 is the last one that was freed. The patch moves it into the first revision that was not.
	mustRefuse(t, "a freed put in a revision that is not freed", d.encodedState(),
		alterRecords(d.encodedState(), func(r []byte) []byte {
			return bytes.Replace(r, last, beyond, 1)
		}))
}
