package kv

import (
	"encoding/binary"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// The kinds of an Op, as encoded in a command's body. Never reuse a number.
const (
	kindPut       = 1
	kindDelete    = 2
	kindRange     = 3
	kindIncrement = 4
	kindAppend    = 5
	kindTxn       = 6
	kindPage      = 7 // a Range with NoCount
	kindSelection = 8 // a Range with a Sort or a Filter
	kindExpiring  = 9 // a Put with a TTL
)

// AppendTxn appends Encode(t) to b.
func AppendTxn(b []byte, t Txn) []byte { return putTxn(append(b, bodyVersion, opTxn), t) }

func putTxn(b []byte, t Txn) []byte {
	b = codec.PutList(b, t.Fences, putFence)
	b = codec.PutList(b, t.If, putCompare)
	b = codec.PutList(b, t.Then, putOp)
	return codec.PutList(b, t.Else, putOp)
}

func putFence(b []byte, f Fence) []byte { return codec.PutUint(codec.PutBytes(b, f.Lock), f.Token) }

func readFence(r *codec.Reader) Fence { return Fence{r.String("lock"), Revision(r.Uint("token"))} }

// encodedSize estimates the encoded bytes of a transaction of puts and ranges.
func (t *Txn) encodedSize() int {
	n := 16
	for i := range t.If {
		n += 16 + len(t.If[i].Key)
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for _, op := range ops {
			switch {
			case op.Put != nil:
				n += 24 + len(op.Put.Key) + len(op.Put.Value)
			case op.Range != nil:
				n += 16 + len(op.Range.Key) + len(op.Range.End)
			}
		}
	}
	return n
}

// maxOperations is the number of operations that a transaction of the etcd or Consul front end (a Flat) may have with
// the highest value of --max-operations.
const maxOperations = FlatOperations << 14

// txnReader reads a transaction, and stops after a number of operations, conditions and fences (conditions on locks).
// Each of these takes up to 50 times as much memory as its binary form.
type txnReader struct {
	*codec.Reader
	left int // negative if the transaction has too many
}

// withCountLimit wraps the function that reads a list's items, so that each item counts against t.left.
func withCountLimit[T any](t *txnReader, read func(*codec.Reader) T) func(*codec.Reader) T {
	return func(r *codec.Reader) (item T) {
		if t.left--; t.left < 0 {
			r.Fail("too many operations")
			return item
		}
		return read(r)
	}
}

// txn reads a transaction at a depth of nesting. The outermost has depth 1. The numbers passed to ReadList are the
// smallest encoded sizes of the items, in bytes.
func (t *txnReader) txn(depth int) Txn {
	if depth > MaxDepth {
		t.Fail("transactions are nested too deep")
		return Txn{}
	}
	ops := withCountLimit(t, func(*codec.Reader) Op { return t.op(depth) })
	return Txn{
		Fences: codec.ReadList(t.Reader, 2, "fences", withCountLimit(t, readFence)),
		If:     codec.ReadList(t.Reader, 5, "conditions", withCountLimit(t, readCompare)),
		Then:   codec.ReadList(t.Reader, 3, "operations", ops),
		Else:   codec.ReadList(t.Reader, 3, "operations", ops),
	}
}

func putSpan(b []byte, s Span) []byte { return codec.PutBytes(codec.PutBytes(b, s.Key), s.End) }

func readSpan(r *codec.Reader) Span { return Span{r.String("key"), r.String("end")} }

// putCompare writes only the operand that the target needs.
func putCompare(b []byte, c Compare) []byte {
	b = append(putSpan(b, c.Span), byte(c.Target), byte(c.Relation))
	if c.Target == TargetValue {
		return codec.PutBytes(b, c.Value)
	}
	return codec.PutUint(b, c.Number)
}

func readCompare(r *codec.Reader) Compare {
	c := Compare{Span: readSpan(r)}
	c.Target = Target(r.Enum(int(TargetDeletion), "target"))
	c.Relation = Relation(r.Enum(int(Less), "relation"))
	if c.Target == TargetValue {
		c.Value = r.String("value")
	} else {
		c.Number = r.Uint("number")
	}
	return c
}

func putOp(b []byte, o Op) []byte {
	switch {
	case o.Put != nil:
		return putPut(b, o.Put)
	case o.Delete != nil:
		return codec.PutBool(putSpan(append(b, kindDelete), o.Delete.Span), o.Delete.Prev)
	case o.Range != nil:
		return putRange(b, o.Range)
	case o.Increment != nil:
		return binary.AppendVarint(codec.PutBytes(append(b, kindIncrement), o.Increment.Key), o.Increment.By)
	case o.Append != nil:
		b = codec.PutBytes(codec.PutBytes(append(b, kindAppend), o.Append.Key), o.Append.Item)
		return codec.PutUint(b, o.Append.Limit)
	case o.Txn != nil:
		return putTxn(append(b, kindTxn), *o.Txn)
	}
	return append(b, 0) // an Op without content; decoding refuses the kind 0
}

func (t *txnReader) op(depth int) Op {
	r := t.Reader
	switch kind := r.Enum(kindExpiring, "operation"); kind {
	case kindPut, kindExpiring:
		return Op{Put: readPut(r, kind)}
	case kindDelete:
		return Op{Delete: &Delete{readSpan(r), r.Bool("prev")}}
	case kindRange, kindPage, kindSelection:
		return Op{Range: readRange(r, kind)}
	case kindIncrement:
		key, by := r.String("key"), r.Uint("increment")
		return Op{Increment: &Increment{key, int64(by>>1) ^ -int64(by&1)}}
	case kindAppend:
		return Op{Append: &ListAppend{r.String("key"), r.String("item"), r.Int("limit")}}
	case kindTxn:
		nested := t.txn(depth + 1)
		return Op{Txn: &nested}
	}
	r.Fail("an operation without content")
	return Op{}
}

func putPut(b []byte, p *Put) []byte {
	kind := byte(kindPut)
	if p.TTL != 0 {
		kind = kindExpiring
	}
	b = codec.PutBytes(codec.PutBytes(append(b, kind), p.Key), p.Value)
	b = codec.PutBool(codec.PutBool(codec.PutBool(codec.PutID(b, p.Lease), p.KeepValue), p.KeepLease), p.Prev)
	if kind == kindExpiring {
		b = codec.PutUint(b, p.TTL)
	}
	return b
}

func readPut(r *codec.Reader, kind byte) *Put {
	p := &Put{Key: r.String("key"), Value: r.String("value"), Lease: LeaseID(r.ID("lease")),
		KeepValue: r.Bool("keep value"), KeepLease: r.Bool("keep lease"), Prev: r.Bool("prev")}
	if kind == kindExpiring {
		if p.TTL = paxos.LogTime(r.Uint("time to live")); p.TTL == 0 {
			r.Fail("time to live")
		}
	}
	return p
}

func putRange(b []byte, r *Range) []byte {
	kind := byte(kindRange)
	switch {
	case r.Selects():
		kind = kindSelection
	case r.NoCount:
		kind = kindPage
	}
	b = codec.PutUint(codec.PutUint(putSpan(append(b, kind), r.Span), r.Limit), r.Revision)
	b = codec.PutBool(codec.PutBool(b, r.KeysOnly), r.CountOnly)
	if kind == kindSelection {
		b = putSelection(b, r)
	}
	return b
}

func readRange(r *codec.Reader, kind byte) *Range {
	out := &Range{Span: readSpan(r), Limit: r.Int("limit"), Revision: Revision(r.Uint("revision")),
		KeysOnly: r.Bool("keys only"), CountOnly: r.Bool("count only"), NoCount: kind == kindPage}
	if kind == kindSelection {
		readSelection(r, out)
	}
	return out
}
