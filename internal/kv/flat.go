package kv

import (
	"fmt"
	"strings"

	"paxos/internal/base/codec"
)

// Programs written for etcd and Consul expect a flat namespace: any bytes are a valid name, and no name is reserved.
// In this file, a name is a key as such a program sees it, and a key is what the store holds. Most names are stored
// as they are. Names that begin like the store's own keys, such as those of locks, are escaped, and stored just before
// those keys. The store's own keys and the annotations (annotations.go) have no name, and are called hidden.
//
//	name             key
//	locks.\xff REST  locks.\xff\x00 REST
//	locks/ REST      locks.\xff\x01 REST
//	none             locks/ …             the store's own
//	\x00\xff REST    \x00\xff\x00 REST
//	none             \x00\xff\x02 …       annotations; only a right to all keys covers this range
//
// So names and keys have the same order. None of these keys is UTF-8, so no cluster of version 1 has them.

// reservedArea is the range of keys around one reserved prefix, or around the annotations.
type reservedArea struct {
	prefix string // "" for the annotations
	escape string
	hidden Span // the keys that have no name
}

func reservedAreaOf(prefix string) reservedArea {
	escape := strings.TrimSuffix(prefix, "/") + ".\xff"
	return reservedArea{prefix, escape, Span{escape + "\x02", Prefix(prefix).End}}
}

// reservedAreas is sorted by key.
var reservedAreas = [...]reservedArea{
	{escape: "\x00\xff", hidden: Span{annotationPrefix, "\x01"}},
	reservedAreaOf(electionPrefix),
	reservedAreaOf(lockPrefix),
	reservedAreaOf(valuePrefix),
}

// FlatKey returns the key under which a name is stored.
func FlatKey(name string) string {
	for i := range reservedAreas {
		a := &reservedAreas[i]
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
	for i := range reservedAreas {
		a := &reservedAreas[i]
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

// FlatSpan returns the span of keys under which a span of names is stored. It may include hidden keys.
func FlatSpan(names Span) Span {
	s := Span{FlatKey(names.Key), FlatKey(names.End)}
	for i := range reservedAreas {
		if hidden := reservedAreas[i].hidden; s.End == hidden.End {
			s.End = hidden.Key // otherwise a right to the names would cover the store's own keys
		}
	}
	return s
}

// FlatNames is the inverse of FlatSpan.
func FlatNames(keys Span) Span {
	s := Span{FlatName(keys.Key), FlatName(keys.End)}
	for i := range reservedAreas {
		if hidden := reservedAreas[i].hidden; keys.End == hidden.Key {
			s.End = hidden.End
		}
	}
	return s
}

// isHidden reports whether a key has no name.
func isHidden(key string) bool {
	for i := range reservedAreas {
		if reservedAreas[i].hidden.has(key) {
			return true
		}
	}
	return false
}

// Shows reports whether a Flat transaction on the span s sees key. Only a span that begins at a hidden key shows hidden
// keys.
func (s Span) Shows(key string) bool { return s.has(key) && (!isHidden(key) || isHidden(s.Key)) }

// Has reports whether a span contains a key, hidden or not.
func (s Span) Has(key string) bool { return s.has(key) }

// spanPieces is a buffer for the result of Span.pieces.
type spanPieces [len(reservedAreas) + 1]Span

// pieces returns the spans that an operation on s visits, in order. That is s itself, or in a Flat transaction the
// parts of s without hidden keys (see Shows).
func (s Span) pieces(flat bool, buffer *spanPieces) []Span {
	list := buffer[:0]
	if !flat || s.End == "" || isHidden(s.Key) {
		return append(list, s)
	}
	for i := range reservedAreas {
		if hidden := reservedAreas[i].hidden; s.has(hidden.Key) {
			list = append(list, Span{s.Key, hidden.Key})
			s.Key = hidden.End
		}
	}
	return append(list, s)
}

// Split divides a span at the edges of the hidden keys, so that a Flat transaction shows all keys of each part.
func (s Span) Split() (parts []Span) {
	for i := range reservedAreas {
		for _, edge := range [...]string{reservedAreas[i].hidden.Key, reservedAreas[i].hidden.End} {
			if edge > s.Key && s.has(edge) {
				parts, s.Key = append(parts, Span{s.Key, edge}), edge
			}
		}
	}
	return append(parts, s)
}

// MaxSplitSpans is the largest number of spans that Split returns.
const MaxSplitSpans = 2*len(reservedAreas) + 1

// Flat is a transaction of a front end with a flat space of names. Its keys and spans are those of FlatKey and
// FlatSpan, or of an Annotation. A span leaves out hidden keys, unless it begins with one. Its ranges may have a Sort
// and a Filter, and it may read up to MaxFlatResult bytes.
type Flat struct{ Txn }

// DecodeFlat is the inverse of Encode for a Flat. Its error wraps ErrFormat.
func DecodeFlat(body []byte) (Flat, error) {
	r := codec.NewReader(body)
	if !r.Skip(bodyVersion) || !r.Skip(opFlat) {
		return Flat{}, fmt.Errorf("%w: not a flat transaction", ErrFormat)
	}
	t := (&txnReader{&r, maxOperations}).txn(1)
	return Flat{t}, r.End(ErrFormat)
}

// ReadsOnly reports whether no branch of a transaction writes.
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

// Read executes a read-only transaction without the log. bytes bounds the size of the result.
func (u UserView) Read(t Flat, bytes int) Result {
	if !t.ReadsOnly() {
		return Result{Failure: failure(FailDenied, "only the log changes keys")}
	}
	if u.caller.roles != nil {
		if fail := u.caller.authorizeTxn(u.view, &t.Txn); fail != nil {
			return Result{Failure: fail}
		}
	}
	limits := newBudget(bytes, unlimited, true)
	limits.deferred = u.deferred
	res := u.view.txn(&t.Txn, limits)
	res.Revision = u.view.revision
	return res
}
