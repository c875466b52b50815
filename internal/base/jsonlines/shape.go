package jsonlines

import (
	"bytes"
	"fmt"

	"paxos/internal/base/codec"
)

// No request has objects with more fields than mostFields, or values nested deeper than mostDepth.
const (
	mostFields = 64
	mostDepth  = 64
)

// CheckShape refuses a JSON text whose lists have more than most items in all, with a codec.SizeError. It also refuses
// an object with very many fields, and very deep nesting. Call it before decoding: an item such as {} has 3 bytes, and
// takes a hundred times as much when it is decoded. It allocates nothing, and leaves the syntax to the decoder.
func CheckShape(text []byte, most int) error {
	const inList = -1
	var open [mostDepth + 1]int // for each open object the commas so far, or inList
	depth, items, listBegins := 0, 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}
		if listBegins && c != ']' || c == ',' && open[depth] == inList {
			items++
		}
		if items > most {
			return codec.Oversize("the lists have more than %d items in all", most)
		}
		switch listBegins = c == '['; c {
		case '"':
			i = endOfString(text, i+1)
		case '[', '{':
			if depth++; depth > mostDepth {
				return fmt.Errorf("the JSON is nested more than %d deep", mostDepth)
			}
			if open[depth] = 0; listBegins {
				open[depth] = inList
			}
		case ']', '}':
			depth = max(depth-1, 0)
		case ',':
			if open[depth] == inList || depth == 0 {
				continue
			}
			if open[depth]++; open[depth] >= mostFields {
				return fmt.Errorf("an object has more than %d fields", mostFields)
			}
		}
	}
	return nil
}

// endOfString returns the index of the quotation mark that ends a string whose content begins at from, or len(text).
func endOfString(text []byte, from int) int {
	for {
		n := bytes.IndexByte(text[from:], '"')
		if n < 0 {
			return len(text)
		}
		backslashes := n - len(bytes.TrimRight(text[from:from+n], `\`))
		if backslashes%2 == 0 {
			return from + n
		}
		from += n + 1
	}
}
