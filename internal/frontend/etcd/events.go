package etcd

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// One change may go to thousands of watchers, so responses with events are encoded straight from the store's events,
// without building a protobuf message for each. TestEventEncodingMatchesProtobuf compares the bytes.

// eventResponse is a pb.WatchResponse with events.
type eventResponse struct {
	header   headerFields
	watchID  int64
	fragment bool
	prev     bool // whether to send kv.Event.Prev
	events   []kv.Event
}

// The numbers of fields in etcd's rpc.proto and kv.proto.
const (
	headerField, watchIDField, fragmentField, eventsField = 1, 2, 7, 11
	typeField, keyValueField, prevField                   = 1, 2, 3
	keyField, createField, modField, versionField         = 1, 2, 3, 4
	valueField, leaseField                                = 5, 6
	keysField, moreField, countField                      = 2, 3, 4
	leasesField, leaseIDField                             = 2, 1
)

// encoder appends protobuf fields to b, or only counts their bytes. It leaves out zeros, as protobuf does. It drops the
// first skip bytes, and all beyond the capacity of b, so that it can encode any slice of a large message (parts.go).
type encoder struct {
	b          []byte
	size, skip int
	counting   bool
}

func (e *encoder) number(field protowire.Number, n uint64) {
	if n != 0 {
		e.tagged(protowire.EncodeTag(field, protowire.VarintType), n)
	}
}

// length writes the tag and the length of a field of n bytes. The caller writes the bytes.
func (e *encoder) length(field protowire.Number, n int) {
	e.tagged(protowire.EncodeTag(field, protowire.BytesType), uint64(n))
}

// tagged writes a field's tag, and then n as a varint.
func (e *encoder) tagged(tag, n uint64) {
	if e.counting {
		e.size += 1 + protowire.SizeVarint(n)
	} else {
		var buffer [1 + binary.MaxVarintLen64]byte
		e.raw(textOf(protowire.AppendVarint(append(buffer[:0], byte(tag)), n))) // field numbers are below 16
	}
}

// raw counts the bytes of s. Unless e only counts, it appends those that are not skipped and fit into e.b.
func (e *encoder) raw(s string) {
	if e.size += len(s); !e.counting {
		skipped := min(e.skip, len(s))
		e.skip -= skipped
		e.b = e.b[:len(e.b)+copy(e.b[len(e.b):cap(e.b)], s[skipped:])]
	}
}

func (e *encoder) text(field protowire.Number, s string) {
	if s != "" {
		e.length(field, len(s))
		e.raw(s)
	}
}

func (e *encoder) keyValueFields(k *kv.KeyValue) {
	e.text(keyField, kv.FlatName(k.Key))
	e.number(createField, uint64(k.Create))
	e.number(modField, uint64(k.Mod))
	e.number(versionField, k.Version)
	e.text(valueField, k.Value)
	e.number(leaseField, uint64(k.Lease))
}

// keyValue writes k as a nested message. It first counts the message's bytes, because the length precedes them.
func (e *encoder) keyValue(field protowire.Number, k *kv.KeyValue) {
	size := encoder{counting: true}
	size.keyValueFields(k)
	e.length(field, size.size)
	e.keyValueFields(k)
}

func (e *encoder) eventFields(event *kv.Event, prev bool) {
	if event.Type == kv.DeleteEvent {
		e.number(typeField, 1)
	}
	if e.keyValue(keyValueField, &event.KV); prev && event.Prev != nil {
		e.keyValue(prevField, event.Prev)
	}
}

// eventSize returns the bytes of an event's fields.
func eventSize(event *kv.Event, prev bool) int {
	size := encoder{counting: true}
	size.eventFields(event, prev)
	return size.size
}

// framingBytes bounds the bytes of the tag and length before an event.
const framingBytes = 6

// header writes a pb.ResponseHeader, whose fields have the numbers 1 to 4.
func (e *encoder) header(h *headerFields) {
	size := encoder{counting: true}
	for i, n := range h {
		size.number(protowire.Number(i+1), n)
	}
	e.length(headerField, size.size)
	for i, n := range h {
		e.number(protowire.Number(i+1), n)
	}
}

// count and encodeItem implement itemEncoder. Item 0 is the header, and each event is an item.
func (r *eventResponse) count() int { return 1 + len(r.events) }

func (r *eventResponse) encodeItem(e *encoder, i int) {
	if i == 0 {
		e.header(&r.header)
		e.number(watchIDField, uint64(r.watchID))
		e.number(fragmentField, protowire.EncodeBool(r.fragment))
		return
	}
	e.length(eventsField, eventSize(&r.events[i-1], r.prev))
	e.eventFields(&r.events[i-1], r.prev)
}

// keysResponse is a pb.RangeResponse. Its items are the header, each key, and the trailing fields.
type keysResponse struct {
	*kv.Response
	header   headerFields
	noLeases bool
}

func (r *keysResponse) count() int { return 2 + len(r.KVs) }

func (r *keysResponse) encodeItem(e *encoder, i int) {
	switch {
	case i == 0:
		e.header(&r.header)
	case i <= len(r.KVs):
		k := r.KVs[i-1]
		if r.noLeases {
			k.Lease = 0
		}
		e.keyValue(keysField, &k)
	default:
		e.number(moreField, protowire.EncodeBool(r.More))
		e.number(countField, uint64(r.Count))
	}
}

// encodeLeases returns a pb.LeaseLeasesResponse. It is small beside the list, so it is encoded at once.
func encodeLeases(header headerFields, leases []store.Lease) encodedMessage {
	const numberBytes = 1 + binary.MaxVarintLen64 // with its tag
	e := encoder{b: make([]byte, 0, 2+len(header)*numberBytes+len(leases)*(2+numberBytes))}
	e.header(&header)
	b := e.b
	for i := range leases {
		id := uint64(leases[i].ID) // never 0, which protobuf would omit
		b = append(b, leasesField<<3|byte(protowire.BytesType), byte(1+protowire.SizeVarint(id)), leaseIDField<<3)
		b = binary.AppendUvarint(b, id)
	}
	return b
}
