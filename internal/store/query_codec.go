package store

import (
	"cmp"
	"errors"
	"slices"
	"unsafe"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/paxos"
)

// The binary forms of Query and Answer have the same layout for all kinds. The last fields, which are for pages and for
// values on disk, are left out if they are all zero. Some fields that no kind uses together share a place, so the
// reader needs the kind to tell them apart.

// ErrQueryFormat is wrapped by the errors of reading a query or an answer.
var ErrQueryFormat = errors.New("malformed query or answer")

// Append appends the binary form of a query.
func (q *Query) Append(b []byte) []byte {
	b = codec.PutBytes(append(b, byte(q.Kind)), kv.Encode(q.Txn))
	b = codec.PutBool(codec.PutUint(putSpan(b, q.Span), q.Revision), q.Prev)
	b = codec.PutID(codec.PutUint(b, q.UsersRevision), q.Lease)
	b = codec.PutBytes(codec.PutBool(b, q.HiddenKeys || q.LeaseKeys), cmp.Or(q.Separator, q.Name))
	if !q.hasOptionalFields() {
		return b
	}
	b = codec.PutBool(codec.PutUint(codec.PutUint(b, q.Position), cmp.Or(q.PageBytes, q.WholeBytes)), q.Wanted != nil)
	if w := q.Wanted; w != nil {
		b = codec.PutList(codec.PutList(b, w.Values, codec.PutBytes[string]), w.Prevs, codec.PutBytes[string])
		b = codec.PutBool(codec.PutBool(b, w.NoPuts), w.NoDeletes)
	}
	return b
}

func (q *Query) hasOptionalFields() bool {
	return q.Wanted != nil || q.Position != 0 || q.PageBytes != 0 || q.WholeBytes != 0
}

// ReadQuery is the inverse of Query.Append.
func ReadQuery(b []byte) (*Query, error) {
	r := &formReader{codec.NewReader(b)}
	q := &Query{Kind: QueryKind(r.Enum(int(QueryRole), "kind"))}
	var err error
	if q.Txn, err = kv.DecodeFlat(r.Bytes("transaction")); err != nil {
		r.Fail(err.Error())
	}
	q.Span, q.Revision, q.Prev = r.span(), r.revision(), r.Bool("prev")
	q.UsersRevision, q.Lease = r.Uint("users"), kv.LeaseID(r.ID("lease"))
	keys, name, bytes := &q.HiddenKeys, &q.Name, &q.WholeBytes
	switch q.Kind {
	case QueryRead:
		name, bytes = &q.Separator, &q.PageBytes
	case QueryLease:
		keys = &q.LeaseKeys
	}
	*keys, *name = r.Bool("keys"), r.text()
	if r.Len() > 0 {
		q.Position, *bytes = r.Int("position"), r.Int("whole bytes")
		if r.Bool("wanted") {
			q.Wanted = &Wanted{r.prefixes(), r.prefixes(), r.Bool("no puts"), r.Bool("no deletes")}
		}
		if !q.hasOptionalFields() {
			r.Fail("optional fields that are all zero")
		}
	}
	return q, r.End(ErrQueryFormat)
}

// Append appends the binary form of an answer.
func (a *Answer) Append(b []byte) []byte {
	b = slices.Grow(b, 64+ResponsesSize(a.Responses)+EventsSize(a.Events))
	b = codec.PutUint(codec.PutUint(codec.PutUint(b, a.Revision), a.Applied), a.Compacted)
	b = codec.PutBool(codec.PutUint(b, a.UsersRevision), a.UsersEnabled)
	b = codec.PutList(codec.PutBool(b, a.Succeeded), a.Responses, putResponse)
	b = codec.PutBool(codec.PutUint(codec.PutList(b, a.Events, putEvent), a.Next), a.Gap)
	b = codec.PutList(codec.PutList(b, a.Leases, putLease), a.Names, codec.PutBytes[string])
	b = codec.PutUint(codec.PutList(b, a.Permissions, putPermission), cmp.Or(a.StateBytes, a.Checksum))
	if a.OnDisk {
		b = codec.PutUint(b, a.Position)
	}
	return b
}

// ReadAnswer is the inverse of Answer.Append, for the answer to a query of a kind. The answer shares memory with b, so
// b must not change afterwards.
func ReadAnswer(kind QueryKind, b []byte) (a Answer, err error) {
	r := &formReader{codec.NewReader(b)}
	a.Revision, a.Applied, a.Compacted = r.revision(), paxos.Slot(r.Uint("applied")), r.revision()
	a.UsersRevision, a.UsersEnabled, a.Succeeded = r.Uint("users"), r.Bool("users enabled"), r.Bool("succeeded")
	a.Responses = r.responses(1)
	a.Events = codec.ReadList(r, minKeyValueSize, "events", (*formReader).event)
	a.Next, a.Gap = r.revision(), r.Bool("gap")
	// The number passed to ReadList is the least number of bytes that an element takes. It bounds the list's length.
	a.Leases = codec.ReadList(r, 11, "leases", (*formReader).lease)
	a.Names = codec.ReadList(r, 1, "names", (*formReader).text)
	a.Permissions = codec.ReadList(r, 3, "permissions", (*formReader).permission)
	if number := r.Uint("number"); kind == QueryHash {
		a.Checksum = number
	} else {
		a.StateBytes = number
	}
	if a.OnDisk = r.Len() > 0; a.OnDisk {
		a.Position = r.Int("position")
	}
	return a, r.End(ErrQueryFormat)
}

