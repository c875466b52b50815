package kv_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// liveHeap returns the bytes of all reachable objects.
func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// A command of a few bytes can name many large values.
func TestKeepValueDoesNotCopyValue(t *testing.T) {
	const keys, size = 64, 1 << 20
	b := newTestbed(t)
	var keep kv.Txn
	for i := range keys {
		key := fmt.Sprint(i)
		b.applyOne(1, paxos.Command{Session: 1, Sequence: paxos.Sequence(i + 1),
			Body: kv.Encode(singlePut(key, strings.Repeat("v", size)))})
		keep.Then = append(keep.Then, kv.Op{Put: &kv.Put{Key: key, KeepValue: true}})
	}
	before := liveHeap()
	b.applyOne(1, paxos.Command{Session: 1, Sequence: keys + 1, Body: kv.Encode(keep)})
	if grown := liveHeap() - before; grown > size {
		t.Errorf("the heap grew by %d bytes when values of %d bytes were kept", grown, keys*size)
	}
	runtime.KeepAlive(b)
}

// Proclaim replaces the value of an election's leader.
func TestProclaimOfEmptyValueFreesOldValue(t *testing.T) {
	const elections, size = 64, 1 << 20
	b := newTestbed(t)
	before := liveHeap()
	sequence := paxos.Sequence(0)
	do := func(command any) kv.Result {
		sequence++ // each command confirms the earlier ones, which frees their results
		res, err := kv.DecodeResult(b.applyOne(1,
			paxos.Command{Session: 1, Sequence: sequence, Confirmed: sequence, Body: kv.Encode(command)}).Result)
		if err != nil || res.Failure != nil {
			t.Fatal(res.Failure, err)
		}
		return res
	}
	for i := range elections {
		name := fmt.Sprint(i)
		place := do(kv.Acquire{Queue: kv.Elections, Name: name, TTL: hour, Value: strings.Repeat("v", size)}).Place
		do(kv.Proclaim{Queue: kv.Elections, Name: name, Token: place.Token})
	}
	do(kv.Compact{Revision: b.m.View().Revision()})
	b.apply(1) // the next slot frees the compacted history
	if grown := liveHeap() - before; grown > 2*size {
		t.Errorf("the heap grew by %d bytes, although only empty values are left: %+v", grown, b.m.Sizes())
	}
	runtime.KeepAlive(b)
}

// Results share pages of memory. One remembered result must not keep a large page alive. Idempotency keys with the
// prefix "call-" expire after ten minutes of log time.
func TestExpiredIdempotencyKeyFreesItsResult(t *testing.T) {
	const keys, size = 100, 512 << 10
	b := newTestbed(t)
	b.applyOne(1, paxos.Command{Session: 2, Sequence: 1,
		Body: kv.Encode(singlePut("large", strings.Repeat("v", size)))})
	before := liveHeap()
	read := kv.Encode(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "large"}}}}})
	for i := range keys {
		n := paxos.Sequence(1 + i)
		b.applyOne(1, paxos.Command{Session: 1, Sequence: n, Confirmed: n, Admitted: b.m.Applied(),
			Key: fmt.Sprint("call-", i), Body: read})
	}
	if grown := liveHeap() - before; grown < keys*size {
		t.Fatalf("%d results of %d bytes take only %d bytes, so they were not remembered", keys, size, grown)
	}
	const many = 128 * keys
	for i := range many { // small results; the large ones expire with the last of these
		n := paxos.Sequence(1 + keys + i)
		b.applyOne(6*minute+paxos.LogTime(1+i)*(4*minute+2)/many, paxos.Command{Session: 1, Sequence: n, Confirmed: n,
			Admitted: b.m.Applied(), Key: fmt.Sprint("call-", keys+i), Body: kv.Encode(kv.Txn{})})
	}
	if grown := liveHeap() - before; grown > 4*size {
		t.Errorf("the heap grew by %d bytes, although the large results are forgotten: %+v", grown, b.m.Sizes())
	}
	last := paxos.Sequence(1 + keys + many)
	b.applyOne(13*minute, paxos.Command{Session: 1, Sequence: last, Confirmed: last, Admitted: b.m.Applied(),
		Key: "call-last", Body: read})
	b.applyOne(day, paxos.Command{Session: 1, Sequence: last + 1, Confirmed: last + 1, Admitted: b.m.Applied(),
		Body: kv.Encode(kv.Txn{})})
	for range many / 256 { // each slot forgets at least 256 keys
		b.apply(day)
	}
	if grown := liveHeap() - before; grown > size/8 || b.m.Sizes().IdempotencyKeys > 0 {
		t.Errorf("the heap grew by %d bytes, although all keys are forgotten: %+v", grown, b.m.Sizes())
	}
	runtime.KeepAlive(b)
}

// The fast parser for lists of puts gives up on this command at its Delete. It must not leave references to the body.
func TestApplyDoesNotRetainCommandBody(t *testing.T) {
	const size = 1 << 20
	b := newTestbed(t)
	before := liveHeap()
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Txn{Then: []kv.Op{
		{Put: &kv.Put{Key: "a", Value: strings.Repeat("v", size)}}, {Delete: &kv.Delete{Span: kv.Span{Key: "b", End: "c"}}}}})})
	if grown := liveHeap() - before; grown > size+size/2 {
		t.Errorf("the heap grew by %d bytes for a value of %d bytes", grown, size)
	}
	runtime.KeepAlive(b)
}
