package kv

import (
	"fmt"
	"strings"

	"paxos/internal/base/codec"
)

// Programs written for etcd and Consul have a flat space of names: any bytes are a name, and none is the store's own.
// Most names are stored as they are. Those that begin like the store's own keys are stored just before these:
//
//	name             key
//	locks.\xff REST  locks.\xff\x00 REST
//	locks/ REST      locks.\xff\x01 REST
//	none             locks/ …             the store's own
//	\x00\xff REST    \x00\xff\x00 REST
//	none             \x00\xff\x02 …       annotations, where only a right to all keys reaches
//
// So names and keys have the same order. None of these keys is UTF-8, so version 1 has stored none of them.

// An ownArea is the keys around one reserved prefix, or around the annotations.
type ownArea struct {
	prefix string // "" for the annotations
	escape string
	hidden Span // has no name
}

func ownAreaOf(prefix string) ownArea {
	escape := strings.TrimSuffix(prefix, "/") + ".\xff"
	return ownArea{prefix, escape, Span{escape + "\x02", Prefix(prefix).End}}
}

// ownAreas are in the order of their keys.
var ownAreas = [...]ownArea{
	{escape: "\x00\xff", hidden: Span{annotationPrefix, "\x01"}},
	ownAreaOf(electionPrefix),
	ownAreaOf(lockPrefix),
	ownAreaOf(valuePrefix),
}

// FlatKey gives the key under which a name is stored.
func FlatKey(name string) string {
	for i := range ownAreas {
		a := &ownAreas[i]
		if rest, has := strings.CutPrefix(name, a.escape); has {
			return a.escape + "\x00" + rest
		}
		if rest, has := strings.CutPrefix(name, a.prefix); has && a.prefix != "" {
			return a.escape + "\x01" + rest
		}
	}
	return name
}

// FlatName is the inverse of FlatKey. A key that has no name stays as it is.
func FlatName(key string) string {
	for i := range ownAreas {
		a := &ownAreas[i]
		switch rest, has := strings.CutPrefix(key, a.escape); {
		case !has || rest == "":
		case rest[0] == 0:
			return a.escape + rest[1:]
		case rest[0] == 1 && a.prefix != "":
			return a.prefix + rest[1:]
		}
	}
	return key
}

// FlatSpan gives the span of keys under which a span of names is stored. It may reach across hidden keys.
func FlatSpan(names Span) Span {
	s := Span{FlatKey(names.Key), FlatKey(names.End)}
	for i := range ownAreas {
		if hidden := ownAreas[i].hidden; s.End == hidden.End {
			s.End = hidden.Key // or a right to the names would be one to the store's own keys
		}
	}
	return s
}

// FlatNames is the inverse of FlatSpan.
func FlatNames(keys Span) Span {
	s := Span{FlatName(keys.Key), FlatName(keys.End)}
	for i := range ownAreas {
		if hidden := ownAreas[i].hidden; keys.End == hidden.Key {
			s.End = hidden.End
		}
	}
	return s
}

// isHidden reports whether a key has no name.
func isHidden(key string) bool {
	for i := range ownAreas {
		if ownAreas[i].hidden.has(key) {
			return true
		}
	}
	return false
}

// Shows reports whether a span of a Flat transaction has a key.
func (s Span) Shows(key string) bool { return s.has(key) && (!isHidden(key) || isHidden(s.Key)) }

// Has reports whether a span has a key, hidden or not.
func (s Span) Has(key string) bool { return s.has(key) }

// spanPieces is room for the pieces of a span.
type spanPieces [len(ownAreas) + 1]Span

// pieces gives the spans that an operation on s looks at, in order: s itself, or in a Flat transaction what s Shows.
func (s Span) pieces(flat bool, room *spanPieces) []Span {
	list := room[:0]
	if !flat || s.End == "" || isHidden(s.Key) {
		return append(list, s)
	}
	for i := range ownAreas {
		if hidden := ownAreas[i].hidden; s.has(hidden.Key) {
			list = append(list, Span{s.Key, hidden.Key})
			s.Key = hidden.End
		}
	}
	return append(list, s)
}

// Flat is a transaction of a front end with a flat space of names. Its keys and spans are those of FlatKey and
// FlatSpan, or of an Annotation. A span leaves out hidden keys, unless it begins with one. Its ranges may have a Sort
// and a Filter, and it may read MaxFlatResult.
type Flat struct{ Txn }

// DecodeFlat is the inverse of Encode for a Flat. Its error wraps ErrFormat.
func DecodeFlat(body []byte) (Flat, error) {
	r := codec.NewReader(body)
	if !r.Skip(bodyVersion) || !r.Skip(opFlat) {
		return Flat{}, fmt.Errorf("%w: not a flat transaction", ErrFormat)
	}
	t := (&txnReader{&r, mostOperations}).txn(1)
	return Flat{t}, r.End(ErrFormat)
}

// ReadsOnly reports whether a transaction writes in none of its branches.
func (t *Txn) ReadsOnly() bool {
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if o := &ops[i]; o.Range == nil && (o.Txn == nil || !o.Txn.ReadsOnly()) {
				return false
			}
		}
	}
	return true
}

// Read executes a transaction for which ReadsOnly holds, without the log. It may read so many bytes.
func (u UserView) Read(t Flat, bytes int) Result {
	if !t.ReadsOnly() {
		return Result{Failure: failure(FailDenied, "only the log changes keys")}
	}
	if u.caller.roles != nil {
		if fail := u.caller.refusesTxn(u.view, &t.Txn); fail != nil {
			return Result{Failure: fail}
		}
	}
	most := newBudget(bytes, unlimited, true)
	most.later = u.later
	res := u.view.txn(&t.Txn, most)
	res.Revision = u.view.revision
	return res
}