// minKeyValueSize is the minimum encoded size of a kv.KeyValue. keyValueOverhead is its approximate size without its
// key and value.
const (
	minKeyValueSize  = 13
	keyValueOverhead = 32
)

// ResponsesSize is about how many bytes the keys of responses take in an answer.
func ResponsesSize(list []kv.Response) (n int) {
	for i := range list {
		for j := range list[i].KVs {
			n += keyValueOverhead + len(list[i].KVs[j].Key) + len(list[i].KVs[j].Value)
		}
	}
	return n
}

// EventsSize is about how many bytes events take in an answer.
func EventsSize(list []kv.Event) (n int) {
	for i := range list {
		n += keyValueOverhead + len(list[i].KV.Key) + len(list[i].KV.Value)
		if prev := list[i].Prev; prev != nil {
			n += keyValueOverhead + len(prev.Key) + len(prev.Value)
		}
	}
	return n
}

type formReader struct{ codec.Reader }

// text reads a string without copying it.
func (r *formReader) text() string {
	b := r.Bytes("text")
	return unsafe.String(unsafe.SliceData(b), len(b)) // #nosec G103 -- callers promise not to change b
}

func (r *formReader) prefixes() (list Prefixes) {
	for range r.Enum(maxPrefixes, "number of prefixes") {
		list = append(list, r.text())
	}
	return list
}

func (r *formReader) revision() kv.Revision { return kv.Revision(r.Uint("revision")) }

func putSpan(b []byte, s kv.Span) []byte { return codec.PutBytes(codec.PutBytes(b, s.Key), s.End) }

func (r *formReader) span() kv.Span { return kv.Span{Key: r.text(), End: r.text()} }

func putKeyValue(b []byte, k kv.KeyValue) []byte {
	b = codec.PutBytes(codec.PutBytes(b, k.Key), k.Value)
	return codec.PutID(codec.PutUint(codec.PutUint(codec.PutUint(b, k.Create), k.Mod), k.Version), k.Lease)
}

func (r *formReader) keyValue() kv.KeyValue {
	return kv.KeyValue{Key: r.text(), Value: r.text(), Create: r.revision(), Mod: r.revision(),
		Version: r.Uint("version"), Lease: kv.LeaseID(r.ID("lease"))}
}

func putResponse(b []byte, r kv.Response) []byte {
	b = codec.PutBool(codec.PutUint(codec.PutList(b, r.KVs, putKeyValue), r.Count), r.More)
	if b = codec.PutBool(b, r.Txn != nil); r.Txn != nil {
		b = codec.PutList(codec.PutBool(b, r.Txn.Succeeded), r.Txn.Responses, putResponse)
	}
	return b
}

func (r *formReader) responses(depth int) []kv.Response {
	if depth > kv.MaxDepth {
		r.Fail("responses are nested too deep")
		return nil
	}
	return codec.ReadList(r, 4, "responses", func(r *formReader) kv.Response {
		out := kv.Response{KVs: codec.ReadList(r, minKeyValueSize, "keys", (*formReader).keyValue),
			Count: r.Int("count"), More: r.Bool("more")}
		if r.Bool("transaction") {
			out.Txn = &kv.TxnResponse{Succeeded: r.Bool("succeeded"), Responses: r.responses(depth + 1)}
		}
		return out
	})
}

func putEvent(b []byte, e kv.Event) []byte {
	if b = codec.PutBool(putKeyValue(append(b, byte(e.Type)), e.KV), e.Prev != nil); e.Prev != nil {
		b = putKeyValue(b, *e.Prev)
	}
	return b
}

func (r *formReader) event() kv.Event {
	e := kv.Event{Type: kv.EventType(r.Enum(int(kv.DeleteEvent), "type")), KV: r.keyValue()}
	if r.Bool("prev") {
		e.Prev = new(r.keyValue())
	}
	return e
}

func putLease(b []byte, l Lease) []byte {
	b = codec.PutUint(codec.PutUint(codec.PutID(b, l.ID), l.TTL), l.Remaining)
	return codec.PutList(b, l.Keys, codec.PutBytes[string])
}

func (r *formReader) lease() (l Lease) {
	l.ID, l.TTL = kv.LeaseID(r.ID("lease")), paxos.LogTime(r.Uint("time to live"))
	l.Remaining, l.Keys = paxos.LogTime(r.Uint("remaining")), codec.ReadList(r, 1, "keys", (*formReader).text)
	return l
}

func putPermission(b []byte, p kv.Permission) []byte {
	return append(putSpan(b, p.Span), byte(p.Access))
}

func (r *formReader) permission() kv.Permission {
	return kv.Permission{Span: r.span(), Access: kv.Access(r.Enum(int(kv.MayReadWrite), "access"))}
}
