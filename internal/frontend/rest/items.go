package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"unicode/utf8"
)

// items holds the JSON values that a request appends to lists. An item is user data: its fields may have any name, and
// its numbers keep all their digits. So each item is replaced by its index here before the request is parsed strictly.
type items []json.RawMessage

// maskItems replaces the items in a request by their indexes: "append" in a POST to a key, and "item" of "append" in a
// transaction. It returns invalid JSON unchanged, so that the parser reports the error.
func maskItems(b []byte) ([]byte, items) {
	if !bytes.Contains(b, []byte("append")) && bytes.IndexByte(b, '\\') < 0 {
		return b, nil // no field is named "append", not even with escapes
	}
	if !json.Valid(b) || !utf8.Valid(b) {
		return b, nil
	}
	m := &itemFinder{dec: json.NewDecoder(bytes.NewReader(b)), in: b}
	if m.walk() != nil {
		return b, nil
	}
	return append(m.out, b[m.copied:]...), m.found
}

// itemFinder copies a request without its items.
type itemFinder struct {
	dec    *json.Decoder
	in     []byte
	out    []byte
	copied int // how many bytes of in are processed
	found  items
}

// openContainer is an object or a list whose end has not been read yet.
type openContainer struct {
	object bool
	name   string // the name of the field whose value this is
}

// walk reads the request token by token, and extracts each item.
func (m *itemFinder) walk() error {
	var open []openContainer
	name, atValue := "", false // atValue is true if the value of the field name comes next
	for {
		if atValue && isItem(open, name) {
			if err := m.extractItem(); err != nil {
				return err
			}
			atValue = false
			continue
		}
		token, err := m.dec.Token()
		if err != nil {
			return nil // the end of the input, which is valid JSON
		}
		inObject := len(open) > 0 && open[len(open)-1].object
		switch t := token.(type) {
		case json.Delim:
			switch t {
			case '{', '[':
				open = append(open, openContainer{t == '{', name})
			default:
				open = open[:len(open)-1]
			}
			name, atValue = "", false
		case string:
			if inObject && !atValue {
				name, atValue = t, true
				continue
			}
			name, atValue = "", false
		default:
			name, atValue = "", false
		}
	}
}

// isItem reports whether the field name of the innermost open container holds an item.
func isItem(open []openContainer, name string) bool {
	switch n := len(open); {
	case n == 1:
		return name == "append"
	case n > 1:
		return name == "item" && open[n-1].name == "append"
	}
	return false
}

// extractItem moves the next value to m.found, and writes its index to m.out instead.
func (m *itemFinder) extractItem() error {
	var item json.RawMessage
	if err := m.dec.Decode(&item); err != nil {
		return err
	}
	end := int(m.dec.InputOffset())
	m.out = append(m.out, m.in[m.copied:end-len(item)]...)
	m.out = strconv.AppendInt(m.out, int64(len(m.found)), 10)
	m.copied = end
	m.found = append(m.found, item)
	return nil
}

// itemAt returns the item with the given index, as compact JSON.
func (list items) itemAt(number any) (string, error) {
	i := -1
	switch n := number.(type) {
	case json.RawMessage:
		if at, err := strconv.Atoi(string(n)); err == nil {
			i = at
		}
	case float64:
		i = int(n)
	}
	if i < 0 || i >= len(list) {
		return "", errors.New("append: an item is needed")
	}
	var b bytes.Buffer
	if err := json.Compact(&b, list[i]); err != nil {
		return "", err
	}
	return b.String(), nil
}
