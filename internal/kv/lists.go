package kv

import (
	"encoding/json"
	"strconv"
	"strings"
)

// jsonWhitespace holds JSON's white space characters.
const jsonWhitespace = " \t\r\n"

// doIncrement adds to the decimal number in a key's value. A missing key counts as 0.
func (w *execution) doIncrement(i *Increment) (Response, *Failure) {
	old := w.get(i.Key)
	n, lease := int64(0), LeaseID(0)
	if old != nil {
		if !w.mayLoad(old, &w.budget) {
			return Response{}, w.checkWork()
		}
		lease = old.lease
		var err error
		if n, err = strconv.ParseInt(old.Value(), 10, 64); err != nil {
			return Response{}, failure(FailNotANumber, "the value of %q is not a decimal 64-bit number", i.Key)
		}
	}
	sum := n + i.By
	if sum > n != (i.By > 0) {
		return Response{}, failure(FailOverflow, "%d and %d are more than 64 bits", n, i.By)
	}
	next := KeyValue{Key: i.Key, Value: strconv.FormatInt(sum, 10)}
	if fail := w.charge(next.resultBytes()); fail != nil {
		return Response{}, fail
	}
	c := newChange(next.Key, next.Value, w.onDisk)
	w.put(c, lease)
	return Response{KVs: []KeyValue{c.keyValue()}}, nil
}

// doAppend appends an item to the JSON array in a key's value. It returns the updated key and the number of items, but
// never the value, and sets Response.More to say so. The result is stored for retries, so it must not grow with the
// list.
func (w *execution) doAppend(a *ListAppend) (Response, *Failure) {
	limit := MaxValue
	if a.Limit > 0 {
		limit = min(limit, a.Limit)
	}
	if reason := invalidItemReason(a.Item); reason != "" {
		return Response{}, failure(FailNotAList, "%s", reason)
	}
	old := w.get(a.Key)
	value, items, lease := "["+strings.Trim(a.Item, jsonWhitespace)+"]", 0, LeaseID(0)
	if old != nil {
		if !w.mayLoad(old, &w.budget) {
			return Response{}, w.checkWork()
		}
		lease = old.lease
		head, n, ok := old.openList()
		if !ok {
			return Response{}, failure(FailNotAList, "the value of %q is not a JSON array", a.Key)
		}
		if n > 0 {
			head += ","
		}
		value, items = head+value[1:], n
	}
	if len(value) > limit {
		return Response{}, tooLarge(len(value), limit)
	}
	bare := KeyValue{Key: a.Key}
	if fail := w.charge(bare.resultBytes()); fail != nil {
		return Response{}, fail
	}
	c := keyOnly(strings.Clone(a.Key)).withValue(value, items+1)
	w.put(c, lease)
	return Response{KVs: []KeyValue{c.withoutValue()}, Count: items + 1, More: true}, nil
}

// openList returns the JSON array in the value without its closing bracket, and the number of its items. An empty array
// yields "[". It parses the value only if an earlier append has not cached that number. ok is false if the value is not
// an array.
func (c *change) openList() (head string, items int, ok bool) {
	text := strings.Trim(c.Value(), jsonWhitespace)
	switch items = c.knownItems(); {
	case len(text) < 2 || text[0] != '[':
		return "", 0, false
	case items > 0:
	case !json.Valid([]byte(text)):
		return "", 0, false
	default:
		_, items = measureJSON(text)
	}
	return strings.TrimRight(text[:len(text)-1], jsonWhitespace), items, true
}

// invalidItemReason returns the reason why item cannot be appended to a list, or "". It bounds the depth because JSON
// parsers do: encoding/json, which parses lists again after a restore, stops at 10,000 levels.
func invalidItemReason(item string) string {
	if !json.Valid([]byte(item)) {
		return "the item of a list is one JSON value"
	}
	if depth, _ := measureJSON(item); depth > MaxItemDepth {
		return "the item of a list is nested more than " + strconv.Itoa(MaxItemDepth) + " deep"
	}
	return ""
}

// measureJSON returns the nesting depth of valid JSON, and the number of its items if it is an array.
func measureJSON(text string) (deepest, items int) {
	depth, quoted, empty := 0, false, true
	for i := 0; i < len(text); i++ {
		c := text[i]
		if quoted {
			if c == '\\' {
				i++
			}
			quoted = c != '"'
			continue
		}
		if empty && depth == 1 && c != ']' && !strings.ContainsRune(jsonWhitespace, rune(c)) {
			empty = false
		}
		switch c {
		case '"':
			quoted = true
		case '[', '{':
			depth++
			deepest = max(deepest, depth)
		case ']', '}':
			depth--
		case ',':
			if depth == 1 {
				items++
			}
		}
	}
	if !empty {
		items++
	}
	return deepest, items
}
