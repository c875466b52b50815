package paxos

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// checkUnambiguous rejects well-formed JSON that encoding/json accepts but other parsers may read
// differently: a duplicate field, a field name that is not lower case, or half of a surrogate pair.
func checkUnambiguous(b []byte) error {
	if err := checkSurrogates(b); err != nil {
		return err
	}
	dec := json.NewDecoder(bytes.NewReader(b))
	var open []map[string]bool // the fields of each open object; nil for a list
	expectsName := false       // the next string is a field's name
	for {
		token, err := dec.Token()
		if err != nil {
			return nil // end of input; the caller has checked the syntax
		}
		switch t := token.(type) {
		case json.Delim:
			switch t {
			case '{':
				open = append(open, map[string]bool{})
			case '[':
				open = append(open, nil)
			default:
				open = open[:len(open)-1]
			}
			expectsName = len(open) > 0 && open[len(open)-1] != nil
			continue
		case string:
			if expectsName {
				if err := checkField(open[len(open)-1], t); err != nil {
					return err
				}
				expectsName = false
				continue
			}
		}
		expectsName = len(open) > 0 && open[len(open)-1] != nil
	}
}

func checkField(seen map[string]bool, name string) error {
	if strings.ToLower(name) != name {
		return fmt.Errorf("unknown field %q: field names are lower case", name)
	}
	if seen[name] {
		return fmt.Errorf("field %q is given twice", name)
	}
	seen[name] = true
	return nil
}

var errSurrogate = errors.New(`the JSON has half of a surrogate pair (\ud800 to \udfff), which is not a character`)

// checkSurrogates rejects escapes that the decoder would turn into U+FFFD.
func checkSurrogates(b []byte) error {
	for i := bytes.IndexByte(b, '\\'); i >= 0 && i+1 < len(b); {
		step := 2
		if b[i+1] == 'u' {
			step = 6
			switch n := parseEscape(b[i:]); {
			case n >= 0xdc00 && n <= 0xdfff:
				return errSurrogate
			case n >= 0xd800 && n <= 0xdbff:
				if low := parseEscape(b[i+6:]); low < 0xdc00 || low > 0xdfff {
					return errSurrogate
				}
				step = 12
			}
		}
		if i += step; i >= len(b) {
			return nil
		}
		next := bytes.IndexByte(b[i:], '\\')
		if next < 0 {
			return nil
		}
		i += next
	}
	return nil
}

// parseEscape returns the value of the \u escape at the start of b, or 0.
func parseEscape(b []byte) uint64 {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0
	}
	n, err := strconv.ParseUint(string(b[2:6]), 16, 16)
	if err != nil {
		return 0
	}
	return n
}
