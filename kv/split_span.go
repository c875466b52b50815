package kv

import (
	"strconv"

	"paxos/paxos"
)

// Split divides a span at the edges of the hidden keys, so that a Flat transaction shows all keys of each part.
func (s Span) Split() (parts []Span) {
	for i := range ownAreas {
		for _, edge := range [...]string{ownAreas[i].hidden.Key, ownAreas[i].hidden.End} {
			if edge > s.Key && s.has(edge) {
				parts, s.Key = append(parts, Span{s.Key, edge}), edge
			}
		}
	}
	return append(parts, s)
}

// MostParts is the most spans that Split returns.
const MostParts = 2*len(ownAreas) + 1

// ValuesFrom returns the span of the log of values from a position on.
func ValuesFrom(slot paxos.Slot, position uint32) Span {
	return Span{valueKey(slot, position), ValueSpan().End}
}

// ValueOf returns the value of the log that a key holds, if it holds one.
func ValueOf(k KeyValue) (_ Value, ok bool) {
	if !isValue(k.Key) {
		return Value{}, false
	}
	at := k.Key[len(valuePrefix):]
	slot, _ := strconv.ParseUint(at[:20], 10, 64)
	position, _ := strconv.ParseUint(at[21:], 10, 32)
	return Value{Slot: paxos.Slot(slot), Position: uint32(position), Value: k.Value}, true
}
