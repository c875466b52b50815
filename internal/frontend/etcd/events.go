package etcd

import (
	"google.golang.org/protobuf/encoding/protowire"

	"paxos/kv"
)

// One change may go to thousands of watchers, so responses with events are encoded straight from the store's events,
// without a message for each. TestEventsAreEncodedAsByProtobuf compares the bytes.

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
)

// encoder appends fields, or only counts their bytes. It leaves out zeros, as protobuf does.
type encoder struct {
	b        []byte
	size     int
	counting bool
}

func (e *encoder) number(field protowire.Number, n uint64) {
	if n != 0 {
		e.tagged(protowire.EncodeTag(field, protowire.VarintType), n)
	}
}

// length begins a field of n bytes.
func (e *encoder) length(field protowire.Number, n int) {
	e.tagged(protowire.EncodeTag(field, protowire.BytesType), uint64(n))
}

func (e *encoder) tagged(tag, n uint64) {
	if e.counting {
		e.size += 1 + protowire.SizeVarint(n)
	} else {
		e.b = protowire.AppendVarint(append(e.b, byte(tag)), n) // field numbers are below 16
	}
}

func (e *encoder) text(field protowire.Number, s string) {
	if s == "" {
		return
	}
	if e.length(field, len(s)); e.counting {
		e.size += len(s)
	} else {
		e.b = append(e.b, s...)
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

// framingBytes bound the bytes around an event, and headBytes those of a response without events.
const framingBytes, headBytes = 6, 64

func (r *eventResponse) encode() []byte {
	room := headBytes
	for i := range r.events {
		room += framingBytes + eventSize(&r.events[i], r.prev)
	}
	e, header := encoder{b: make([]byte, 0, room)}, encoder{counting: true}
	for i, n := range r.header {
		header.number(protowire.Number(i+1), n)
	}
	e.length(headerField, header.size)
	for i, n := range r.header {
		e.number(protowire.Number(i+1), n)
	}
	e.number(watchIDField, uint64(r.watchID))
	e.number(fragmentField, protowire.EncodeBool(r.fragment))
	for i := range r.events {
		e.length(eventsField, eventSize(&r.events[i], r.prev))
		e.eventFields(&r.events[i], r.prev)
	}
	return e.b
}
