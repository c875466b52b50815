package kv

import (
	"fmt"
	"strconv"
	"strings"

	"paxos/paxos"
)

// Value is an entry of the log of values, with the slot and position of its command. The log of values is an
// append-only list of strings that the store offers to its users (see Append). It is not the Paxos log.
type Value struct {
	Slot     paxos.Slot `json:"slot"`
	Position uint32     `json:"position"`
	Value    string     `json:"value"`
}

// The log of values is stored as ordinary keys. Their names contain the slot and the position, so they sort in log
// order.
const (
	valuePrefix = "values/"
	valueLength = len(valuePrefix) + 20 + 1 + 6
)

func valueKey(slot paxos.Slot, position uint32) string {
	return fmt.Sprintf("%s%020d-%06d", valuePrefix, uint64(slot), position)
}

// isValue reports whether a key has the form of valueKey. Other keys with the same prefix are not part of the log of
// values.
func isValue(key string) bool {
	if len(key) != valueLength || !strings.HasPrefix(key, valuePrefix) {
		return false
	}
	for i := len(valuePrefix); i < valueLength; i++ {
		if i == valueLength-7 {
			if key[i] != '-' {
				return false
			}
		} else if key[i] < '0' || key[i] > '9' {
			return false
		}
	}
	return key[len(valuePrefix):valueLength-7] <= "18446744073709551615" // the largest uint64
}

// Values returns at most limit values in log order, from a slot and position on, and reports whether more follow.
func (v *View) Values(slot paxos.Slot, position uint32, limit int) (page []Value, more bool) {
	v.each(ValuesFrom(slot, position), func(c *change) bool {
		if !isValue(c.key()) {
			return true
		}
		if more = len(page) >= limit; !more {
			value, _ := ValueOf(c.keyValue())
			page = append(page, value)
		}
		return !more
	})
	return page, more
}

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

// Count returns the number of values in the log of values.
func (v *View) Count() int { return v.values }
